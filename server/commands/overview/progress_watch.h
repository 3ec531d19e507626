// Measures how long each of a node's pending tasks has gone without progress. It needs no knowledge
// of why a task might hang, so it also notices faults that nobody has foreseen. No I/O, no clock.
#pragma once

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "server/commands/overview/facts.h"

namespace server::overview {

class ProgressWatch {
 public:
  // Call it every kSampleMs with all pending tasks. It counts calls instead of time, so that a
  // pause of this process does not count against a task.
  void Observe(std::vector<PendingTask> pending) {
    const auto state = [](const PendingTask& task) {
      return std::tuple(task.kind, task.partition, task.progress);
    };
    std::ranges::sort(pending, {}, state);
    for (PendingTask& task : pending) {
      const auto before = std::ranges::lower_bound(tasks_, state(task), {}, state);
      if (before != tasks_.end() && state(*before) == state(task))
        task.idle_ms = before->idle_ms + kSampleMs;
    }
    tasks_ = std::move(pending);
  }

  const std::vector<PendingTask>& tasks() const { return tasks_; }

 private:
  std::vector<PendingTask> tasks_;
};

}  // namespace server::overview
