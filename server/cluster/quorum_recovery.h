// What is left of a group that can have no leader any more, since a majority of its replicas is
// lost, and where it is best gone on from. Pure; for the controller.
#pragma once

#include <optional>

#include "server/cluster/controller.h"

namespace server {

struct Remains {
  // Whose replica reaches furthest. Where no node that had one is left, one that came in the place
  // of such a node.
  raft::NodeId home = raft::kNobody;
  raft::Position reaches;
};

// Nullopt while a majority may meet again, and until all who may have something have said what:
// nothing that was acknowledged and is on any of them may be dropped. For a group that nobody
// leads.
std::optional<Remains> FindRemains(const Registry& registry, const ControlFacts& facts,
                                   uint32_t partition);

}  // namespace server
