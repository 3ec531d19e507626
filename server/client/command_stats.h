// Records the commands of one shard for INFO, SLOWLOG, LATENCY and the metrics.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/routing.h"
#include "server/client/shard_stats.h"
#include "server/commands/observing/observations.h"
#include "server/host/command_timer.h"

namespace server {

class CommandStats {
 public:
  CommandStats(const ShardState& state, ShardStats& counters);

  void OnSettings() { timer_.SetSettings(*state_.settings); }
  void Reset();  // CONFIG RESETSTAT

  // `reply` is an error reply.
  void CountError(std::string_view reply);
  void CountFailure(const Command& command, std::string_view reply);
  // `session` is null for a client of another node.
  void OnSlowCommand(const Command& command, Args args, uint64_t ns, const Session* session);
  // A command has run here, which its client's shard has counted without this time.
  void AddTime(const Command& command, uint64_t ticks) {
    Of(command).times.AddToSum(timer_.RoughNsOf(ticks));
  }
  // A command of a transaction or script has run.
  void OnNested(const Command& command, uint64_t ticks, std::string_view reply);
  // A script's command was refused. `command` is null if it is unknown.
  void OnNestedRejected(const Command* command, std::string_view error);

  CommandStat& Of(const Command& command) { return observations_.command_times.Of(command); }
  ShardStats& counters() { return counters_; }
  const CommandTimer& timer() const { return timer_; }
  Observations& observations() { return observations_; }
  // How long replies have waited for their commit.
  Histogram& gate_times() { return gate_times_; }
  // Metrics never decrease, so they add these sums to the observations.
  const std::vector<CommandStat>& before_reset() const { return before_reset_; }

 private:
  const ShardState& state_;
  ShardStats& counters_;
  CommandTimer timer_;
  Observations observations_;
  Histogram gate_times_;
  std::vector<CommandStat> before_reset_;
  std::string nested_error_;  // The last one, unless a client's command has failed since.
};

}  // namespace server
