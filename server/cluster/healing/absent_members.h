// What follows when members are not connected: whether all others agree that they are gone, which
// groups wait for them, and what is lost without them. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/cluster/placement/controller.h"

namespace server {

// Returns the member that edits the registry while the control group has no leader: the connected
// one with the smallest id. Returns kNobody unless all connected members have this revision and
// miss exactly the same members, so that they all name the same deputy.
raft::NodeId DeputyOf(const Registry& registry, const ControlFacts& facts);

// Returns the reason why the groups cannot move the node's replicas away now, with the remedies.
std::optional<std::string> WhyReplicasCannotMove(const Registry& registry,
                                                 const ControlFacts& facts, raft::NodeId node);

// Returns the reason why the member cannot be given up, or nullopt if no member has reached it for
// kGoneAfterMs.
std::optional<std::string> WhyNotGone(const Registry& registry, const ControlFacts& facts,
                                      std::string_view name);

// Returns the reason why the cluster could not continue without these members, or nullopt.
std::optional<std::string> WhyNotGiveUp(const Registry& registry, const ControlFacts& facts,
                                        const std::vector<std::string>& names);

// Tells an operator, in one line, what continuing without these members loses.
std::string DescribeLoss(const Registry& registry, const ControlFacts& facts,
                         const std::vector<std::string>& names);

}  // namespace server
