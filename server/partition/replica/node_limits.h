// The limits that all replicas of a node share, so that the node's memory does not grow with its
// partitions or threads (docs/internals/memory.md). Any thread may use them.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

namespace server {

// How long a node of a cache may serve after it has asked for a lease
// (cluster/healing/node_lease.h).
inline constexpr uint64_t kNodeLeaseMs = 2000;

// The memory that all replicas of a node may use for log entries (docs/internals/memory.md).
//
// A quarter of it is divided evenly, so that no replica can starve another. The rest is common,
// and replicas borrow from it. A more urgent use may borrow what a less urgent one holds; the other
// replica then finds its allowance reduced, and releases entries.
//
// It is thread-safe. A replica within its share writes to no shared memory.
class LogBudget {
 public:
  // Why entries are in memory. The most urgent comes first.
  enum class Use : uint8_t {
    kUnfinished,  // They are not committed, stored and applied yet, so they cannot be released.
    kFollower,    // A follower that answers is waiting for them.
    kReserve,     // A follower may ask for them later.
  };

  // One replica's part of the budget. Only that replica's thread uses it.
  class Account {
   public:
    explicit Account(LogBudget* budget);  // Null: there is no limit.
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    // The bytes that the replica may hold whatever the others do.
    size_t share() const { return budget_ == nullptr ? SIZE_MAX : budget_->share(); }
    bool is_tight() const { return budget_ != nullptr && budget_->is_tight_; }
    // The bytes that the replica may hold now, for `use` and more urgent uses together.
    size_t Allowance(Use use) const;
    // Records what the replica holds. `use` is that of its oldest entry.
    void Set(Use use, size_t bytes);

   private:
    LogBudget* const budget_;
    Use use_ = Use::kUnfinished;
    size_t borrowed_ = 0;
  };

  explicit LogBudget(size_t bytes) : bytes_(bytes) {}

  void set_bytes(size_t bytes) { bytes_ = bytes; }
  size_t bytes() const { return bytes_; }
  // The process is nearly full, so further entries would take their memory from the pool.
  void set_tight(bool is_tight) { is_tight_ = is_tight; }
  // Work waits for memory, so no entry stays for a follower that does not answer.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }
  size_t replicas() const { return replicas_; }
  // Whether entries that cannot be released fill the common part. Clients must then slow down.
  bool exhausted() const { return borrowed_[0] > common(); }

 private:
  size_t share() const { return bytes_ / 4 / replicas_; }
  size_t common() const { return bytes_ - bytes_ / 4; }

  std::atomic<size_t> bytes_;
  std::atomic<bool> is_tight_ = false;
  std::atomic<bool> is_awaited_ = false;
  std::atomic<size_t> replicas_ = 0;
  std::array<std::atomic<size_t>, 3> borrowed_{};  // By Use.
};

// Limits how many of a node's replicas run one kind of job at once. The others wait in order of
// arrival. It is thread-safe.
class JobLimit {
 public:
  // One replica's position in the queue. Only that replica's thread uses it.
  class Permit {
   public:
    explicit Permit(JobLimit* limit) : limit_(limit) {}  // Null: there is no limit.
    ~Permit() { Return(); }
    Permit(const Permit&) = delete;
    Permit& operator=(const Permit&) = delete;

    // Joins the queue, and returns true if the job may run. Call it until it does, or call Return.
    bool Admit() {
      if (limit_ == nullptr) return true;
      const std::lock_guard lock(limit_->mutex_);
      std::vector<const Permit*>& queue = limit_->queue_;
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
  std::vector<const Permit*> queue_;  // The running jobs come first.
};

struct NodeLimits {
  LogBudget log{0};
  JobLimit checkpoints;                       // Those that the growth of the log starts.
  JobLimit snapshots;                         // Those that this node sends to restore a replica.
  std::atomic<size_t> preserved_bytes = 0;    // By the captures of all running checkpoints.
  std::atomic<int> checkpoints_behind = 0;    // See CheckpointSaver::is_behind.
  std::atomic<uint64_t> extra_log_bytes = 0;  // See ExtraLogBytes.
  std::atomic<uint64_t> log_bytes_max = UINT64_MAX;  // See LogBytesMax.
  // With maxmemory-process, a replica frees its keyspace before it loads the replacement.
  std::atomic<bool> has_process_limit = false;

  // Whether pipelines must wait for their replies.
  bool slows_clients() const { return log.exhausted() || checkpoints_behind != 0; }

  // Call it before the first replica starts, and whenever one is added.
  void Resize(size_t log_bytes) {
    constexpr size_t kLogBytesPerSnapshot = 8 << 20;
    log.set_bytes(log_bytes);
    // Each checkpoint has buffers, and copies the values that change while it runs.
    checkpoints.set_jobs_max(std::clamp<size_t>(log.replicas() / 8, 2, 16));
    snapshots.set_jobs_max(std::max<size_t>(log_bytes / kLogBytesPerSnapshot, 2));
  }
};

// A byte rate limit shared by all threads. It is a token bucket with a capacity of 100 ms, stored
// as one number (the virtual scheduling algorithm, ITU-T I.371).
class Bandwidth {
 public:
  // 0: no limit.
  void set_bytes_per_second(uint64_t rate) { rate_.store(rate, std::memory_order_relaxed); }

  // Consumes `bytes` if the limit allows it. A request larger than the bucket passes when the
  // bucket is full, and delays later ones. `now_ms` is monotonic. Thread-safe.
  bool Take(uint64_t bytes, uint64_t now_ms) {
    const uint64_t rate = rate_.load(std::memory_order_relaxed);
    if (rate == 0) return true;
    const uint64_t now_us = now_ms * 1000;
    const auto cost_us =
        static_cast<uint64_t>(static_cast<double>(bytes) * 1e6 / static_cast<double>(rate));
    uint64_t spent_until_us = spent_until_us_.load(std::memory_order_relaxed);
    do {
      if (spent_until_us > now_us + kBucketUs - std::min(cost_us, kBucketUs)) return false;
    } while (!spent_until_us_.compare_exchange_weak(
        spent_until_us, std::max(spent_until_us, now_us) + cost_us, std::memory_order_relaxed));
    return true;
  }

 private:
  static constexpr uint64_t kBucketUs = 100'000;

  std::atomic<uint64_t> rate_ = 0;
  std::atomic<uint64_t> spent_until_us_ = 0;  // The time at which the bucket is full again.
};

}  // namespace server
