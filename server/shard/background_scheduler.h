// Divides a shard's time between its clients and its background work (docs/internals/threads.md).
//
// Tasks work in short steps. All tasks share one slice in each event loop iteration, so the wait of
// a client does not grow with their number. The scheduler has no clock or timer of its own.
//
// A step cannot be interrupted, so a client also waits for the rest of the step in which the slice
// ends.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string_view>

#include "base/function_ref.h"

namespace server {

enum class BackgroundTask {
  kExpiry,
  kEviction,
  kDefrag,
  kCheckpoints,
  kDigests,
  kCensus,
  kIndexing,
  kQueries,
  kTags,
  kMoves,
  kCompression,
  kTiering,
};

struct BackgroundPolicy {
  enum Pace {
    kShare,    // No more than its share, even on an idle shard.
    kEveryMs,  // One step in each millisecond.
    kEager,    // Also all the time that clients leave.
  };
  std::string_view name;
  Pace pace;
  uint64_t percent;  // Its share of a busy shard's time.
};

// In the order of BackgroundTask.
inline constexpr auto kBackgroundPolicies = std::to_array<BackgroundPolicy>({
    {"expiry", BackgroundPolicy::kShare, 20},  // Redis's slow cycle takes up to 25.
    {"eviction", BackgroundPolicy::kShare, 30},
    {"defrag", BackgroundPolicy::kShare, 1},  // DefragSchedule chooses the share.
    {"checkpoints", BackgroundPolicy::kEveryMs, 30},
    {"digests", BackgroundPolicy::kEveryMs, 5},
    {"census", BackgroundPolicy::kEveryMs, 10},
    {"indexing", BackgroundPolicy::kEager, 40},
    {"queries", BackgroundPolicy::kEager, 50},
    {"tags", BackgroundPolicy::kEager, 50},
    {"moves", BackgroundPolicy::kEager, 50},
    {"compression", BackgroundPolicy::kShare, 25},  // Compression chooses the share.
    {"tiering", BackgroundPolicy::kShare, 40},
});
static_assert(kBackgroundPolicies.size() == static_cast<size_t>(BackgroundTask::kTiering) + 1);

struct BackgroundUsage {
  uint64_t ns_of(BackgroundTask task) const { return task_ns[static_cast<size_t>(task)]; }

  std::array<uint64_t, kBackgroundPolicies.size()> task_ns{};
  uint64_t slices = 0;
  uint64_t longest_slice_ns = 0;
};

class BackgroundScheduler {
 public:
  static constexpr uint64_t kStepNs = 250'000;  // Also the shortest slice.
  // A slice starts no step after this time, nor after this many steps. The count ends the slice
  // under a simulated clock, which stands still.
  static constexpr uint64_t kSliceNsMax = 5'000'000;
  static constexpr uint64_t kSliceStepsMax = 4096;

  // Works until the deadline, or does a fixed amount of work of about kStepNs. Returns true if work
  // is left.
  using Step = std::function<bool(uint64_t deadline_ns)>;

  BackgroundScheduler();

  // After each Wake, the task's step is repeated until it returns false.
  void SetStep(BackgroundTask task, Step step);
  void Wake(BackgroundTask task);
  // For a task without SetStep. Its jobs run in their order, each as one step.
  void Add(BackgroundTask task, std::function<void()> job);
  void SetPercent(BackgroundTask task, uint64_t percent);  // 1 to 99.

  // Runs the steps that are due until the slice is over. Returns false if none was due.
  bool RunSlice(base::FunctionRef<uint64_t()> read_clock_ns);

  bool has_work() const { return woken_ || due_ns_.has_value(); }
  // Whether a task has got work since the last RunSlice, which due_ns does not yet reflect.
  bool woken() const { return woken_; }
  // When the work that the last RunSlice has left is due.
  std::optional<uint64_t> due_ns() const { return due_ns_; }

  const BackgroundUsage& usage() const { return usage_; }
  void ResetUsage() { usage_ = {}; }

 private:
  struct Task {
    bool IsDue(uint64_t now_ns) const { return awake && due_ns <= now_ns; }
    bool RunStep(uint64_t deadline_ns);
    void Charge(uint64_t began_ns, uint64_t took_ns);

    BackgroundPolicy policy{};
    bool awake = false;
    uint64_t due_ns = 0;
    uint64_t virtual_time = 0;  // The time of its steps, divided by its weight.
    Step step;
    std::deque<std::function<void()>> jobs;
  };

  Task& TaskOf(BackgroundTask task) { return tasks_[static_cast<size_t>(task)]; }
  uint64_t SliceNs(uint64_t now_ns) const;
  Task* PickNext(uint64_t now_ns);

  bool woken_ = false;
  std::optional<uint64_t> due_ns_;
  uint64_t virtual_time_ = 0;  // That of the last step's task, before the step.
  std::array<Task, kBackgroundPolicies.size()> tasks_;
  BackgroundUsage usage_;
};

}  // namespace server
