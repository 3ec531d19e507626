// Decides which of a replica's log entries stay in memory, and charges them to the node's budget
// (docs/internals/memory.md).
#pragma once

#include <cstdint>
#include <optional>

#include "raft/replica.h"
#include "server/replica/log_budget.h"

namespace server {

class LogWindow {
 public:
  // `logged` means that released entries can be read back from disk. See LogBudget::Account for
  // `budget`.
  LogWindow(LogBudget* budget, bool logged) : account_(budget), logged_(logged) {}

  // Releases the entries that nobody needs, then the oldest ones that exceed the allowance. Entries
  // above `held` will be needed after a snapshot. Call it after each flush.
  void Trim(raft::Replica& replica, std::optional<raft::Index> held, uint64_t monotonic_ms);
  // Whether the last Trim had to leave more than the replica's allowance.
  bool overdrawn() const { return overdrawn_; }
  size_t share() const { return account_.share(); }

 private:
  // Entries above these indexes have that use.
  struct Needs {
    raft::Index follower = raft::kIndexMax;
    raft::Index reserve = raft::kIndexMax;
  };

  Needs NeedsOfFollowers(const raft::Core& core) const;
  void ReleaseOld(raft::Replica& replica, uint64_t monotonic_ms);

  LogBudget::Account account_;
  const bool logged_;
  bool overdrawn_ = false;
  uint64_t sampled_ms_ = 0;
  raft::Index sampled_ = 0;  // The commit index at that time.
};

}  // namespace server
