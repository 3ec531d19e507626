#include "server/shard/memory/data_budget.h"

#include <algorithm>

#include "server/shard/shard.h"

namespace server {
namespace {

// 0 without maxmemory-process.
uint64_t PoolOf(const Settings& settings) {
  return settings.process_bytes_max() != 0 ? MemoryPartsOf(settings).pool : 0;
}

// 0 means no limit.
uint64_t LowerLimit(uint64_t one, uint64_t other) {
  return one == 0 || other == 0 ? one + other : std::min(one, other);
}

}  // namespace

uint64_t DataBudget(const ShardGroup& group, const Settings& settings) {
  const uint64_t budget =
      LowerLimit(static_cast<uint64_t>(settings.maxmemory),
                 group.shared().memory.data_budget.load(std::memory_order_relaxed));
  if (budget != 0 || settings.tiering == TieringMode::kNo) return budget;
  return static_cast<uint64_t>(settings.available_memory) / 2;  // Else no value would ever leave.
}

MemoryParts MemoryPartsOf(const Settings& settings) {
  return MemoryPartsOf(settings, settings.process_bytes_max());
}

MemoryParts MemoryPartsOf(const Settings& settings, uint64_t limit) {
  const int64_t work = settings.maxmemory_work;
  const bool is_limited = limit != 0;
  if (!is_limited)
    limit = MemoryParts::SurvivableIn(static_cast<uint64_t>(settings.available_memory));
  // Nothing bounds the keys then. The pool only stops large writes before the machine is full.
  constexpr uint64_t kPoolWithoutLimit = 64 << 20;
  if (work == 0) return MemoryParts::Of(limit, is_limited ? 0 : kPoolWithoutLimit);
  return MemoryParts::Of(
      limit, work > 0 ? static_cast<uint64_t>(work) : limit / 100 * static_cast<uint64_t>(-work));
}

size_t LogMemoryOf(const Settings& settings) {
  if (settings.wal_memory_size != 0) return static_cast<size_t>(settings.wal_memory_size);
  const uint64_t process = settings.process_bytes_max();
  const uint64_t basis = LowerLimit(static_cast<uint64_t>(settings.maxmemory), process);
  if (basis == 0) return 256 << 20;
  return LowerLimit(std::clamp<uint64_t>(basis / 8, 32 << 20, 1 << 30), PoolOf(settings) / 2);
}

size_t WaitingBytesMax(const Settings& settings) {
  constexpr uint64_t kLeast = 8 << 20;  // Any one command fits; see Deferred::capped_bytes.
  return std::max(kLeast, LowerLimit(PoolOf(settings) / 4, 64 << 20));
}

uint64_t ClientBudget(const Settings& settings, MemoryPressure pressure) {
  constexpr uint64_t kLeast = 128 << 10;  // As in Redis. With less, no client could raise it again.
  const int64_t clients = settings.maxmemory_clients;
  auto limit = static_cast<uint64_t>(clients >= 0 ? clients : settings.maxmemory / 100 * -clients);
  if (limit == 0) limit = PoolOf(settings) / 2;
  if (pressure >= MemoryPressure::kOver) limit = LowerLimit(limit, PoolOf(settings) / 4);
  return limit == 0 ? 0 : std::max(limit, kLeast);
}

uint64_t MostOverShards(const ShardGroup& group, Counter ShardMemory::*counter) {
  uint64_t most = 0;
  for (const auto& shard : group)
    most = std::max(most, (shard->maintenance().gauges().*counter).get());
  return most;
}

uint64_t SumOverShards(const ShardGroup& group, Counter ShardMemory::*counter,
                       uint64_t (Counter::*read)() const) {
  uint64_t sum = 0;
  for (const auto& shard : group) sum += ((shard->maintenance().gauges().*counter).*read)();
  return sum;
}

}  // namespace server
