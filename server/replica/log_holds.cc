#include "server/replica/log_holds.h"

#include <algorithm>

namespace server {

void LogHolds::Begin(raft::NodeId follower, raft::Index index, uint64_t now_ms) {
  const auto held = std::find_if(holds_.begin(), holds_.end(),
                                 [&](const Hold& hold) { return hold.follower == follower; });
  if (held == holds_.end()) return holds_.push_back({follower, index, now_ms});
  // Keep the old index: the follower may still be loading the previous snapshot and continue from
  // it.
  held->progress_ms = now_ms;
}

void LogHolds::Update(const raft::Core& core, raft::NodeId sending, uint64_t now_ms) {
  if (core.role() != raft::Role::kLeader) return Clear();
  std::erase_if(holds_, [&](Hold& hold) {
    const auto& followers = core.followers();
    const auto follower =
        std::find_if(followers.begin(), followers.end(),
                     [&](const raft::Progress& one) { return one.id == hold.follower; });
    if (follower == followers.end() || follower->match >= hold.goal) return true;
    if (follower->match > hold.index || sending == hold.follower) hold.progress_ms = now_ms;
    hold.index = std::max(hold.index, follower->match);
    hold.goal = core.commit();
    return now_ms - hold.progress_ms > kIdleTimeoutMs;
  });
}

std::optional<raft::Index> LogHolds::lowest() const {
  std::optional<raft::Index> lowest;
  for (const Hold& hold : holds_) lowest = std::min(lowest.value_or(hold.index), hold.index);
  return lowest;
}

}  // namespace server
