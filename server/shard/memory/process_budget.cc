#include "server/shard/memory/process_budget.h"

#include <algorithm>
#include <utility>

namespace server {

MemoryPressure ProcessBudget::PressureOf(uint64_t limit, uint64_t resident) {
  const uint64_t target = TargetOf(limit);
  const uint64_t step = (limit - target) / 2;
  if (resident > limit + step) return MemoryPressure::kExhausted;
  if (resident > limit) return MemoryPressure::kOver;
  if (resident > target + step) return MemoryPressure::kCritical;
  if (resident > target) return MemoryPressure::kHigh;
  return resident > target - step ? MemoryPressure::kNear : MemoryPressure::kNone;
}

// After a dip, the budget rises only into the room below the target. Free pages must not hide most
// of a small room, or a store would refuse writes until the allocator returns them.
bool ProcessBudget::NeedsPurge(uint64_t limit, uint64_t resident, uint64_t free_bytes) {
  return free_bytes > limit / 128 && resident + std::min(free_bytes, limit / 8) > TargetOf(limit);
}

uint64_t ProcessBudget::OverdraftOf(uint64_t limit, uint64_t available) {
  return std::min(Excess(available, limit) / 2, limit / 16);
}

uint64_t ProcessBudget::DemandOf(const Sample& sample) {
  const uint64_t bytes = sample.resident + sample.promised;
  return bytes - std::min({bytes, sample.temporary, sample.limit / 32});
}

// Eviction leaves holes, and the process shrinks only when defragmentation has closed them. A
// budget of "the target minus everything but keys" would therefore fall with each eviction, until
// no key is left. Instead the budget stays between two bounds:
//
//   - `without_waste` counts holes and free pages as available. The budget falls to it at once,
//     unless memory is being copied, freed or replayed.
//   - `with_waste` counts them as used. The budget sinks slowly towards it while the process is
//     above the target, and rises with it.
uint64_t ProcessBudget::Update(const Sample& sample) {
  constexpr int64_t kSinkMs = 2000;  // The budget sinks by the excess in this time.
  const auto elapsed_ms = static_cast<int64_t>(
      std::min<uint64_t>(sample.now_ms - std::exchange(updated_ms_, sample.now_ms), 100));
  const auto target = static_cast<int64_t>(TargetOf(sample.limit));
  const auto data = static_cast<int64_t>(sample.data);
  const uint64_t demand = DemandOf(sample) - std::min(DemandOf(sample), sample.lent);
  const int64_t excess = static_cast<int64_t>(demand) - target;
  const int64_t with_waste = data - excess - static_cast<int64_t>(sample.lent);
  const int64_t without_waste = data - excess + static_cast<int64_t>(sample.waste);

  if (excess > 0 && !sample.freeing && !sample.replaying) {
    const bool is_critical = PressureOf(sample.limit, demand) >= MemoryPressure::kCritical;
    // New values may not fit into the holes, so growth stops. While a replica is being loaded,
    // `data` is too low for that, and its leader would evict.
    if (is_critical && !sample.copying) bytes_ = std::min(bytes_, data);
    bytes_ -= std::min(excess, target / 16) * elapsed_ms / kSinkMs;
  }
  if (sample.replaying) {
    // A replay fragments the heap, which keeps `with_waste` low. Restore the budget here, or a
    // brief drop would last until the holes are closed.
    bytes_ = std::max(bytes_, without_waste);
  } else if (!sample.copying && !sample.freeing) {
    bytes_ = std::min(bytes_, without_waste);
  }
  // Waiting work gets its room during a checkpoint too. With tiering, one is nearly always running.
  if (const uint64_t more = Excess(sample.awaited, awaited_); more != 0)
    bytes_ = std::min(bytes_, std::max(without_waste, bytes_ - static_cast<int64_t>(more)));
  awaited_ = sample.awaited;
  bytes_ = std::max({bytes_, with_waste, static_cast<int64_t>(FloorOf(sample.limit))});
  // The zeros of a sparse string or filter are not resident until they are written or loaded.
  constexpr int64_t kProgramBytes = 16 << 20;
  bytes_ = std::min(bytes_, target - std::min(kProgramBytes, target / 16));
  constexpr uint64_t kLastingMs = 100'000;  // It falls by a hundredth in each second.
  if (sample.limit != limit_) lasting_bytes_ = 0;
  limit_ = sample.limit;
  if (sample.awaited == 0)
    lasting_bytes_ -= lasting_bytes_ * static_cast<uint64_t>(elapsed_ms) / kLastingMs;
  lasting_bytes_ = std::max(lasting_bytes_, static_cast<uint64_t>(bytes_));
  UpdateSteady(sample);
  WatchEviction(sample);
  return static_cast<uint64_t>(bytes_);
}

// A dip of the budget frees nothing in a store, and only refuses writes. So a buffer that comes and
// goes may use the memory above the target and the overdraft.
uint64_t ProcessBudget::StoreBytes(const Sample& sample) const {
  const auto bytes = static_cast<uint64_t>(bytes_);
  const uint64_t most = sample.limit + OverdraftOf(sample.limit, sample.available);
  // Large requests must not make others fail. If not all may fit, the keys just must not grow.
  if (sample.temporary > sample.limit / 32 && sample.resident <= most) {
    const uint64_t kept =
        sample.resident + sample.promised <= most ? lasting_bytes_ : steady_bytes_;
    return std::max(bytes, kept - kept / 64);
  }
  const uint64_t followed_dip = steady_bytes_ / 64;  // The overhead may have grown for good.
  const uint64_t steady = Excess(steady_bytes_, followed_dip + sample.promised);
  return std::clamp(steady, bytes, bytes + most - TargetOf(sample.limit));
}

// Keys that keep growing get no more than the present budget, or they would take the room for work.
void ProcessBudget::UpdateSteady(const Sample& sample) {
  const uint64_t churn_bytes_max = sample.limit / 256;
  const bool has_grown = sample.data > least_data_ + churn_bytes_max;
  least_data_ = has_grown ? sample.data : std::min(least_data_, sample.data);
  if (has_grown && !sample.replaying) steady_bytes_ = 0;
  steady_bytes_ = std::clamp(steady_bytes_, static_cast<uint64_t>(bytes_), lasting_bytes_);
}

void ProcessBudget::WatchEviction(const Sample& sample) {
  constexpr uint64_t kStuckAfterMs = 2000;
  constexpr uint64_t kStuckForMs = 10'000;
  const bool has_shrunk = sample.data < std::exchange(data_, sample.data);
  if (has_shrunk) stuck_until_ms_ = 0;
  if (has_shrunk || sample.is_delayed || progressed_ms_ == 0 ||
      sample.data <= static_cast<uint64_t>(bytes_))
    progressed_ms_ = sample.now_ms;
  if (sample.now_ms - progressed_ms_ > kStuckAfterMs) stuck_until_ms_ = sample.now_ms + kStuckForMs;
}

}  // namespace server
