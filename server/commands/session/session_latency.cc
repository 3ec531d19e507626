#include "server/commands/session/session_latency.h"

#include <map>

#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/ask_shards.h"
#include "server/commands/observing/latency_doctor.h"

namespace server::commands {
namespace {

// `reply` gets the merged events of all shards.
void WithEvents(SessionCall& call, std::function<void(resp::Writer&, const LatencyEvents&)> reply) {
  AskShards<LatencyEvents>(
      call, [](Observations& own) { return own.latencies; },
      [reply = std::move(reply)](resp::Writer& writer, const std::vector<LatencyEvents>& parts) {
        reply(writer, Join(parts));
      });
}

void ReplyHistogram(resp::Writer& reply, const Histogram& times) {
  reply.Map(2);
  reply.Bulk("calls");
  reply.Integer(static_cast<int64_t>(times.total()));
  reply.Bulk("histogram_usec");
  size_t rows = 0;
  for (size_t i = 0; i < Histogram::kBuckets; ++i) rows += times.count(i) != 0 ? 1 : 0;
  reply.Map(rows);
  uint64_t up_to = 0;
  for (size_t i = 0; i < Histogram::kBuckets; ++i) {
    if (times.count(i) == 0) continue;
    up_to += times.count(i);
    // The value that Redis reports for a power of two. Its histogram is exact to two digits.
    const uint64_t bound_ns = Histogram::BoundNs(i);
    reply.Integer(static_cast<int64_t>((bound_ns + bound_ns / 128 - 1) / 1000));
    reply.Integer(static_cast<int64_t>(up_to));
  }
}

// A container's name selects its subcommands. Without names, all commands are selected.
bool IsAsked(const Command& command, const std::vector<std::string>& names) {
  if (names.empty()) return true;
  for (const std::string& name : names) {
    if (EqualsIgnoreCase(command.name, name)) return true;
    const std::string_view container = command.name.substr(0, command.name.find('|'));
    if (container.size() < command.name.size() && EqualsIgnoreCase(container, name)) return true;
  }
  return false;
}

}  // namespace

void LatencyHistogram(SessionCall& call) {
  using Commands = std::map<std::string_view, Histogram>;
  std::vector<std::string> names(call.args.begin() + 2, call.args.end());
  const bool tracks = call.node.settings().latency_tracking;
  AskShards<Commands>(
      call,
      [names = std::move(names), tracks](Observations& own) {
        Commands commands;
        for (const auto& stat : own.command_times.all()) {
          if (!tracks || stat->times.total() == 0 || !IsAsked(*stat->command, names)) continue;
          if (IsInternal(*stat->command)) continue;
          commands[stat->command->name].Add(stat->times);
        }
        return commands;
      },
      [](resp::Writer& reply, const std::vector<Commands>& of_shards) {
        Commands joined;
        for (const Commands& own : of_shards) {
          for (const auto& [name, times] : own) joined[name].Add(times);
        }
        reply.Map(joined.size());
        for (const auto& [name, times] : joined) {
          reply.Bulk(name);
          ReplyHistogram(reply, times);
        }
      });
}

void LatencyLatest(SessionCall& call) {
  WithEvents(call, [](resp::Writer& reply, const LatencyEvents& events) {
    reply.Array(events.size());
    for (const auto& [name, event] : events) {
      reply.Array(4);
      reply.Bulk(name);
      reply.Integer(event.samples.back().at_s);
      reply.Integer(static_cast<int64_t>(event.samples.back().ms));
      reply.Integer(static_cast<int64_t>(event.max_ms));
    }
  });
}

void LatencyHistory(SessionCall& call) {
  WithEvents(call,
             [name = std::string(call.args[2])](resp::Writer& reply, const LatencyEvents& events) {
               const auto event = events.find(name);
               if (event == events.end()) return reply.Array(0);
               reply.Array(event->second.samples.size());
               for (const LatencySample& sample : event->second.samples) {
                 reply.Array(2);
                 reply.Integer(sample.at_s);
                 reply.Integer(static_cast<int64_t>(sample.ms));
               }
             });
}

void LatencyGraph(SessionCall& call) {
  WithEvents(call, [name = std::string(call.args[2]), now_s = call.node.wall_ms() / 1000](
                       resp::Writer& reply, const LatencyEvents& events) {
    const auto event = events.find(name);
    if (event == events.end()) {
      return reply.Error("ERR No samples available for event '" + name + "'");
    }
    reply.Verbatim(DrawLatency(name, event->second, now_s), "txt");
  });
}

void LatencyReset(SessionCall& call) {
  using Names = std::vector<std::string>;
  AskShards<Names>(
      call,
      [names = Names(call.args.begin() + 2, call.args.end())](Observations& own) {
        Names gone;
        std::erase_if(own.latencies, [&](const auto& entry) {
          const bool asked =
              names.empty() || std::find(names.begin(), names.end(), entry.first) != names.end();
          if (asked) gone.push_back(entry.first);
          return asked;
        });
        return gone;
      },
      [](resp::Writer& reply, const std::vector<Names>& of_shards) {
        std::map<std::string, bool> gone;
        for (const Names& own : of_shards) {
          for (const std::string& name : own) gone[name] = true;
        }
        reply.Integer(static_cast<int64_t>(gone.size()));
      });
}

void LatencyDoctor(SessionCall& call) {
  const Settings& settings = call.node.settings();
  WithEvents(call,
             [now_s = call.node.wall_ms() / 1000, threshold_ms = settings.latency_monitor_threshold,
              slow_micros = settings.slowlog_log_slower_than](resp::Writer& reply,
                                                              const LatencyEvents& events) {
               reply.Verbatim(DescribeLatency(events, {now_s, threshold_ms, slow_micros}), "txt");
             });
}

}  // namespace server::commands
