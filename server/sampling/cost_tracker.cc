#include "server/sampling/cost_tracker.h"

#include <sys/resource.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "discovery/slots.h"
#include "server/call/key_positions.h"
#include "server/call/ticks.h"

namespace server {
namespace {

constexpr size_t kTrackedNames = 4 * KeyReport::kRowsMax;

// User and system time.
std::pair<double, double> ReadProcessMs() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto ms = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) * 1e3 + static_cast<double>(time.tv_usec) / 1e3;
  };
  return {ms(usage.ru_utime), ms(usage.ru_stime)};
}

size_t RequestBytesOf(const KeyTap::FinishedCommand& finished) {
  if (finished.request_bytes != 0) return finished.request_bytes;
  const auto header = [](size_t count) { return std::to_string(count).size() + 3; };
  size_t bytes = header(finished.args.size());
  for (const std::string_view arg : finished.args) bytes += header(arg.size()) + arg.size() + 2;
  return bytes;
}

}  // namespace

void ForEachClientKey(const KeyTap::FinishedCommand& finished,
                      base::FunctionRef<void(std::string_view)> visit) {
  bool is_first = true;
  (void)ForEachKey(finished.command, finished.args, [&](std::string_view key) {
    if (std::exchange(is_first, false) || !IsInternal(finished.command)) visit(key);
  });
}

CostTracker::CostTracker(const TrackingOptions& options, bool counts_process, int64_t now_ms)
    : result_{.options = options, .active = true},
      counts_process_(counts_process),
      began_ms_(now_ms),
      began_ticks_(ReadTicks()),
      began_ns_(base::ReadAwakeNs()),
      by_cpu_(kTrackedNames),
      by_net_(kTrackedNames),
      random_(began_ticks_) {
  if (counts_process) std::tie(result_.user_ms, result_.system_ms) = ReadProcessMs();
}

bool CostTracker::IsActive(int64_t now_ms) {
  const int64_t duration_ms = result_.options.duration_ms;
  if (!result_.active) return false;
  result_.elapsed_ms = std::max(result_.elapsed_ms, now_ms - began_ms_);
  if (duration_ms == 0 || result_.elapsed_ms < duration_ms) return true;
  result_.elapsed_ms = duration_ms;
  result_.active = false;
  return false;
}

void CostTracker::Stop(int64_t now_ms) {
  if (IsActive(now_ms)) result_.active = false;
}

void CostTracker::Add(const KeyTap::FinishedCommand& finished, uint64_t ticks, size_t reply_bytes) {
  const TrackingOptions& options = result_.options;
  size_t keys = 0;
  const auto is_selected = [&options](std::string_view key) {
    return options.slots.empty() ||
           std::ranges::binary_search(options.slots, discovery::SlotOf(key));
  };
  size_t selected_keys = 0;
  ForEachClientKey(finished, [&](std::string_view key) {
    ++keys;
    selected_keys += is_selected(key) ? 1 : 0;
  });
  if (keys == 0) return;
  const size_t bytes = RequestBytesOf(finished) + reply_bytes;
  const TrackingResult::Cost each{static_cast<double>(ticks) / static_cast<double>(keys),
                                  static_cast<double>(bytes) / static_cast<double>(keys)};
  const auto charge = [&each](TrackingResult::Cost& sum, size_t count) {
    sum.micros += each.micros * static_cast<double>(count);
    sum.bytes += each.bytes * static_cast<double>(count);
  };
  charge(result_.all, keys);
  charge(result_.selected, selected_keys);
  if (base::NextRandom(random_) % options.sample_ratio != 0) return;
  charge(result_.sampled, selected_keys);
  ForEachClientKey(finished, [&](std::string_view key) {
    if (!is_selected(key)) return;
    if (options.by_cpu) by_cpu_.Add(0, key, each.micros);
    if (options.by_net) by_net_.Add(0, key, each.bytes);
  });
}

TrackingResult CostTracker::Result(int64_t now_ms) {
  IsActive(now_ms);
  TrackingResult result = result_;
  result.by_cpu = by_cpu_.tallies();
  result.by_net = by_net_.tallies();
  const double passed_micros = static_cast<double>(base::ReadAwakeNs() - began_ns_) / 1000;
  const double micros_per_tick =
      passed_micros / static_cast<double>(std::max<uint64_t>(ReadTicks() - began_ticks_, 1));
  for (TrackingResult::Cost* cost : {&result.all, &result.selected, &result.sampled})
    cost->micros *= micros_per_tick;
  for (Tally& tally : result.by_cpu) tally.rank *= micros_per_tick;
  if (!counts_process_) return result;
  const auto [user_ms, system_ms] = ReadProcessMs();
  result.user_ms = std::max(user_ms - result.user_ms, 0.0);
  result.system_ms = std::max(system_ms - result.system_ms, 0.0);
  return result;
}

}  // namespace server
