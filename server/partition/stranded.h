// What a replica says of a group that has had no leader for seconds: perhaps it will never have one
// again (server/cluster/quorum_recovery.h).
#pragma once

#include "raft/core/types.h"

namespace server {

// Where a replica's data ends is not known yet: while it loads, or, of a lost one, before a restart
// has looked at its disk. Further than any other, so that nobody goes on without it.
inline constexpr raft::Position kUnknownPosition = {.term = UINT64_MAX, .index = UINT64_MAX};

struct Stranded {
  raft::Position last;          // Where its log ends.
  raft::Configuration members;  // As it knows them.
  bool operator==(const Stranded&) const = default;
};

}  // namespace server
