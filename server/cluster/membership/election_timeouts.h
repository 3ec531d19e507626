// Tracks the peers' election timeouts to decide whether leases are safe.
//
// A lease lasts 0.9 of the leader's election timeout. It relies on each follower not voting for
// another node during the follower's own timeout. If that is shorter, the lease ends too late.
// Reads must then be confirmed by a round of heartbeats, as with `read-consistency readindex`.
#pragma once

#include <cstdint>
#include <map>

#include "raft/core/types.h"

namespace server {

class ElectionTimeouts {
 public:
  explicit ElectionTimeouts(uint64_t own_ms) : own_ms_(own_ms) {}

  // Call this before handling any other message of the connection. A timeout changes only with a
  // restart, and so only on a new connection. 0 means unknown. Returns whether the value is new.
  bool Hear(raft::NodeId node, uint64_t timeout_ms);
  // Call this when the node is no longer a member of any group.
  void Forget(raft::NodeId node) { heard_.erase(node); }

  uint64_t own_ms() const { return own_ms_; }
  // False while any peer's timeout is shorter than this node's.
  bool leases_hold() const;

 private:
  static constexpr size_t kNodesMax = 2000;

  const uint64_t own_ms_;
  std::map<raft::NodeId, uint64_t> heard_;
  uint64_t lowest_of_others_ms_ = UINT64_MAX;  // Covers the nodes beyond kNodesMax.
};

}  // namespace server
