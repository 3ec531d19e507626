// An executor that runs its tasks in order when the test steps it. A crash drops unfinished tasks.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "server/partition/replica/executor.h"

namespace sim {

class QueuedExecutor final : public server::Executor {
 public:
  void Run(std::function<void()> work, std::function<void()> done) override {
    queue_.push_back({std::move(work), std::move(done)});
  }

  bool idle() const { return queue_.empty(); }

  // Runs either a task's work or its `done` callback. Returns false if there is no task.
  bool Step() {
    if (queue_.empty()) return false;
    if (std::exchange(working_, !working_)) {
      const auto done = std::move(queue_.front().done);
      queue_.pop_front();
      done();
    } else {
      queue_.front().work();
    }
    return true;
  }

  void Clear() {
    queue_.clear();
    working_ = false;
  }

  void RunAll() {
    while (Step()) {
    }
  }

 private:
  struct Task {
    std::function<void()> work;
    std::function<void()> done;
  };
  std::deque<Task> queue_;
  bool working_ = false;  // The front's work has been done.
};

}  // namespace sim
