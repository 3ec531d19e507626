// Decides when the replicas of a dead node are rebuilt on the others, and counts the partitions
// that need it. The functions are pure.
#pragma once

#include "server/api/healing_status.h"
#include "server/cluster/placement/round.h"

namespace server {

// Takes the nodes that are overdue off the ring, so that their replicas move, and puts those that
// have returned back on it.
void MarkDeadNodes(Round& round);

// Whether all replicas that the registry places vote, and none is missing or lost.
bool AreReplicasFilled(const Registry& registry, const ControlFacts& facts);

HealingStatus HealingStatusOf(const Registry& registry, const ControlFacts& facts);

}  // namespace server
