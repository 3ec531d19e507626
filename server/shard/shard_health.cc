#include "server/shard/shard_health.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The first partition with slots of which this node has a replica, or else 0.
uint32_t FirstOwnPartition(const ShardState& state) {
  for (uint32_t partition = 0; state.clustered() && partition < state.partitions(); ++partition) {
    const PartitionPlacement* placement = state.PlacementOf(partition);
    if (placement != nullptr && !state.partition_map.SlotsOf(partition).empty() &&
        std::ranges::contains(placement->replicas, state.topology->self))
      return partition;
  }
  return 0;
}

}  // namespace

ShardHealth::ShardHealth(ShardLoop& loop, HostTable& hosts, ShardLog& log)
    : loop_(loop), hosts_(hosts), log_(log) {
  loop.stats().entries_to_apply.Set(UINT64_MAX);  // Until they have been counted.
}

void ShardHealth::MeasureFitness(uint64_t tick_ms, uint64_t slow_read_ms) {
  constexpr double kWeight = 0.125;  // One long command says little.
  mean_tick_ms_ += kWeight * (static_cast<double>(tick_ms) - mean_tick_ms_);
  ShardStats& stats = loop_.stats();
  stats.iteration_ms.Set(static_cast<uint64_t>(mean_tick_ms_));
  // The log is preallocated, so checkpoints usually notice a full disk first.
  stats.disk_is_full.Set(log_.full() || checkpoint_failed_ ? 1 : 0);
  const uint64_t excuse = loop_.monotonic_ms() < disk_busy_until_ms_ ? SlowClock::kSlowdown : 1;
  stats.log_write_ms.Set(std::max<uint64_t>(log_.writer().write_ms(), slow_read_ms) / excuse);
}

// A huge entry, and then its checkpoint, slow down the disks of all replicas alike. Moving
// leaderships away would gain nothing.
void ShardHealth::WatchLogGrowth(uint64_t log_bytes) {
  constexpr uint64_t kHugeGrowthBytes = 32 << 20;
  constexpr uint64_t kBytesPerMs = 4 << 10;
  constexpr uint64_t kDiskBusyMsMax = 120'000;
  const uint64_t grown = log_bytes - std::min(log_bytes, std::exchange(log_bytes_, log_bytes));
  if (grown < kHugeGrowthBytes) return;
  const uint64_t until_ms = loop_.monotonic_ms() + std::min(grown / kBytesPerMs, kDiskBusyMsMax);
  loop_.group().OnAll([until_ms](Shard& shard) {  // All logs are on one disk.
    uint64_t& own_ms = shard.health().disk_busy_until_ms_;
    own_ms = std::max(own_ms, until_ms);
  });
}

void ShardHealth::PublishStats() {
  ShardStats& stats = loop_.stats();
  uint64_t bytes = 0;
  uint64_t changes = 0;
  uint64_t to_apply = 0;
  uint64_t log_bytes = 0;
  checkpoint_failed_ = false;
  for (const auto& host : hosts_.all()) {
    checkpoint_failed_ = checkpoint_failed_ || host->checkpoints().stops_writes();
    to_apply = std::max(to_apply, EntriesToApply(*host));
    bytes += host->keyspace().charged_bytes();
    if (host->logged() && !log_.failed()) log_bytes += host->checkpoints().log_bytes_since();
    if (!HasSlots(*host)) continue;
    changes += host->keyspace().changes();
    const KeyCounts counts = std::exchange(host->state().key_counts(), {});
    stats.expired_keys.Add(counts.expired);
    stats.expired_fields.Add(counts.expired_fields);
    stats.evicted_keys.Add(counts.evicted);
    stats.keyspace_hits.Add(counts.hits);
    stats.keyspace_misses.Add(counts.misses);
  }
  WatchLogGrowth(log_bytes);
  if (const uint32_t own = FirstOwnPartition(loop_.state());
      loop_.group().IndexOf(own) == loop_.index()) {
    const PartitionHost* first = hosts_.Find(own);
    const StandbyRecord record = first ? StandbyRecordOf(first->keyspace()) : StandbyRecord();
    loop_.shared().counters.standby_until = record.until;
    loop_.shared().counters.standby_state = record.state;
  }
  stats.cpu_micros.Set(base::ReadThreadCpuMicros());
  stats.keyspace_bytes.Set(bytes);
  stats.entries_to_apply.Set(to_apply);
  stats.keys_changed.Set(changes);
}

void ShardHealth::CheckCoverage() {
  ShardState& state = loop_.state();
  if (!state.topology->formed || !state.settings->cluster_require_full_coverage) {
    state.cluster_is_down = false;
    return;
  }
  const std::vector<PartitionPlacement>& partitions = state.topology->partitions;
  leaderless_since_ms_.resize(partitions.size());
  const auto timeout_ms = static_cast<uint64_t>(state.settings->cluster_election_wait);
  bool down = false;
  for (size_t i = 0; i < partitions.size(); ++i) {
    uint64_t& since_ms = leaderless_since_ms_[i];
    if (partitions[i].leader != raft::kNobody) {
      since_ms = 0;
    } else if (since_ms == 0) {
      since_ms = loop_.monotonic_ms();
    } else if (loop_.monotonic_ms() - since_ms > timeout_ms) {
      down = true;
    }
  }
  if (down != std::exchange(state.cluster_is_down, down) && state.index == 0) {
    logging::Warn("the cluster is {}", down ? "down: a partition has no leader" : "up again");
  }
}

void ShardHealth::LogLoading() {
  if (!loop_.state().loading()) return;
  for (const auto& host : hosts_.all()) {
    if (host->ready_mark || loop_.monotonic_ms() - host->load_began_ms <= 1000) continue;
    if (host->shortage().active()) continue;
    if (host->partition().started()) {
      logging::Info("partition {} replays its log", host->id());
    } else {
      logging::Info("partition {} loads its checkpoint keys={}/{}", host->id(),
                    host->loader().loaded_keys(), host->loader().keys_to_load());
    }
  }
}

}  // namespace server
