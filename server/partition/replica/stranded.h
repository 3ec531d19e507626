// A replica's report on a group that has had no leader for seconds and may have lost its quorum
// (server/cluster/healing/quorum_recovery.h).
#pragma once

#include "raft/core/types.h"

namespace server {

// The position of a replica that is loading, or of a lost one whose disk no restart has inspected
// yet. It is above all others, so that quorum loss recovery waits for this replica.
inline constexpr raft::Position kUnknownPosition = {.term = UINT64_MAX, .index = UINT64_MAX};

struct Stranded {
  raft::Position last;          // The end of the replica's log.
  raft::Configuration members;  // The replica's latest configuration.
  bool operator==(const Stranded&) const = default;
};

}  // namespace server
