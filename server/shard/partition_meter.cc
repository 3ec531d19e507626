#include "server/shard/partition_meter.h"

#include <algorithm>

#include "server/cluster/memory/memory_shares.h"
#include "server/shard/data_budget.h"

namespace server {

void PartitionMeter::Measure() {
  if (!loop_.state().clustered() || !loop_.state().features.Has(Feature::kSlots)) return;
  measured_.threads = static_cast<uint32_t>(loop_.group().size());
  measured_.room = Room();
  measured_.partitions.clear();
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    if (!host->partition().serving()) {
      traffic_.erase(host->id());
      continue;
    }
    measured_.partitions.push_back({.partition = host->id(),
                                    .epoch = host->state().map().EpochOf(host->id()),
                                    .idle = host->slots().idle(),
                                    .vacant = host->slots().vacant(),
                                    .bytes = host->keyspace().memory_bytes(),
                                    .load = LoadOf(*host)});
  }
  census_.Complete(measured_.partitions);
  if (measured_ == reported_) return;
  reported_ = measured_;
  node_.OnMeasured(loop_.index(), reported_);
}

uint64_t PartitionMeter::LoadOf(PartitionHost& host) {
  constexpr uint64_t kPeriodMs = 10'000;
  const uint64_t now_ms = loop_.monotonic_ms();
  const uint64_t changes = host.keyspace().changes();
  Traffic& traffic = traffic_.try_emplace(host.id(), Traffic{now_ms, changes}).first->second;
  const KeyCounts& counts = host.state().key_counts();
  traffic.lookups += counts.hits + counts.misses;
  if (now_ms - traffic.since_ms >= kPeriodMs) {
    const uint64_t keys = traffic.lookups + changes - std::min(changes, traffic.changes_before);
    traffic = {now_ms, changes, 0, keys * 1000 / (now_ms - traffic.since_ms)};
  }
  return traffic.load;
}

// A full node has room for a small move: a cache evicts for it, and a store exceeds its budget.
uint64_t PartitionMeter::Room() const {
  const uint64_t budget = DataBudget(loop_.group(), loop_.settings());
  if (budget == 0) return kUnlimitedRoom;
  const uint64_t used = loop_.group().Sum(&ShardStats::keyspace_bytes);
  const bool evicts = loop_.settings().maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const uint64_t overdrawn =
      evicts ? 0 : std::min(used - std::min(used, budget), OverdraftOf(budget));
  return std::max(budget - std::min(budget, used), OverdraftOf(budget) - overdrawn);
}

}  // namespace server
