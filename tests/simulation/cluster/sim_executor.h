// A worker thread in virtual time. It runs tasks in order, each for `duration`. A killed process
// drops its unfinished tasks.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "server/partition/replica/executor.h"
#include "tests/simulation/cluster/event_queue.h"

namespace sim {

class SimExecutor final : public server::Executor {
 public:
  struct Host {
    // Schedules work on the node's thread or on this one. The work is dropped if the process ends.
    std::function<void(Time at, bool on_node, EventQueue::Work work)> at;
    std::function<Time()> duration;  // Returns the next task's duration in microseconds.
    std::function<void()> worked;    // After each task's work.
  };

  SimExecutor(const EventQueue& queue, Host host) : queue_(queue), host_(std::move(host)) {}

  void Run(std::function<void()> work, std::function<void()> done) override {
    tasks_.push_back({std::move(work), std::move(done)});
    if (tasks_.size() == 1) Begin();
  }

  // Finishes the queued work, as a joined thread does, but runs no `done` callbacks.
  void Stop() {
    stopped_ = true;
    for (const Task& task : std::exchange(tasks_, {})) {
      task.work();
      host_.worked();
    }
  }

 private:
  struct Task {
    std::function<void()> work;
    std::function<void()> done;
  };

  void Begin() {
    host_.at(queue_.now() + host_.duration(), false, [this] { Finish(); });
  }

  void Finish() {
    if (stopped_) return;
    constexpr Time kReturn = 5;  // The latency of the message back to the shard.
    tasks_.front().work();
    host_.at(queue_.now() + kReturn, true, std::move(tasks_.front().done));
    tasks_.pop_front();
    if (!tasks_.empty()) Begin();
    host_.worked();
  }

  const EventQueue& queue_;
  const Host host_;
  std::deque<Task> tasks_;  // The first one is under way.
  bool stopped_ = false;
};

}  // namespace sim
