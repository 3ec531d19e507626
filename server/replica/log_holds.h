// Tracks the followers for which a leader retains its log. A hold lasts from the start of a
// snapshot until the follower has caught up. Otherwise, under constant writes, each snapshot would
// be too old by the time it arrived.
//
// It does no I/O and reads no clock.
#pragma once

#include <optional>
#include <vector>

#include "raft/core/core.h"

namespace server {

class LogHolds {
 public:
  // It must cover loading a snapshot, which is a follower's longest time without visible progress.
  static constexpr uint64_t kIdleTimeoutMs = 60000;

  // The follower is being sent a snapshot that includes at least `index`.
  void Begin(raft::NodeId follower, raft::Index index, uint64_t now_ms);
  // Drops the holds of followers that have caught up, were removed or make no progress. `sending`
  // is the follower that is being sent a snapshot, or kNobody.
  void Update(const raft::Core& core, raft::NodeId sending, uint64_t now_ms);
  // Drops the holds that need entries up to `index`, which are gone. Returns false if there is
  // none.
  bool DropBelow(raft::Index index) {
    return std::erase_if(holds_, [index](const Hold& hold) { return hold.index < index; }) != 0;
  }
  void Clear() { holds_.clear(); }

  bool empty() const { return holds_.empty(); }
  // Returns the index above which entries must be kept, or nullopt if there is no hold.
  std::optional<raft::Index> lowest() const;

 private:
  struct Hold {
    raft::NodeId follower;
    raft::Index index;
    uint64_t progress_ms;
    // The commit index at the last Update. A follower that reaches it lags by less than one
    // interval.
    raft::Index goal = raft::kIndexMax;
  };
  std::vector<Hold> holds_;
};

}  // namespace server
