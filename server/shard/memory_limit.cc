#include "server/shard/memory_limit.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "server/logging/logging.h"
#include "server/shard/partition_settings.h"

namespace server {
namespace {

// The memory that eviction can never free.
uint64_t FixedBytes(const storage::Keyspace& keyspace, const storage::EvictionPolicy& policy) {
  if (policy.order == storage::EvictionPolicy::Order::kNone) return keyspace.memory_bytes();
  if (!policy.only_expiring || keyspace.size() == 0) return 0;
  size_t persistent = 0;
  for (const int index : keyspace.databases_in_use()) {
    const storage::Database& database = keyspace.database(index);
    persistent += database.size() - database.expiring_size();
  }
  return static_cast<uint64_t>(static_cast<double>(keyspace.memory_bytes()) *
                               static_cast<double>(persistent) /
                               static_cast<double>(keyspace.size()));
}

}  // namespace

uint64_t MemoryMaxOf(const ShardState& state, const PartitionHost& host) {
  const auto maxmemory = static_cast<uint64_t>(state.settings->maxmemory);
  if (state.settings->replicaof) return UINT64_MAX;  // The master evicts.
  if (!state.clustered()) return maxmemory == 0 ? UINT64_MAX : maxmemory;
  uint64_t least = UINT64_MAX;
  if (!host.partition().started()) return least;
  const raft::Configuration& members = host.core().configuration();
  for (const auto* ids : {&members.voters, &members.outgoing, &members.learners}) {
    for (const raft::NodeId id : *ids) {
      const ClusterNode* node = state.topology->Find(NodeOf(id));
      if (node != nullptr && node->memory_level != 0) least = std::min(least, node->memory_level);
    }
  }
  return least;
}

void MemoryLimit::Share() {
  const ShardState& state = loop_.state();
  const bool has_limit = state.settings->maxmemory != 0;
  const bool was_limited = limited_;
  limited_ = has_limit || std::ranges::any_of(state.topology->nodes, [](const ClusterNode& node) {
               return node.memory_level != 0;
             });
  if (!limited_ && !was_limited) return;

  std::vector<PartitionMemory> partitions;
  const storage::EvictionPolicy policy = EvictionOf(*state.settings);
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    host->partition().eviction().set_memory_max(MemoryMaxOf(state, *host));
    const storage::Keyspace& keyspace = host->keyspace();
    if (has_limit) partitions.push_back({keyspace.memory_bytes(), FixedBytes(keyspace, policy)});
  }
  if (state.clustered()) node_.OnMemory(state.index, std::move(partitions));
}

void MemoryLimit::Evict() {
  constexpr uint64_t kBudgetNs = 2'000'000;  // In a tick of 10 ms.
  if (loop_.state().pause.active()) return;
  if (!limited_) return loop_.stats().over_memory.Set(0);
  const uint64_t deadline_ns = ReadMonotonicNs() + kBudgetNs;
  bool still_over = false;
  for (const auto& host : hosts_.all()) {
    Partition& partition = host->partition();
    if (!partition.serving() || !partition.eviction().over_memory()) continue;
    while (partition.eviction().over_memory() && ReadMonotonicNs() < deadline_ns &&
           partition.eviction().EvictSome()) {
    }
    hosts_.Activate(*host);
    still_over = still_over || partition.eviction().over_memory();
  }
  loop_.stats().over_memory.Set(still_over ? 1 : 0);
}

}  // namespace server
