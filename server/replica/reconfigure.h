// Plans a group's membership change, one safe step at a time.
#pragma once

#include <optional>
#include <vector>

#include "raft/core/core.h"

namespace server {

struct Reconfiguration {
  enum class Step {
    kNone,       // The group is as wanted, or an earlier step is still in progress.
    kConfigure,  // Propose `target`.
    kTransfer,   // Hand over to the remaining voter `to`, because this replica will be removed.
  };
  Step step = Step::kNone;
  raft::Configuration target = {};
  raft::NodeId to = raft::kNobody;
};

// Returns the next step towards exactly these voters, or kNone if the core does not lead.
//
// A wanted replica that is missing is added as a learner. Once caught up it replaces an unwanted
// voter, provided that a majority of the resulting voters is alive and caught up. Otherwise the
// change could leave the group unable to commit.
Reconfiguration NextStep(const raft::Core& core, const std::vector<raft::NodeId>& wanted);

// Whether the committed configuration consists of exactly these voters.
bool IsSettled(const raft::Core& core, const std::vector<raft::NodeId>& wanted);

}  // namespace server
