#include "server/client/command_stats.h"

#include <algorithm>
#include <utility>

#include "server/commands/observing/secrets.h"

namespace server {

CommandStats::CommandStats(const ShardState& state, ShardStats& counters)
    : state_(state), counters_(counters), observations_(state.counters.slow_command_ids) {
  OnSettings();
}

void CommandStats::Reset() {
  counters_.Reset();
  for (const auto& stat : observations_.command_times.all()) {
    const auto sum = std::ranges::find(before_reset_, stat->command, &CommandStat::command);
    if (sum == before_reset_.end()) {
      before_reset_.push_back(*stat);
      continue;
    }
    sum->rejected += stat->rejected;
    sum->failed += stat->failed;
    sum->times.Add(stat->times);
  }
  observations_.command_times.Reset();
  observations_.errors.clear();
}

void CommandStats::CountError(std::string_view reply) {
  counters_.errors.Add();
  observations_.CountError(reply);
}

void CommandStats::CountFailure(const Command& command, std::string_view reply) {
  ++Of(command).failed;
  // A script may end with the error of a nested command, which was counted already.
  const bool is_script = (command.flags & kNoMandatoryKeys) != 0;
  const std::string nested = std::exchange(nested_error_, {});
  if (is_script && !nested.empty() && reply.starts_with(nested)) return;
  CountError(reply);
}

void CommandStats::OnSlowCommand(const Command& command, Args args, uint64_t ns,
                                 const Session* session) {
  if (IsInternal(command)) return;
  const Settings& settings = *state_.settings;
  const uint64_t micros = ns / 1000;
  const int64_t at_s = state_.time.wall_ms / 1000;
  const int64_t slow_micros = settings.slowlog_log_slower_than;
  const bool is_slow = slow_micros >= 0 && micros >= static_cast<uint64_t>(slow_micros);
  if (is_slow && (command.flags & kSkipSlowlog) == 0) {
    SlowCommand slow;
    slow.at_s = at_s;
    slow.micros = micros;
    if (session != nullptr) {
      slow.address = session->origin.address;
      slow.client_name = session->info.name;
    }
    observations_.slow_log.Add(std::move(slow), commands::HideSecrets(command, args),
                               static_cast<size_t>(settings.slowlog_max_len));
  }
  const auto threshold_ms = static_cast<uint64_t>(settings.latency_monitor_threshold);
  if (threshold_ms == 0 || micros / 1000 < threshold_ms) return;
  observations_.latencies[(command.flags & kFast) != 0 ? "fast-command" : "command"].Add(
      {at_s, micros / 1000});
}

void CommandStats::OnNested(const Command& command, uint64_t ticks, std::string_view reply) {
  counters_.commands.Add();
  Of(command).times.Add(timer_.RoughNsOf(ticks));
  if (!reply.starts_with('-')) return;
  CountFailure(command, reply);
  nested_error_ = reply.substr(0, reply.find('\r'));
}

void CommandStats::OnNestedRejected(const Command* command, std::string_view error) {
  if (command != nullptr) ++Of(*command).rejected;
  nested_error_ = '-' + std::string(error);
  CountError(nested_error_);
}

}  // namespace server
