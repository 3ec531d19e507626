// Quorum loss recovery: chooses the replica from which the controller restarts a group that has
// lost a majority of its replicas. The function is pure.
#pragma once

#include <optional>
#include <vector>

#include "server/cluster/placement/controller.h"

namespace server {

struct RecoverySource {
  // The node with the most complete replica. If all replicas' nodes were removed, the replacement
  // of one of them, or else any connected node.
  raft::NodeId node = raft::kNobody;
  raft::Position last;
  bool is_complete = false;  // No acknowledged write is missing.
};

// Whether all replicas of the group are warm; see LostReplica.
bool HasStoppedWarm(const Registry& registry, const ControlFacts& facts, uint32_t partition);

// Whether a warm replica that knows these voters still counts.
bool MayStayWarm(const Registry& registry, const GroupPlacement& placement,
                 const std::vector<raft::NodeId>& voters);
// Whether the last recovery has chosen a replica that cannot be loaded.
bool HasFailedRecovery(const Registry& registry, const ControlFacts& facts, uint32_t partition);

// Call this for a group without a leader. It returns nullopt while a quorum may still form. It also
// does so until every node that may hold data has reported, so that no surviving acknowledged write
// is dropped.
std::optional<RecoverySource> FindRecoverySource(const Registry& registry,
                                                 const ControlFacts& facts, uint32_t partition);

}  // namespace server
