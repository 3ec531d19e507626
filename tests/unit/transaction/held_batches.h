// A CommandBatchTransport that keeps what it is given until the test takes it.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "server/partition/execution/command_batch.h"

namespace server {

struct HeldBatches final : CommandBatchTransport {
  struct Sent {
    ShardAddress to;
    BatchPart part;
    std::string bytes;
  };

  ShardAddress Locate(uint32_t partition, bool local) const override {
    const auto found = leaders.find(partition);
    if (local || found == leaders.end()) return {.shard = partition};
    return {.node = found->second};
  }
  bool Send(ShardAddress to, BatchPart part, std::string& bytes) override {
    if (has_links) sent.push_back({to, part, bytes});
    return has_links;
  }

  // The others are on this node, each on the shard with its number.
  std::map<uint32_t, raft::NodeId> leaders;
  bool has_links = true;
  std::deque<Sent> sent;
};

}  // namespace server
