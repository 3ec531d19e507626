#include "server/shard/memory/defrag_schedule.h"

#include <algorithm>

namespace server {
namespace {

constexpr int64_t kPercentUnderPressure = 3;
constexpr int64_t kPercentOfFollowers = 2;
constexpr uint64_t kHolesOfFollowersMin = 16 << 20;
// After a pass that has not helped, the next waits for this many new holes, or for this long.
constexpr uint64_t kNewHolesMin = 1 << 20;
constexpr uint64_t kFutileWaitMs = 60'000;

int64_t WantedEffort(const Settings& settings, const DefragSchedule::Sample& sample) {
  const auto percent = static_cast<int64_t>(100 * sample.holes / (sample.allocated + 1));
  const int64_t least = settings.active_defrag_cycle_min;
  const int64_t most = std::max(least, settings.active_defrag_cycle_max);
  const bool is_pressed =
      sample.pressure != MemoryPressure::kNone && percent >= kPercentUnderPressure;
  if (is_pressed && sample.pressure >= MemoryPressure::kCritical)
    return std::max<int64_t>(most, DefragSchedule::kUrgentEffort);
  if (is_pressed && sample.pressure == MemoryPressure::kHigh) return most;
  // The values that followers drop leave holes, and only those that are closed save memory.
  const bool has_dropped = settings.tiering == TieringMode::kFollowers &&
                           percent >= kPercentOfFollowers && sample.holes >= kHolesOfFollowersMin;
  const int64_t lower = settings.active_defrag_threshold_lower;
  const int64_t range = std::max<int64_t>(settings.active_defrag_threshold_upper - lower, 1);
  const bool is_due = settings.activedefrag && percent >= lower &&
                      sample.holes >= static_cast<uint64_t>(settings.active_defrag_ignore_bytes);
  if (!is_due && !is_pressed && !has_dropped) return 0;
  const int64_t effort = least + (most - least) * (percent - lower) / range;
  return std::clamp(has_dropped ? std::max(effort, percent) : effort, least, most);
}

}  // namespace

void DefragSchedule::Update(const Settings& settings, const Sample& sample) {
  const auto wanted = static_cast<uint32_t>(WantedEffort(settings, sample));
  if (effort_ != 0 && sample.pass_ended) {
    effort_ = 0;
    ended_ms_ = sample.now_ms;
    // Holes that have appeared meanwhile count as new, because the pass may have missed them.
    const bool has_helped = sample.holes <= holes_before_ - holes_before_ / 8;
    holes_left_ = has_helped ? 0 : holes_before_;
  }
  if (effort_ != 0) {
    // As in Redis, a pass does not slow down as it succeeds. Only the urgency ends.
    const auto most = static_cast<uint32_t>(settings.active_defrag_cycle_max);
    const bool is_allowed = settings.activedefrag || settings.process_bytes_max() != 0 ||
                            settings.tiering == TieringMode::kFollowers;
    effort_ = is_allowed ? std::max(wanted, std::min(effort_, most)) : 0;
    return;
  }
  holes_left_ = std::min(holes_left_, sample.holes);
  const bool repeats = settings.activedefrag || sample.pressure != MemoryPressure::kNone;
  const bool may_help =
      holes_left_ == 0 || (repeats && sample.now_ms - ended_ms_ >= kFutileWaitMs) ||
      sample.holes >= holes_left_ + std::max(kNewHolesMin, sample.allocated / 200);
  if (wanted == 0 || !may_help) return;
  ++pass_;
  effort_ = wanted;
  holes_before_ = sample.holes;
}

}  // namespace server
