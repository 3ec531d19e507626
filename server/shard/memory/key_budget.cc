#include "server/shard/memory/key_budget.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {

void LastingSize::Update(uint64_t least, uint64_t most, uint64_t elapsed_ms, uint64_t rise_ms) {
  constexpr uint64_t kFallMs = 200;  // The threads report the size of their keys a little late.
  assert(least <= most);
  const uint64_t nearest = std::clamp(bytes_, least, most);
  const bool rises = nearest > bytes_;
  const bool continues = rises ? next_bytes_ > bytes_ : nearest < bytes_ && next_bytes_ < bytes_;
  if (continues) {
    next_bytes_ = rises ? std::min(next_bytes_, nearest) : std::max(next_bytes_, nearest);
    apart_ms_ += elapsed_ms;
  } else {
    next_bytes_ = nearest;
    apart_ms_ = 0;
  }
  if (apart_ms_ >= (rises ? rise_ms : kFallMs)) bytes_ = next_bytes_;
}

void KeyBudget::Update(const Sample& sample) {
  const MemoryParts& parts = sample.parts;
  assert(parts.pool <= parts.limit / 2);
  const uint64_t elapsed_ms = sample.now_ms - std::exchange(updated_ms_, sample.now_ms);
  MeasureProgram(sample, std::min<uint64_t>(elapsed_ms, 100));
  // A save copies the longest element while the log may hold its half of the pool.
  const uint64_t pool = std::max(parts.pool, sample.record_bytes + parts.pool / 2);
  part_bytes_ = std::max(Excess(parts.limit, pool + program_bytes()), parts.keys_min());

  // Work beyond the pool has borrowed what the keys did not use, so they cannot grow into that. It
  // is measured, because reservations overlap and their sum may exceed the free memory.
  const bool is_measurable = !sample.is_in_transit && !sample.is_replaying;
  const uint64_t work = Excess(sample.resident + std::min(sample.unwritten, sample.reserved),
                               sample.data + sample.holes + program_bytes());
  // A store's writes stop at half of its reserve, so it has that much to lend without an error.
  const uint64_t lent = pool + (sample.is_store ? parts.overrun() : 0);
  uint64_t borrowed =
      std::min(Excess(std::min(work, sample.reserved), lent), Excess(part_bytes_, sample.data));
  // A full cache has nothing to lend. A leader keeps its keys a little below the budget, and would
  // evict again each time that the budget has followed them down.
  if (!sample.is_store && borrowed <= parts.overrun()) borrowed = 0;
  // Only work without a reservation can take more. It evicts once it endangers the process.
  const uint64_t excess = Excess(is_measurable ? work : 0, pool + parts.overrun());
  const uint64_t left = Excess(part_bytes_, std::max({borrowed, excess, sample.evicted_bytes}));
  bytes_ = std::max(left, parts.keys_min());
  resident_bytes_ = std::clamp<uint64_t>(Excess(part_bytes_, sample.dropped_bytes), 1, bytes_);
  assert(bytes_ <= part_bytes_);
  WatchEviction(sample);
}

// The zeros of a sparse string or filter count as data before they are resident. They must not
// hide the whole program.
uint64_t KeyBudget::program_bytes() const {
  constexpr uint64_t kProgramBytesMin = 16 << 20;
  return std::max(program_.bytes(), kProgramBytesMin) + holes_.bytes();
}

// Memory that is neither keys nor known work is the program's once it lasts. Until then it is work.
void KeyBudget::MeasureProgram(const Sample& sample, uint64_t elapsed_ms) {
  constexpr uint64_t kProgramMs = 1000;
  // Eviction leaves holes itself, so defragmentation gets time to close them while there is room.
  constexpr uint64_t kHolesMs = 10'000;
  const bool is_short =
      sample.parts.PressureOf(sample.resident, sample.reserved) >= MemoryPressure::kCritical;
  // The holes of keys that have gone count only once the keys have grown again. Otherwise each
  // eviction would cause the next, without any write.
  const uint64_t vacated = Excess(vacated_bytes_ + data_, sample.data);
  vacated_bytes_ = std::min(vacated, Excess(sample.holes, holes_.bytes()) + sample.parts.upkeep());
  if (sample.is_replaying) vacated_bytes_ = 0;
  const uint64_t lasting = Excess(sample.holes, is_short ? 0 : vacated_bytes_);
  holes_.Update(sample.is_replaying ? 0 : lasting, sample.holes, elapsed_ms,
                is_short ? kProgramMs : kHolesMs);
  if (sample.is_in_transit || sample.is_replaying || sample.has_large_work) return;
  const uint64_t rest = Excess(sample.resident, sample.data + sample.holes);
  // A new process is followed faster, because a store could be filled within that second.
  program_.Update(Excess(rest, sample.buffers), rest, elapsed_ms,
                  std::min(kProgramMs, measured_ms_ / 4));
  measured_ms_ += elapsed_ms;
}

void KeyBudget::WatchEviction(const Sample& sample) {
  constexpr uint64_t kStuckAfterMs = 2000;
  constexpr uint64_t kStuckForMs = 10'000;
  const bool has_shrunk = sample.data < std::exchange(data_, sample.data);
  if (has_shrunk) stuck_until_ms_ = 0;
  if (has_shrunk || sample.is_delayed || progressed_ms_ == 0 || sample.data <= resident_bytes_)
    progressed_ms_ = sample.now_ms;
  if (sample.now_ms - progressed_ms_ > kStuckAfterMs) stuck_until_ms_ = sample.now_ms + kStuckForMs;
}

}  // namespace server
