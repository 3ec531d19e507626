// The memory that all replicas of a node may use for log entries (docs/internals/memory.md).
//
// A quarter of it is divided evenly, so that no replica can starve another. The rest is a pool that
// replicas borrow from. A more urgent use may borrow what a less urgent one holds; the other
// replica then finds its allowance reduced, and releases entries.
//
// It is thread-safe. A replica within its share writes to no shared memory.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace server {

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
  size_t replicas() const { return replicas_; }
  // Whether entries that cannot be released fill the pool. Clients must then slow down.
  bool exhausted() const { return borrowed_[0] > pool(); }

 private:
  size_t share() const { return bytes_ / 4 / replicas_; }
  size_t pool() const { return bytes_ - bytes_ / 4; }

  std::atomic<size_t> bytes_;
  std::atomic<size_t> replicas_ = 0;
  std::array<std::atomic<size_t>, 3> borrowed_{};  // By Use.
};

}  // namespace server
