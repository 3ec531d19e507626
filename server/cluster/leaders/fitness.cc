#include "server/cluster/leaders/fitness.h"

#include <algorithm>

namespace server {
namespace {

// A follower that has caught up has fewer uncommitted entries. Applying this many takes
// milliseconds.
constexpr uint64_t kBehindEntries = 1000;
// Far slower than a healthy disk, even a shared one. Peers with equally slow disks are unfit too,
// so no leadership moves.
constexpr uint64_t kSlowWriteMs = 100;
constexpr uint64_t kLongIterationMs = 50;
// A few commands that take seconds each must not count as sustained load.
constexpr uint64_t kStepMsMax = 100;

}  // namespace

bool Fitness::Latch::Update(uint64_t passed_ms, bool over, bool under) {
  const bool wants_change = is_set_ ? under : over;
  changing_for_ms_ = changing_ ? changing_for_ms_ + passed_ms : 0;
  changing_ = wants_change;
  if (changing_ && changing_for_ms_ >= (is_set_ ? clears_ms_ : trips_ms_)) {
    is_set_ = !is_set_;
    changing_ = false;
  }
  return is_set_;
}

Unfit Fitness::Update(uint64_t now_ms, const Measured& measured) {
  const uint64_t passed_ms = std::min(last_ms_ == 0 ? 0 : now_ms - last_ms_, kStepMsMax);
  last_ms_ = now_ms;
  const auto latch = [passed_ms](Latch& cause, uint64_t value, uint64_t limit) {
    return cause.Update(passed_ms, value > limit, value <= limit / 2);
  };
  // Update every latch before returning.
  const bool behind = latch(behind_, measured.to_apply, kBehindEntries);
  const bool full = full_.Update(passed_ms, measured.disk_full, !measured.disk_full);
  const bool slow = latch(slow_, measured.write_ms, kSlowWriteMs);
  const bool busy = latch(busy_, measured.iteration_ms, kLongIterationMs);
  if (measured.stopping) return Unfit::kStopping;
  if (behind) return Unfit::kBehind;
  if (full) return Unfit::kFull;
  if (slow) return Unfit::kSlow;
  return busy ? Unfit::kBusy : Unfit::kNo;
}

}  // namespace server
