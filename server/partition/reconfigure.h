// From the members that a group has to those that it should have, one safe step at a time.
#pragma once

#include <optional>
#include <vector>

#include "raft/core/core.h"

namespace server {

struct Reconfiguration {
  enum class Step {
    kNone,       // Nothing to do now: all is as wanted, or what has begun is not finished.
    kConfigure,  // Propose `target`.
    kTransfer,   // Hand leadership to `to`, who stays: this replica is to be removed.
  };
  Step step = Step::kNone;
  raft::Configuration target = {};
  raft::NodeId to = raft::kNobody;
};

// The next step of this core towards exactly these voters. kNone where it does not lead.
//
// A wanted replica that is missing is added as a learner. Once caught up it replaces an unwanted
// voter, provided that a majority of the resulting voters is alive and caught up. Otherwise the
// change could leave the group unable to commit.
Reconfiguration NextStep(const raft::Core& core, const std::vector<raft::NodeId>& wanted);

// Whether the committed configuration is these voters, and nobody else is a member.
bool IsSettled(const raft::Core& core, const std::vector<raft::NodeId>& wanted);

}  // namespace server
