// Call counts and execution times per command on one shard.
//
// The clock is read once per pipeline, and each command is charged an equal share. Reading it per
// command would cost more than some commands do. The time that a reply then waits for its commit,
// another shard or a leader is not included.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/call/command.h"
#include "server/commands/observing/histogram.h"

namespace server {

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

}  // namespace server
