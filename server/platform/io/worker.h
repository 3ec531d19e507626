// A thread for work that would stall a loop. Each log and the node's checkpoints have their own, so
// that a slow checkpoint never holds up a log sync, as it could in a shared pool.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

namespace server {

class Worker {
 public:
  // A `background` thread has a lower priority, so that it does not delay the event loops on a busy
  // machine.
  explicit Worker(const std::string& thread_name, bool background = false);
  ~Worker();
  pthread_t native_handle() { return thread_.native_handle(); }
  void Submit(std::function<void()> work);  // Any thread.
  // Finishes the queued work and ends the thread. Work that is submitted later is dropped.
  void Stop();

 private:
  void Work(bool background);

  std::mutex mutex_;
  std::condition_variable ready_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace server
