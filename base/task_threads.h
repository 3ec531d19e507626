// A few threads for the many short tasks of one long job. Use it from one thread.
//
// std::async would start a thread for each task. The kernel leaves such a thread on its creator's
// core, and the allocator's caches begin empty each time.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace base {

class TaskThreads {
 public:
  // The first tasks start the threads. Without any, Run calls its task itself.
  explicit TaskThreads(size_t threads_max) : threads_max_(threads_max) {}
  // Waits for the running tasks, and drops those that have not begun.
  ~TaskThreads() {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    changed_.notify_all();
    for (std::thread& thread : threads_) thread.join();
  }
  TaskThreads(const TaskThreads&) = delete;
  TaskThreads& operator=(const TaskThreads&) = delete;

  // Tasks begin in the order of these calls.
  template <typename Task>
  std::future<std::invoke_result_t<Task>> Run(Task task) {
    std::packaged_task<std::invoke_result_t<Task>()> packaged(std::move(task));
    auto result = packaged.get_future();
    if (threads_.size() < threads_max_) StartThread();
    if (threads_.empty()) {
      packaged();
      return result;
    }
    {
      const std::lock_guard lock(mutex_);
      queue_.emplace_back(std::move(packaged));
    }
    changed_.notify_one();
    return result;
  }

 private:
  void StartThread() {
    try {
      threads_.emplace_back([this] {
        while (auto task = AwaitTask()) task();
      });
    } catch (const std::system_error&) {
      threads_max_ = threads_.size();
    }
  }

  std::move_only_function<void()> AwaitTask() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_stopping_ || !queue_.empty(); });
    if (is_stopping_) return nullptr;
    auto task = std::move(queue_.front());
    queue_.pop_front();
    return task;
  }

  size_t threads_max_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // Guards the members below.
  std::condition_variable changed_;
  std::deque<std::move_only_function<void()>> queue_;
  bool is_stopping_ = false;
};

}  // namespace base
