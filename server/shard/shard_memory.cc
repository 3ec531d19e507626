// maxmemory: how much of it each partition may have, and evicting what is above that.
#include <algorithm>

#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kEvictBudgetNs = 2'000'000;  // In a tick of 10 ms.

// What eviction can never free.
uint64_t FixedBytes(const storage::Keyspace& keyspace, const storage::EvictionPolicy& policy) {
  if (policy.order == storage::EvictionPolicy::Order::kNone) return keyspace.memory_bytes();
  if (!policy.only_expiring || keyspace.size() == 0) return 0;
  size_t stay = 0;
  for (int index = 0; index < keyspace.databases_in_use(); ++index) {
    const storage::Database& database = keyspace.database(index);
    stay += database.size() - database.expiring_size();
  }
  return static_cast<uint64_t>(static_cast<double>(keyspace.memory_bytes()) *
                               static_cast<double>(stay) / static_cast<double>(keyspace.size()));
}

}  // namespace

// Ten times a second, and when something has changed. On its own a server has one partition, and
// all is for that.
void Shard::ShareMemory() {
  for (const auto& host : hosts_) {
    if (HasSlots(*host)) host->partition().eviction().set_memory_max(MemoryMaxOf(*host));
  }
  if (!topology_->cluster_enabled) return;
  std::vector<PartitionMemory> partitions;
  const storage::EvictionPolicy policy = LiveNow().eviction;
  for (const auto& host : hosts_) {
    const storage::Keyspace& keyspace = host->partition().keyspace();
    if (!HasSlots(*host) || settings_->maxmemory == 0) continue;
    partitions.push_back({keyspace.memory_bytes(), FixedBytes(keyspace, policy)});
  }
  node_.OnMemory(static_cast<size_t>(index_), std::move(partitions));
}

uint64_t Shard::MemoryMaxOf(const PartitionHost& host) const {
  if (!topology_->cluster_enabled) {
    return settings_->maxmemory == 0 ? UINT64_MAX : static_cast<uint64_t>(settings_->maxmemory);
  }
  uint64_t least = UINT64_MAX;
  if (!host.partition().started()) return least;
  const raft::Configuration& members = host.partition().replica().core().configuration();
  for (const auto* ids : {&members.voters, &members.outgoing, &members.learners}) {
    for (const raft::NodeId id : *ids) {
      const ClusterNode* node = topology_->Find(NodeOf(id));
      if (node != nullptr && node->memory_level != 0) least = std::min(least, node->memory_level);
    }
  }
  return least;
}

bool Shard::OutOfMemory() {
  return std::any_of(hosts_.begin(), hosts_.end(), [this](const auto& host) {
    Partition& partition = host->partition();
    if (!partition.serving() || !partition.eviction().over_memory()) return false;
    OnActive(*host);
    return !partition.eviction().EvictSome();
  });
}

// What commands did not evict on their way: the limit was lowered, or other partitions have grown.
void Shard::KeepWithinMemory() {
  if (paused()) return;
  uint64_t deadline_ns = 0;
  for (const auto& host : hosts_) {
    Partition& partition = host->partition();
    if (!partition.serving() || !partition.eviction().over_memory()) continue;
    if (deadline_ns == 0) deadline_ns = ReadNs() + kEvictBudgetNs;
    while (partition.eviction().over_memory() && ReadNs() < deadline_ns &&
           partition.eviction().EvictSome()) {
    }
    OnActive(*host);
  }
  stats_.over_memory.Set(std::ranges::any_of(hosts_, [](const auto& host) {
    return host->partition().serving() && host->partition().eviction().over_memory();
  }));
}

void Node::OnMemory(size_t shard, std::vector<PartitionMemory> partitions) {
  OnShard(*shards_[0], [this, shard, partitions = std::move(partitions)](Shard& home) {
    if (!cluster_) return;
    memory_.resize(shards_.size());
    memory_[shard] = partitions;
    if (shard != 0) return;  // Once a round is enough.
    const auto maxmemory = static_cast<uint64_t>(home.settings().maxmemory);
    if (maxmemory == 0) {
      memory_level_ = 0;
    } else {
      std::vector<PartitionMemory> all;
      for (const auto& own : memory_) all.insert(all.end(), own.begin(), own.end());
      memory_level_ = RoundedMemoryLevel(MemoryLevel(all, maxmemory), memory_level_);
    }
    cluster_->SetMemoryLevel(memory_level_);
  });
}

}  // namespace server
