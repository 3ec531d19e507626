#include "server/commands/session/session_latency.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/api/services.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/observing/latency_log.h"
#include "server/commands/observing/observations.h"
#include "server/commands/session/session_call.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

// Lets a session command build its reply from the observations of all shards.
//
// `take` runs on each shard's thread. `reply` then runs on this thread with all results.
template <typename Part>
void AskShards(SessionCall& call, std::function<Part(Observations&)> take,
               std::function<void(resp::Writer&, std::vector<Part>)> reply) {
  auto parts = std::make_shared<std::vector<Part>>(call.node.state.shards);
  call.node.reports.Observe([parts, take = std::move(take)](
                                size_t shard, Observations& own) { (*parts)[shard] = take(own); },
                            [parts, reply = std::move(reply), answer = call.session.Defer(),
                             version = call.reply.version()] {
                              std::string out;
                              resp::Writer writer(out, version);
                              reply(writer, std::move(*parts));
                              answer(std::move(out));
                            });
}

void Reply(resp::Writer& reply, const LoggedCommand& command) {
  reply.Array(6);
  reply.Integer(static_cast<int64_t>(command.id));
  reply.Integer(command.at_s);
  reply.Integer(static_cast<int64_t>(command.value));
  reply.Array(command.args.size());
  for (const std::string& arg : command.args) reply.Bulk(arg);
  reply.Bulk(command.address);
  reply.Bulk(command.client_name);
}

// Each shard keeps as many entries as the setting allows, so together they may exceed it.
void GetLog(SessionCall& call, LogKind kind, std::string_view count_text) {
  const std::optional<int64_t> asked = ParseInteger(count_text);
  if (!asked || *asked < -1) {
    return call.reply.Error("ERR count should be greater than or equal to -1");
  }
  const size_t count = std::min(*asked == -1 ? SIZE_MAX : static_cast<size_t>(*asked),
                                EntriesMaxOf(kind, call.node.settings()));
  using Commands = std::vector<LoggedCommand>;
  AskShards<Commands>(
      call,
      [kind, count](Observations& own) {
        const CommandLog& all = own.logs[kind];
        return Commands(all.begin(),
                        all.begin() + static_cast<std::ptrdiff_t>(std::min(count, all.size())));
      },
      [count](resp::Writer& reply, const std::vector<Commands>& of_shards) {
        Commands joined;
        for (const Commands& own : of_shards) joined.insert(joined.end(), own.begin(), own.end());
        std::ranges::sort(joined, std::greater(), &LoggedCommand::id);
        if (joined.size() > count) joined.resize(count);
        reply.Array(joined.size());
        for (const LoggedCommand& command : joined) Reply(reply, command);
      });
}

void CountLog(SessionCall& call, LogKind kind) {
  AskShards<size_t>(
      call, [kind](Observations& own) { return own.logs[kind].size(); },
      [kept = EntriesMaxOf(kind, call.node.settings())](resp::Writer& reply,
                                                        const std::vector<size_t>& of_shards) {
        size_t sum = 0;
        for (const size_t own : of_shards) sum += own;
        reply.Integer(static_cast<int64_t>(std::min(sum, kept)));
      });
}

void ResetLog(SessionCall& call, LogKind kind) {
  AskShards<int>(
      call,
      [kind](Observations& own) {
        own.logs[kind].clear();
        return 0;
      },
      [](resp::Writer& reply, const std::vector<int>&) { reply.Ok(); });
}

// The last argument. Returns nullopt after an error reply.
std::optional<LogKind> ParseLogKind(SessionCall& call) {
  if (EqualsIgnoreCase(call.args.back(), "slow")) return kSlowLog;
  if (EqualsIgnoreCase(call.args.back(), "large-request")) return kLargeRequestLog;
  if (EqualsIgnoreCase(call.args.back(), "large-reply")) return kLargeReplyLog;
  return call.reply.Fail(
      "ERR type should be one of the following: slow, large-request, large-reply");
}

