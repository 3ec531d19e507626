#include "server/shard/interrupts.h"

#include <utility>

namespace server {

void Interrupts::Post(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    has_tasks_ = true;
  }
  posted_.notify_one();
  mailbox_.Post([this] { RunPending(); });
}

void Interrupts::RunWithin(std::chrono::milliseconds limit) {
  std::unique_lock lock(mutex_);
  posted_.wait_for(lock, limit, [this] { return !tasks_.empty(); });
  const std::vector<std::function<void()>> tasks = std::exchange(tasks_, {});
  has_tasks_ = false;
  lock.unlock();
  for (const std::function<void()>& task : tasks) task();
}

}  // namespace server
