// The latest MemoryShares of this node's shards and of its peers. It is thread-safe. Ordinary
// commands do not use it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "server/cluster/memory_shares.h"

namespace server {

class MemoryBoard {
 public:
  void SetShard(uint32_t shard, std::vector<ReplicaMemory> replicas) {
    const std::lock_guard lock(mutex_);
    shards_[shard] = std::move(replicas);
  }
  std::vector<ReplicaMemory> OwnReplicas() const {
    const std::lock_guard lock(mutex_);
    std::vector<ReplicaMemory> all;
    for (const auto& [shard, own] : shards_) all.insert(all.end(), own.begin(), own.end());
    return all;
  }

  void SetPeer(raft::NodeId node, std::shared_ptr<const MemoryShares> shares) {
    const std::lock_guard lock(mutex_);
    peers_[node] = std::move(shares);
  }
  // Null if the node has not announced itself.
  std::shared_ptr<const MemoryShares> Peer(raft::NodeId node) const {
    const std::lock_guard lock(mutex_);
    const auto found = peers_.find(node);
    return found == peers_.end() ? nullptr : found->second;
  }

 private:
  mutable std::mutex mutex_;
  std::map<uint32_t, std::vector<ReplicaMemory>> shards_;
  std::map<raft::NodeId, std::shared_ptr<const MemoryShares>> peers_;
};

}  // namespace server