// What LATENCY DOCTOR needs besides the events.
struct LatencyCircumstances {
  int64_t now_s = 0;
  int64_t threshold_ms = 0;  // latency-monitor-threshold
  int64_t slow_micros = 0;   // slowlog-log-slower-than
};

std::string Describe(size_t number, std::string_view name, const LatencyEvent& event,
                     int64_t now_s) {
  const auto count = static_cast<double>(event.samples.size());
  double sum = 0;
  for (const LatencySample& sample : event.samples) sum += static_cast<double>(sample.ms);
  const double mean = std::floor(sum / count);
  double deviation = 0;
  for (const LatencySample& sample : event.samples) {
    deviation += std::abs(static_cast<double>(sample.ms) - mean);
  }
  char text[160];
  std::snprintf(text, sizeof text,
                ": %zu latency spikes (average %.0fms, mean deviation %.0fms, period %.2f sec). "
                "Worst all time event %llums.\n",
                event.samples.size(), mean, std::floor(deviation / count),
                static_cast<double>(now_s - event.samples.front().at_s) / count,
                static_cast<unsigned long long>(event.max_ms));
  return std::to_string(number) + ". " + std::string(name) + text;
}

// Redis gives more advice, about causes that do not exist here.
std::string Advise(const LatencyEvents& events, const LatencyCircumstances& about) {
  std::string advice;
  const std::string threshold = std::to_string(about.threshold_ms * 1000) + "'";
  if (events.contains("command")) {
    if (about.slow_micros < 0) {
      advice += "- The slow log is off. Turn it on with 'CONFIG SET slowlog-log-slower-than " +
                threshold + ".\n";
    } else if (about.slow_micros / 1000 > about.threshold_ms) {
      advice +=
          "- The slow log misses some of these commands. Use 'CONFIG SET slowlog-log-slower-than " +
          threshold + ".\n";
    }
    advice += "- SLOWLOG GET shows which commands were slow.\n";
  }
  if (events.contains("fast-command")) {
    advice +=
        "- Even cheap commands were slow, so the server probably waited for a processor. Check CPU "
        "limits and other load, and measure the machine with 'redis-cli --intrinsic-latency "
        "100'.\n";
  }
  return advice;
}

std::string DescribeLatency(const LatencyEvents& events, const LatencyCircumstances& about) {
  if (events.empty() && about.threshold_ms == 0) {
    return "Latency monitoring is disabled. Turn it on with 'CONFIG SET latency-monitor-threshold "
           "<milliseconds>'.\n";
  }
  if (events.empty()) {
    return "No delay has reached latency-monitor-threshold.\n";
  }
  std::string report = "Recorded delays:\n\n";
  size_t number = 0;
  for (const auto& [name, event] : events) report += Describe(++number, name, event, about.now_s);
  const std::string advice = Advise(events, about);
  return report + (advice.empty() ? "" : "\nWhat to do:\n\n" + advice);
}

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

void SlowLogGet(SessionCall& call) {
  if (call.args.size() > 3) {
    return call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                            std::string(call.args[1]) + "'. Try SLOWLOG HELP.");
  }
  GetLog(call, kSlowLog, call.args.size() == 3 ? call.args[2] : "10");
}

void SlowLogLen(SessionCall& call) { CountLog(call, kSlowLog); }

void SlowLogReset(SessionCall& call) { ResetLog(call, kSlowLog); }

void CommandLogGet(SessionCall& call) {
  if (const std::optional<LogKind> kind = ParseLogKind(call)) GetLog(call, *kind, call.args[2]);
}

void CommandLogLen(SessionCall& call) {
  if (const std::optional<LogKind> kind = ParseLogKind(call)) CountLog(call, *kind);
}

void CommandLogReset(SessionCall& call) {
  if (const std::optional<LogKind> kind = ParseLogKind(call)) ResetLog(call, *kind);
}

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
