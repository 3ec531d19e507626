#include "server/shard/memory/data_budget.h"

#include <algorithm>

#include "server/shard/shard.h"

namespace server {
namespace {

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

uint64_t ReservationLimit(const Settings& settings) {
  const uint64_t process = settings.process_bytes_max();
  return process != 0 ? process : static_cast<uint64_t>(settings.available_memory) / 32 * 31;
}

size_t LogMemoryOf(const Settings& settings) {
  if (settings.wal_memory_size != 0) return static_cast<size_t>(settings.wal_memory_size);
  const uint64_t process = settings.process_bytes_max();
  const uint64_t basis = LowerLimit(static_cast<uint64_t>(settings.maxmemory), process);
  if (basis == 0) return 256 << 20;
  return LowerLimit(std::clamp<uint64_t>(basis / 8, 32 << 20, 1 << 30), process / 8);
}

size_t WaitingBytesMax(const Settings& settings) {
  constexpr uint64_t kLeast = 8 << 20;  // Any one command fits; see Deferred::capped_bytes.
  return std::max(kLeast, LowerLimit(settings.process_bytes_max() / 32, 64 << 20));
}

uint64_t ClientBudget(const Settings& settings, MemoryPressure pressure) {
  constexpr uint64_t kLeast = 128 << 10;  // As in Redis. With less, no client could raise it again.
  const int64_t clients = settings.maxmemory_clients;
  auto limit = static_cast<uint64_t>(clients >= 0 ? clients : settings.maxmemory / 100 * -clients);
  const uint64_t process = settings.process_bytes_max();
  if (limit == 0) limit = process / 8;
  // Eviction has not made room in time.
  if (pressure >= MemoryPressure::kOver) limit = LowerLimit(limit, process / 32);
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
