// The controller's rules for heal-with-misses: a partition that has lost its majority continues
// from a replica that has every acknowledged write, or else empty. See docs/internals/healing.md.
#pragma once

#include "server/api/healing_status.h"
#include "server/cluster/placement/round.h"

namespace server {

// If so, RestartPartitions replaces quorum loss recovery, which may bring old values back.
bool HealsWithMisses(const Round& round);
// The exception: all replicas have stopped warm, or at least three have all restarted. It lasts
// while that recovery tries one replica after another.
bool ContinuesFromFiles(const Round& round, uint32_t partition);

// Switches the leases on or off, fences the nodes whose lease has lapsed, and readmits them.
void FenceNodes(Round& round);

void RestartPartitions(Round& round);

}  // namespace server
