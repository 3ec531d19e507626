#include "server/replica/log_window.h"

#include <algorithm>

namespace server {

void LogWindow::Trim(raft::Replica& replica, std::optional<raft::Index> held,
                     uint64_t monotonic_ms) {
  using Use = LogBudget::Use;
  const raft::Core& core = replica.core();
  const raft::Log& log = core.log();
  Needs needs = NeedsOfFollowers(core);
  needs.follower = std::min(needs.follower, held.value_or(raft::kIndexMax));
  if (logged_ || core.role() == raft::Role::kLeader) {
    replica.TrimWindow(std::min(needs.follower, needs.reserve));
  } else if (!replica.rebuilding()) {  // A rebuild applies the entries in memory again.
    ReleaseOld(replica, monotonic_ms);
  }
  overdrawn_ = false;
  if (log.window_bytes() == 0) return account_.Set(Use::kUnfinished, 0);

  replica.TrimWindow(needs.follower, account_.Allowance(Use::kReserve));
  replica.TrimWindow(raft::kIndexMax, account_.Allowance(Use::kFollower));
  Use use = log.window_start() < needs.follower ? Use::kReserve : Use::kFollower;
  if (log.window_start() >= std::min({replica.executed(), core.commit(), log.stored()})) {
    use = Use::kUnfinished;
    overdrawn_ = log.window_bytes() > account_.Allowance(use);
  }
  account_.Set(use, log.window_bytes());
}

LogWindow::Needs LogWindow::NeedsOfFollowers(const raft::Core& core) const {
  Needs needs;
  if (core.role() != raft::Role::kLeader) return needs;
  for (const raft::Progress& follower : core.followers()) {
    // A follower that is behind the window is served from disk or by a snapshot.
    if (follower.next <= core.log().window_start()) continue;
    if (core.IsActive(follower.id)) {
      needs.follower = std::min(needs.follower, follower.match);
    } else if (!logged_) {
      needs.reserve = std::min(needs.reserve, follower.match);
    }
  }
  return needs;
}

// A follower without a log may become leader, and must then send a snapshot to each member that
// lacks a released entry. Members are rarely more than a moment or a few entries behind.
void LogWindow::ReleaseOld(raft::Replica& replica, uint64_t monotonic_ms) {
  constexpr uint64_t kKeptMs = 2000;
  constexpr size_t kTailBytes = 64 << 10;
  if (monotonic_ms - sampled_ms_ < kKeptMs) return;
  replica.TrimWindow(sampled_, kTailBytes);
  sampled_ms_ = monotonic_ms;
  sampled_ = replica.core().commit();
}

}  // namespace server
