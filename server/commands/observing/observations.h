// A shard's command statistics for SLOWLOG, LATENCY and INFO commandstats. Only the shard's thread
// accesses them.
#pragma once

#include <array>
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

class KeySampler;
struct Settings;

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
  static constexpr size_t kBuckets = 2048;  // Over twice the number of commands and subcommands.

  void Insert(size_t bucket, const Command& command);

  std::array<CommandStat*, kBuckets> buckets_{};
  std::vector<std::unique_ptr<CommandStat>> all_;
};

// The logs of COMMANDLOG. SLOWLOG shows the first.
enum LogKind : uint8_t { kSlowLog, kLargeRequestLog, kLargeReplyLog };

struct LoggedCommand {
  uint64_t id = 0;  // Rises with time, over all shards of a node.
  int64_t at_s = 0;
  uint64_t value = 0;  // Microseconds or bytes.
  std::vector<std::string> args;
  std::string address;      // The client's.
  std::string client_name;  // CLIENT SETNAME
  std::string user = {};
};

using CommandLog = std::deque<LoggedCommand>;  // Newest first.

// Redacts passwords, and truncates a long command as Redis does.
std::vector<std::string> LoggedArgs(const Command& command, std::span<const std::string_view> args);
size_t EntriesMaxOf(LogKind kind, const Settings& settings);

// How many replies began with each error code: "ERR", "WRONGTYPE".
using ErrorCounts = std::map<std::string, uint64_t, std::less<>>;

// The code of an error reply in RESP.
inline std::string_view ErrorCodeOf(std::string_view reply) {
  return reply.substr(1, reply.find_first_of(" \r") - 1);
}
// The number of codes is limited, because scripts make up their own.
void AddErrors(std::string_view code, uint64_t count, ErrorCounts& errors);

struct Observations {
  CommandTimes command_times;
  std::array<CommandLog, 3> logs;  // By LogKind.
  LatencyEvents latencies;
  ErrorCounts errors;
  KeySampler* keys = nullptr;  // CommandStats owns it.
};

}  // namespace server
