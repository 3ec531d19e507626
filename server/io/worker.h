// A thread for work that would stall a loop. Each log and the node's checkpoints have their own, so
// that a slow checkpoint never holds up a log sync, as it could in a shared pool.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include "server/io/mailbox.h"
#include "server/partition/executor.h"

namespace server {

class Worker {
 public:
  // A `background` thread gives way to others: it never costs the loops their turn on a busy
  // machine.
  explicit Worker(const std::string& thread_name, bool background = false);
  ~Worker();
  pthread_t native_handle() { return thread_.native_handle(); }
  void Submit(std::function<void()> work);  // Any thread.
  // Finishes what was submitted and ends the thread; what is submitted later is dropped.
  void Stop();

 private:
  void Work(bool background);

  std::mutex mutex_;
  std::condition_variable ready_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::thread thread_;
};

// A worker as one shard uses it: outcomes come back through the shard's mailbox.
class ShardExecutor final : public Executor {
 public:
  ShardExecutor(Worker& worker, Mailbox& home) : worker_(worker), home_(home) {}
  void Run(std::function<void()> work, std::function<void()> done) override;
  // Within `done`: how long its work took.
  uint64_t last_job_ns() const { return last_job_ns_; }

 private:
  Worker& worker_;
  Mailbox& home_;
  uint64_t last_job_ns_ = 0;
};

}  // namespace server
