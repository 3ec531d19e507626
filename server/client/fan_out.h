// Commands on the whole keyspace of a cluster node (DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHALL,
// FLUSHDB): run on each partition that this node leads, as in Redis Cluster they act on the keys of
// the node that is asked. SWAPDB always runs on all partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/command.h"
#include "server/partition/partition_call.h"

namespace server {

class Shard;

class FanOut {
 public:
  // `call` has one step.
  static void Run(Shard& shard, PartitionCall call, std::function<void(std::string reply)> answer);
};

// What one partition does of a command on several. `answer` of the command is RunParts' to set.
struct CommandPart {
  uint32_t partition = 0;
  Deferred command;
};
// `done` gets the replies in the order of the parts.
void RunParts(Shard& shard, std::vector<CommandPart> parts,
              std::function<void(std::vector<std::string> replies)> done);

// Merges the replies of several partitions into one: numbers are added up, arrays joined, of single
// values the first that is not null counts. An error stands for all, but where others have
// written: that is never called "not executed".
std::string MergeReplies(const Command& command, std::span<const std::string> replies);

}  // namespace server
