// What the nodes say of their election timeouts, and what that means for leases.
//
// A leader's lease lasts 0.9 of its own election timeout, and rests on its followers' promise to
// elect nobody else for theirs. Where a follower's is shorter the lease ends too late: then reads
// are to be confirmed by a round of heartbeats, as with `read-consistency readindex`.
#pragma once

#include <cstdint>
#include <map>

#include "raft/core/types.h"

namespace server {

class ElectionTimeouts {
 public:
  explicit ElectionTimeouts(uint64_t own_ms) : own_ms_(own_ms) {}

  // To be called before anything else that the node says on the same connection counts: a process
  // keeps its timeout, and one that has been restarted with another comes on a new connection. 0:
  // it did not say. Returns true if this is news.
  bool Hear(raft::NodeId node, uint64_t timeout_ms);
  // It is a member of nothing any more.
  void Forget(raft::NodeId node) { heard_.erase(node); }

  uint64_t own_ms() const { return own_ms_; }
  // False while some node promises for less time than our leases count on.
  bool leases_hold() const;

 private:
  static constexpr size_t kNodesMax = 2000;

  const uint64_t own_ms_;
  std::map<raft::NodeId, uint64_t> heard_;
  uint64_t lowest_of_others_ms_ = UINT64_MAX;  // Of nodes beyond kNodesMax.
};

}  // namespace server
