#include "server/shard/replicas/partition_settings.h"

#include <algorithm>
#include <cmath>

#include "server/api/healing_status.h"
#include "server/platform/config/notify_events.h"
#include "server/shard/memory/data_budget.h"

namespace server {
namespace {

constexpr int64_t kCompactEntriesMax = 1 << 16;
constexpr int64_t kCompactValueMax = 8 << 10;

storage::Thresholds ThresholdsOf(const Settings& settings) {
  // Cap the settings, because a compact value is one allocation and is searched linearly.
  const auto count = [](int64_t setting) {
    return static_cast<size_t>(std::min(setting, kCompactEntriesMax));
  };
  const auto bytes = [](int64_t setting) {
    return static_cast<size_t>(std::min(setting, kCompactValueMax));
  };
  storage::Thresholds thresholds;
  thresholds.hash_entries_max = count(settings.hash_max_listpack_entries);
  thresholds.hash_value_max = bytes(settings.hash_max_listpack_value);
  thresholds.zset_entries_max = count(settings.zset_max_listpack_entries);
  thresholds.zset_value_max = bytes(settings.zset_max_listpack_value);
  thresholds.set_intset_max = count(settings.set_max_intset_entries);
  thresholds.set_packed_entries = count(settings.set_max_listpack_entries);
  thresholds.set_packed_value = bytes(settings.set_max_listpack_value);
  thresholds.hll_sparse_bytes = static_cast<size_t>(settings.hll_sparse_max_bytes);
  thresholds.stream = {
      .block_bytes = static_cast<size_t>(settings.stream_node_max_bytes),
      .block_entries = static_cast<size_t>(settings.stream_node_max_entries),
      .idmp_duration_s = static_cast<size_t>(settings.stream_idmp_duration),
      .idmp_entries = static_cast<size_t>(settings.stream_idmp_maxsize),
  };
  // As in Redis (quicklist.c): -1 to -5 select blocks of 4 to 64 kB. Other values limit the
  // elements per block, which then holds at most 8 kB.
  const int64_t list = settings.list_max_listpack_size;
  if (list < 0) {
    thresholds.list_block_bytes = size_t{4096} << (std::min<int64_t>(-list, 5) - 1);
  } else {
    thresholds.list_block_entries = count(std::max<int64_t>(list, 1));
  }
  return thresholds;
}

// Redis limits eviction per command by time (evict.c, evictionTimeLimitUs). A partition reads no
// clock, so it counts keys instead. It evicts two or three per microsecond.
size_t EvictionsAtOnce(int64_t tenacity) {
  if (tenacity == 100) return SIZE_MAX;
  const double micros = tenacity <= 10 ? 50.0 * static_cast<double>(tenacity)
                                       : 500 * std::pow(1.15, static_cast<double>(tenacity) - 10);
  return 16 + static_cast<size_t>(micros);
}

}  // namespace

PartitionHost::Live LiveOptionsOf(const Settings& settings, uint32_t partitions) {
  return {.election_wait_ms = settings.cluster_election_wait,
          .checkpoint_log_bytes = std::max<uint64_t>(
              static_cast<uint64_t>(settings.checkpoint_wal_size) / partitions, 1 << 20),
          .segment_bytes_max = static_cast<uint64_t>(2 * settings.checkpoint_wal_size +
                                                     4 * settings.wal_segment_size),
          .reads_by_round = settings.read_consistency == ReadConsistency::kReadIndex,
          .thresholds = ThresholdsOf(settings),
          .eviction = EvictionOf(settings),
          .evictions_at_once = EvictionsAtOnce(settings.maxmemory_eviction_tenacity),
          .waiting_bytes_max = WaitingBytesMax(settings)};
}

storage::EvictionPolicy EvictionOf(const Settings& settings) {
  using Order = storage::EvictionPolicy::Order;
  const auto policy = [&](Order order, bool only_expiring) {
    return storage::EvictionPolicy{.order = order,
                                   .only_expiring = only_expiring,
                                   .samples = static_cast<size_t>(settings.maxmemory_samples)};
  };
  switch (settings.maxmemory_policy) {
    case MaxmemoryPolicy::kVolatileLru:
    case MaxmemoryPolicy::kVolatileLrm:
      return policy(Order::kIdle, true);
    case MaxmemoryPolicy::kVolatileLhd:
      return policy(Order::kDensity, true);
    case MaxmemoryPolicy::kVolatileLfu:
      return policy(Order::kFrequency, true);
    case MaxmemoryPolicy::kVolatileRandom:
      return policy(Order::kRandom, true);
    case MaxmemoryPolicy::kVolatileTtl:
      return policy(Order::kExpiry, true);
    case MaxmemoryPolicy::kAllkeysLru:
    case MaxmemoryPolicy::kAllkeysLrm:
      return policy(Order::kIdle, false);
    case MaxmemoryPolicy::kAllkeysLhd:
      return policy(Order::kDensity, false);
    case MaxmemoryPolicy::kAllkeysLfu:
      return policy(Order::kFrequency, false);
    case MaxmemoryPolicy::kAllkeysRandom:
      return policy(Order::kRandom, false);
    case MaxmemoryPolicy::kNoEviction:
      break;
  }
  return {};
}

storage::AccessClock::Kind AccessKindOf(const Settings& settings) {
  using Kind = storage::AccessClock::Kind;
  using Order = storage::EvictionPolicy::Order;
  const MaxmemoryPolicy policy = settings.maxmemory_policy;
  if (policy == MaxmemoryPolicy::kAllkeysLrm || policy == MaxmemoryPolicy::kVolatileLrm)
    return Kind::kModification;
  const Order order = EvictionOf(settings).order;
  if (order == Order::kFrequency) return Kind::kFrequency;
  return order == Order::kDensity ? Kind::kDensity : Kind::kRecency;
}

storage::SyncMode SyncModeOf(const Settings& settings) {
  // Without appendonly only the control group has a log, and that log must be durable.
  if (!settings.appendonly) return storage::SyncMode::kAlways;
  switch (settings.appendfsync) {
    case AppendFsync::kAlways:
      return storage::SyncMode::kAlways;
    case AppendFsync::kEverySec:
      return storage::SyncMode::kEverySecond;
    case AppendFsync::kNo:
      break;
  }
  return storage::SyncMode::kNever;
}

uint16_t EventClassesOf(const Settings& settings) {
  const int64_t events = settings.notify_keyspace_events;
  if ((events & (kNotifyKeyspace | kNotifyKeyevent)) == 0) return 0;
  return static_cast<uint16_t>(events & kNotifyClasses);
}

bool MayRestartEmpty(const ShardState& state, uint32_t partition) {
  const std::vector<PartitionPlacement>& placements = state.topology->partitions;
  return state.settings->heal_with_misses && partition < placements.size() &&
         placements[partition].replicas.size() <= kFewReplicasMax;
}

WorkspaceOptions WorkspaceOptionsOf(const ShardState& state, const storage::AccessClock& clock) {
  return {.thresholds = ThresholdsOf(*state.settings),
          .databases = static_cast<int>(state.settings->databases),
          .hash_seed = storage::KeyHash(state.topology->cluster_id, 0),
          .access_clock = &clock,
          .memory = state.memory};
}

}  // namespace server
