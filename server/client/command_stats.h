// Records the commands of one shard for INFO, SLOWLOG, COMMANDLOG, LATENCY and the metrics.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/remote_counts.h"
#include "server/client/routing.h"
#include "server/client/shard_stats.h"
#include "server/commands/observing/observations.h"
#include "server/partition/host/command_timer.h"

namespace server {

class CommandStats {
 public:
  CommandStats(const ShardState& state, ShardStats& counters);
  ~CommandStats();

  void OnSettings();
  void Reset();  // CONFIG RESETSTAT

  // `reply` is an error reply.
  void CountError(std::string_view reply);
  void CountFailure(const Command& command, std::string_view reply);
  // `args` are those of LoggedArgs. `session` is null if the client is unknown or gone.
  void OnSlowCommand(const Command& command, std::vector<std::string> args, uint64_t ns,
                     const Session* session);
  bool IsLargeRequest(size_t bytes) const { return bytes >= large_request_bytes_; }
  bool IsLargeReply(size_t bytes) const { return bytes >= large_reply_bytes_; }
  // One comparison for the fast path: the reply is large, or it may have to wait for memory.
  static constexpr size_t kNotableReplyBytes = 8 << 10;
  bool IsNotableReply(size_t bytes) const { return bytes >= notable_reply_bytes_; }
  // Without `args`, the entry has only the command's name.
  void OnLarge(LogKind kind, const Command& command, Args args, size_t bytes,
               const Session& session);
  // A command has run here, which its client's shard has counted without this time.
  void AddTime(const Command& command, uint64_t ticks) {
    Of(command).times.AddToSum(RoughNsOf(ticks));
  }
  // A command of a transaction or script has run. `error` is its reply if it has failed.
  void OnNested(const Command& command, uint64_t ticks, std::string_view error);
  // A script's command was refused. `command` is null if it is unknown.
  void OnNestedRejected(const Command* command, std::string_view error);

  // Between these two, nested commands are counted in `counts`. `script_replies` are those of the
  // scripts that the client has sent, whose errors its own node counts.
  void BeginRemote(RemoteCounts& counts) { remote_ = &counts; }
  void EndRemote(std::string_view script_replies);
  // Takes all but the slow commands and blocked clients, which concern their clients' shards.
  void Add(const RemoteCounts& counts);

  CommandStat& Of(const Command& command) { return observations_.command_times.Of(command); }
  ShardStats& counters() { return counters_; }
  const CommandTimer& timer() const { return timer_; }
  uint64_t RoughNsOf(uint64_t ticks) { return timer_.RoughNsOf(ticks); }
  Observations& observations() { return observations_; }
  // How long replies have waited for their commit.
  Histogram& gate_times() { return gate_times_; }
  Histogram& reply_times() { return reply_times_; }  // See RequestTimer.
  // Metrics never decrease, so they add these sums to the observations.
  const std::vector<CommandStat>& before_reset() const { return before_reset_; }

 private:
  void Log(LogKind kind, std::vector<std::string> args, uint64_t value, const Session* session);
  void CountNestedError(std::string_view reply);

  const ShardState& state_;
  ShardStats& counters_;
  CommandTimer timer_;
  size_t large_request_bytes_ = SIZE_MAX;
  size_t large_reply_bytes_ = SIZE_MAX;
  size_t notable_reply_bytes_ = kNotableReplyBytes;
  std::unique_ptr<KeySampler> key_sampler_;
  Observations observations_;
  Histogram gate_times_;
  Histogram reply_times_;
  std::vector<CommandStat> before_reset_;
  std::string nested_error_;  // The last one, unless a client's command has failed since.
  RemoteCounts* remote_ = nullptr;
  std::vector<std::string> remote_errors_;  // The latest nested ones since BeginRemote.
};

}  // namespace server
