// Limits how many of a node's replicas run one kind of job at once. The others wait in order of
// arrival. It is thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

namespace server {

class JobLimit {
 public:
  // One replica's position in the queue. Only that replica's thread uses it.
  class Ticket {
   public:
    explicit Ticket(JobLimit* limit) : limit_(limit) {}  // Null: there is no limit.
    ~Ticket() { Return(); }
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    // Joins the queue, and returns true if the job may run. Call it until it does, or call Return.
    bool Admit() {
      if (limit_ == nullptr) return true;
      const std::lock_guard lock(limit_->mutex_);
      std::vector<const Ticket*>& queue = limit_->queue_;
      if (!std::exchange(taken_, true)) queue.push_back(this);
      const auto admitted = static_cast<ptrdiff_t>(std::min(limit_->jobs_max_, queue.size()));
      return std::count(queue.begin(), queue.begin() + admitted, this) != 0;
    }
    // The job has ended, or is no longer wanted.
    void Return() {
      if (!std::exchange(taken_, false)) return;
      const std::lock_guard lock(limit_->mutex_);
      std::erase(limit_->queue_, this);
    }
    bool taken() const { return taken_; }

   private:
    JobLimit* const limit_;
    bool taken_ = false;
  };

  void set_jobs_max(size_t jobs) {
    const std::lock_guard lock(mutex_);
    jobs_max_ = jobs;
  }

 private:
  std::mutex mutex_;
  size_t jobs_max_ = 1;
  std::vector<const Ticket*> queue_;  // The running jobs come first.
};

}  // namespace server
