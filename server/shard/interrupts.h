// Tasks that a shard runs even in the middle of a script, because a script on another shard waits
// for them. A task must not change keys, sessions or replicas.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <vector>

#include "server/io/mailbox.h"

namespace server {

class Interrupts {
 public:
  explicit Interrupts(Mailbox& mailbox) : mailbox_(mailbox) {}

  // Any thread may call it. A shard without a script runs the task from its mailbox.
  void Post(std::function<void()> task);

  // For the shard's own thread.
  void RunPending() {
    if (has_tasks_.load(std::memory_order_relaxed)) [[unlikely]]
      RunWithin({});
  }
  // Waits up to `limit` for a task, and runs all that are there.
  void RunWithin(std::chrono::milliseconds limit);

 private:
  Mailbox& mailbox_;
  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<std::function<void()>> tasks_;
  std::atomic<bool> has_tasks_ = false;  // Spares scripts the mutex.
};

}  // namespace server
