// The latest MemoryShares of this node's shards and of its peers. It is thread-safe. Ordinary
// commands do not use it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "server/cluster/memory/memory_shares.h"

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

  // `definitions` is the revision that the peer had applied when it announced its shares.
  void SetPeer(raft::NodeId node, std::shared_ptr<const MemoryShares> shares,
               uint64_t definitions) {
    const std::lock_guard lock(mutex_);
    peers_[node] = {std::move(shares), definitions};
  }
  // Call it before this node applies shared memory settings from that revision of the definitions.
  void OnSharedSettings(uint64_t definitions) {
    const std::lock_guard lock(mutex_);
    definitions_min_ = definitions;
  }
  // Null if the node has not announced itself under the present shared settings.
  std::shared_ptr<const MemoryShares> Peer(raft::NodeId node) const {
    const std::lock_guard lock(mutex_);
    const auto found = peers_.find(node);
    if (found == peers_.end() || found->second.definitions < definitions_min_) return nullptr;
    return found->second.shares;
  }
  // By its last announcement, of any age. Returns nullopt if there was none.
  std::optional<bool> FeedsRedis(raft::NodeId node) const {
    const std::lock_guard lock(mutex_);
    const auto found = peers_.find(node);
    if (found == peers_.end()) return std::nullopt;
    return found->second.shares->feeds_redis;
  }

 private:
  struct Announced {
    std::shared_ptr<const MemoryShares> shares;
    uint64_t definitions = 0;
  };

  mutable std::mutex mutex_;
  std::map<uint32_t, std::vector<ReplicaMemory>> shards_;
  std::map<raft::NodeId, Announced> peers_;
  uint64_t definitions_min_ = 0;
};

}  // namespace server
