// What a shard notes for those who look after the server, and hands to them.
#include <cstdio>
#include <ctime>

#include "resp/split_args.h"
#include "server/call/internal_command.h"
#include "server/commands/observing/secrets.h"
#include "server/io/process_memory.h"
#include "server/node/node.h"

namespace server {

void Shard::OnSlowCommand(const Command& command, std::span<const std::string_view> args,
                          uint64_t ns, const Session* session) {
  if (IsInternal(command)) return;
  const uint64_t micros = ns / 1000;
  const int64_t at_s = wall_ms() / 1000;
  const int64_t slow_micros = settings_->slowlog_log_slower_than;
  const bool is_slow = slow_micros >= 0 && micros >= static_cast<uint64_t>(slow_micros);
  if (is_slow && (command.flags & kSkipSlowlog) == 0) {
    SlowCommand slow;
    slow.at_s = at_s;
    slow.micros = micros;
    if (session != nullptr) {
      slow.address = session->address;
      slow.client_name = session->name;
    }
    observations_.slow_log.Add(std::move(slow), commands::HideSecrets(command, args),
                               static_cast<size_t>(settings_->slowlog_max_len));
  }
  const auto threshold_ms = static_cast<uint64_t>(settings_->latency_monitor_threshold);
  if (threshold_ms == 0 || micros / 1000 < threshold_ms) return;
  observations_.latencies[(command.flags & kFast) != 0 ? "fast-command" : "command"].Add(
      {at_s, micros / 1000});
}

// The client's shard knows who it is.
void Shard::OnRan(const Request& request, uint64_t ticks) {
  const uint64_t ns = command_watch_.SlowNsOf(ticks);
  if (!command_watch_.IsSlow(ns)) [[likely]]
    return;
  const std::optional<ClientAddress> place = PlaceOf(request.client);
  if (!place) return OnSlowCommand(*request.command, request.args, ns, nullptr);
  node_.OnShard(
      node_.shard(static_cast<uint16_t>(place->shard)),
      [command = request.command, ns, connection = place->connection,
       args = std::vector<std::string>(request.args.begin(), request.args.end())](Shard& home) {
        const std::vector<std::string_view> views(args.begin(), args.end());
        home.OnSlowCommand(*command, views, ns, home.FindConnection(connection));
      });
}

void Shard::OnNested(const Command& command, uint64_t ticks, std::string_view reply) {
  stats_.commands.Add();
  command_times().Of(command).times.Add(command_watch_.RoughNsOf(ticks));
  if (!reply.starts_with('-')) [[likely]]
    return;
  CountFailure(command, reply);
  nested_error_ = reply.substr(0, reply.find('\r'));
}

void Shard::OnNestedRejected(const Command* command, std::string_view error) {
  if (command != nullptr) ++command_times().Of(*command).rejected;
  nested_error_ = '-' + std::string(error);
  CountError(nested_error_);
}

void Shard::CountFailure(const Command& command, std::string_view reply) {
  ++command_times().Of(command).failed;
  // A script that ends with the error of a command that it called: that was counted there.
  constexpr uint32_t kScript = kNoMandatoryKeys;
  const std::string nested = std::exchange(nested_error_, {});
  if ((command.flags & kScript) != 0 && !nested.empty() && reply.starts_with(nested)) return;
  CountError(reply);
}

void Shard::Monitor(Session& session, bool on) {
  if (session.monitors == on) return;
  session.monitors = on;
  node_.monitors() += on ? 1 : -1;
}

bool Shard::monitored() const { return node_.monitors().load(std::memory_order_relaxed) != 0; }

// As Redis words it, for every client whose command may be seen. What is queued for EXEC is shown
// when it comes.
void Shard::TellMonitors(const Command& command, std::span<const std::string_view> args,
                         int database, std::string_view from) {
  if ((command.flags & kAdmin) != 0 || IsInternal(command)) return;
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  char time[40];
  std::snprintf(time, sizeof time, "+%lld.%06ld", static_cast<long long>(now.tv_sec),
                now.tv_nsec / 1000);
  std::string line =
      std::string(time) + " [" + std::to_string(database) + " " + std::string(from) + "]";
  for (const std::string_view arg : commands::HideSecrets(command, args)) {
    line += ' ';
    resp::AppendQuoted(arg, line);
  }
  line += "\r\n";
  node_.OnAllShards([line = std::move(line)](Shard& shard) {
    shard.connections_.ForEach([&](Connection& connection) {
      const bool listens = connection.monitors && connection.reply_mode == ReplyMode::kOn;
      if (listens) connection.Push(line);
    });
  });
}

size_t Shard::shards() const { return node_.shards(); }

void Shard::Observe(std::function<void(size_t, Observations&)> work, std::function<void()> done) {
  node_.OnEveryShard(
      *this,
      [work = std::move(work)](Shard& shard) {
        work(static_cast<size_t>(shard.index()), shard.observations_);
        return std::string();
      },
      [done = std::move(done)](const std::string&) { done(); });
}

void Shard::Memory(std::function<void(const MemoryReport&)> answer) {
  node_.Memory(*this, std::move(answer));
}

void Shard::SetActiveExpiry(bool active) { node_.set_expires_actively(active); }

void Shard::PurgeMemory() { PurgeAllocator(); }

std::string Shard::DescribeAllocator() { return server::DescribeAllocator(); }

}  // namespace server
