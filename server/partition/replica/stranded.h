// A replica's report on a group that has had no leader for seconds and may have lost its quorum
// (server/cluster/healing/quorum_recovery.h).
#pragma once

#include "raft/core/types.h"

namespace server {

// The position of a replica that is loading, of one that is moving away and not stranded, or of a
// lost one whose disk no restart has inspected yet. Quorum loss recovery waits for such a replica.
inline constexpr raft::Position kUnknownPosition = {.term = UINT64_MAX, .index = UINT64_MAX};

struct Stranded {
  raft::Position last;          // The end of the replica's log.
  raft::Configuration members;  // The replica's latest configuration.
  bool operator==(const Stranded&) const = default;
};

}  // namespace server
