// A thread for work that would stall a loop. Each log and the node's checkpoints have their own, so
// that a slow checkpoint never holds up a log sync, as it could in a shared pool.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace server {

class Worker {
 public:
  // A `background` thread has a lower priority, so that it does not delay the event loops on a busy
  // machine.
  explicit Worker(const std::string& thread_name, bool background = false);
  // For work that may run in any order. A thread starts when all others are busy.
  struct OnDemand {
    size_t threads_max;
    bool background = false;
  };
  Worker(std::string thread_name, OnDemand on_demand);
  ~Worker();
  pthread_t native_handle() { return threads_.front().native_handle(); }  // Not with OnDemand.
  void Submit(std::function<void()> work);                                // Any thread.
  // Finishes the queued work and ends the thread. Work that is submitted later is dropped.
  void Stop();

 private:
  void StartThread();
  void Work();

  const std::string name_;
  const bool background_;
  const size_t threads_max_ = 1;
  std::mutex mutex_;
  std::condition_variable ready_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  size_t waiting_threads_ = 0;
  std::vector<std::thread> threads_;
};

}  // namespace server
