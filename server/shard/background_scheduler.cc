#include "server/shard/background_scheduler.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {

BackgroundScheduler::BackgroundScheduler() {
  for (size_t i = 0; i < tasks_.size(); ++i) tasks_[i].policy = kBackgroundPolicies[i];
}

void BackgroundScheduler::SetStep(BackgroundTask task, Step step) {
  TaskOf(task).step = std::move(step);
}

void BackgroundScheduler::Wake(BackgroundTask task) {
  if (!std::exchange(TaskOf(task).awake, true)) woken_ = true;
}

void BackgroundScheduler::Add(BackgroundTask task, std::function<void()> job) {
  assert(!TaskOf(task).step);  // The job would never run.
  TaskOf(task).jobs.push_back(std::move(job));
  Wake(task);
}

void BackgroundScheduler::SetPercent(BackgroundTask task, uint64_t percent) {
  assert(percent > 0 && percent < 100);  // Both the task and the clients need time.
  TaskOf(task).policy.percent = percent;
}

bool BackgroundScheduler::RunSlice(base::FunctionRef<uint64_t()> read_clock_ns) {
  const uint64_t began_ns = read_clock_ns();
  const uint64_t end_ns = began_ns + SliceNs(began_ns);
  uint64_t now_ns = began_ns;
  uint64_t steps = 0;
  for (; now_ns < end_ns && steps < kSliceStepsMax; ++steps) {
    Task* const task = PickNext(now_ns);
    if (task == nullptr) break;
    task->awake = false;  // The step may wake its own task.
    if (task->RunStep(now_ns + kStepNs)) task->awake = true;
    const uint64_t took_ns = read_clock_ns() - now_ns;
    task->Charge(now_ns, took_ns);
    usage_.task_ns[static_cast<size_t>(task - tasks_.data())] += took_ns;
    now_ns += took_ns;
  }
  woken_ = false;
  due_ns_.reset();
  for (const Task& task : tasks_) {
    if (task.awake) due_ns_ = std::clamp(task.due_ns, now_ns, due_ns_.value_or(UINT64_MAX));
  }
  if (steps == 0) return false;
  ++usage_.slices;
  usage_.longest_slice_ns = std::max(usage_.longest_slice_ns, now_ns - began_ns);
  return true;
}

// A slice grows with the time for which work has been due, so that tasks get their shares beside
// busy clients.
uint64_t BackgroundScheduler::SliceNs(uint64_t now_ns) const {
  uint64_t percent = 0;
  uint64_t percent_max = 80;  // Unless the settings give more to one task.
  for (const Task& task : tasks_) {
    if (!task.IsDue(now_ns)) continue;
    percent += task.policy.percent;
    percent_max = std::max(percent_max, task.policy.percent);
  }
  percent = std::min(percent, percent_max);
  const uint64_t waited_ns = now_ns - std::min(now_ns, due_ns_.value_or(now_ns));
  return std::clamp(waited_ns * percent / (100 - percent), kStepNs, kSliceNsMax);
}

// Start-time fair queuing. A task gains no advantage from the time in which it was not due.
BackgroundScheduler::Task* BackgroundScheduler::PickNext(uint64_t now_ns) {
  Task* next = nullptr;
  for (Task& task : tasks_) {
    if (!task.IsDue(now_ns)) continue;
    task.virtual_time = std::max(task.virtual_time, virtual_time_);
    if (next == nullptr || task.virtual_time < next->virtual_time) next = &task;
  }
  if (next != nullptr) virtual_time_ = next->virtual_time;
  return next;
}

bool BackgroundScheduler::Task::RunStep(uint64_t deadline_ns) {
  if (step) return step(deadline_ns);
  assert(!jobs.empty());  // Only Add wakes a task without a step.
  const std::function<void()> job = std::move(jobs.front());
  jobs.pop_front();
  job();
  return !jobs.empty();
}

void BackgroundScheduler::Task::Charge(uint64_t began_ns, uint64_t took_ns) {
  constexpr uint64_t kMsNs = 1'000'000;
  constexpr uint64_t kCatchUpNs = 20 * kMsNs;  // An unused share lapses after this time.
  constexpr uint64_t kPauseNsMax = 50 * kMsNs;
  // Memory limits depend on the paced tasks, and their pace already limits them.
  constexpr uint64_t kPacedPriority = 16;
  // A step is never free, and a pause of the process is not its fault.
  const uint64_t cost_ns = std::clamp<uint64_t>(took_ns, 1000, kSliceNsMax);
  const bool is_eager = policy.pace == BackgroundPolicy::kEager;
  virtual_time += cost_ns * (is_eager ? kPacedPriority : 1) / policy.percent;
  if (policy.pace == BackgroundPolicy::kEveryMs) {
    due_ns = began_ns - began_ns % kMsNs + kMsNs;
  } else if (policy.pace == BackgroundPolicy::kShare) {
    due_ns = std::max(due_ns, began_ns - std::min(began_ns, kCatchUpNs)) +
             std::min(cost_ns * 100 / policy.percent, kPauseNsMax);
  }
}

}  // namespace server
