// A shard's command statistics for SLOWLOG, LATENCY and INFO commandstats. Only the shard's thread
// accesses them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/command.h"
#include "server/commands/observing/histogram.h"
#include "server/commands/observing/latency_log.h"

namespace server {

// Call counts and execution times per command on one shard.
//
// The clock is read once per pipeline, and each command is charged an equal share. Reading it per
// command would cost more than some commands do. The time that a reply then waits for its commit,
// another shard or a leader is not included.
struct CommandStat {
  const Command* command = nullptr;
  uint64_t rejected = 0;  // Not run: malformed, denied, or sent while the node was loading.
  uint64_t failed = 0;    // Run, with an error reply.
  Histogram times;        // Its total is the number of calls.
};

class CommandTimes {
 public:
  // Valid until Reset.
  CommandStat& Of(const Command& command) {
    size_t bucket = (reinterpret_cast<uintptr_t>(&command) / sizeof(Command)) % kBuckets;
    while (buckets_[bucket] != nullptr && buckets_[bucket]->command != &command) {
      bucket = (bucket + 1) % kBuckets;
    }
    if (buckets_[bucket] == nullptr) [[unlikely]]
      Insert(bucket, command);
    return *buckets_[bucket];
  }
  // The commands that were called or rejected.
  const std::vector<std::unique_ptr<CommandStat>>& all() const { return all_; }
  void Reset();

 private:
  static constexpr size_t kBuckets = 1024;  // Over twice the number of commands and subcommands.

  void Insert(size_t bucket, const Command& command);

  std::array<CommandStat*, kBuckets> buckets_{};
  std::vector<std::unique_ptr<CommandStat>> all_;
};

struct SlowCommand {
  uint64_t id = 0;  // Rises with time, over all shards of a node.
  int64_t at_s = 0;
  uint64_t micros = 0;
  std::vector<std::string> args;
  std::string address;      // The client's.
  std::string client_name;  // CLIENT SETNAME
};

// One shard's slow commands, newest first, for SLOWLOG.
class SlowLog {
 public:
  // `ids` is shared by the logs of a node.
  explicit SlowLog(std::atomic<uint64_t>& ids) : ids_(ids) {}

  // Keeps the newest `size_max` entries and truncates long commands as Redis does. The caller must
  // have redacted passwords.
  void Add(SlowCommand command, std::span<const std::string_view> args, size_t size_max);
  const std::deque<SlowCommand>& commands() const { return commands_; }
  void Reset() { commands_.clear(); }

 private:
  std::atomic<uint64_t>& ids_;
  std::deque<SlowCommand> commands_;
};

// How many replies began with each error code: "ERR", "WRONGTYPE".
using ErrorCounts = std::map<std::string, uint64_t, std::less<>>;

struct Observations {
  explicit Observations(std::atomic<uint64_t>& slow_ids) : slow_log(slow_ids) {}

  CommandTimes command_times;
  SlowLog slow_log;
  LatencyEvents latencies;
  ErrorCounts errors;

  // `reply` is an error in RESP.
  void CountError(std::string_view reply) {
    constexpr size_t kCodesMax = 128;  // As in Redis; scripts make up codes of their own.
    const std::string_view code = reply.substr(1, reply.find_first_of(" \r") - 1);
    const auto found = errors.find(code);
    if (found != errors.end()) {
      ++found->second;
    } else if (errors.size() < kCodesMax) {
      errors.emplace(code, 1);
    }
  }
};

}  // namespace server
