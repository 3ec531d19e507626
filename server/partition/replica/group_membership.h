// Moves a partition's Raft group towards the voters that the registry wants.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/function_ref.h"
#include "raft/core/core.h"
#include "server/partition/execution/partition.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"

namespace server {

// One safe step of a membership change.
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

// What a node knows about the others, and about itself.
struct Departures {
  std::vector<raft::NodeId> stopping;  // Node ids, as are the next two.
  std::vector<raft::NodeId> disconnected;
  std::vector<raft::NodeId> behind;  // Unfit::kBehind, which includes a closed client port.
  size_t shrinking_voters_max = 0;  // A group of up to so many may take the votes of stopping ones.
  bool operator==(const Departures&) const = default;
};

// Returns the next step towards exactly these voters, or kNone if the core does not lead.
//
// A wanted replica that is missing is added as a learner. Once caught up it replaces an unwanted
// voter, provided that a majority of the resulting voters is alive and caught up. Otherwise the
// change could leave the group unable to commit. The replicas in `absent` count as dead, though
// they may have answered a moment ago. A node that is behind is the last choice as a successor.
Reconfiguration NextStep(const raft::Core& core, const std::vector<raft::NodeId>& wanted,
                         const std::vector<raft::NodeId>& absent, const Departures& departures);

// Whether the committed configuration consists of exactly these voters.
bool IsSettled(const raft::Core& core, const std::vector<raft::NodeId>& wanted);

class GroupMembership {
 public:
  GroupMembership(HostStatus& status, Partition& partition, const HostOptions& options);

  // Whether this replica is the group's only member, with no learner.
  bool alone() const;
  bool IsOnlyVoter() const;  // Requires a started partition.

  // Sets the replica ids that should vote as of registry revision `revision`. While this replica
  // leads, it reconfigures the group step by step.
  void SetWanted(std::vector<raft::NodeId> voters, uint64_t revision);
  void SetDepartures(const Departures& departures);
  // This replica is the heir of a GroupRestart: it is to lead alone in `term`, unless it has.
  void Inherit(raft::Term term);
  // Returns the last wanted revision whose voters were exactly the committed configuration. Returns
  // 0 unless this replica leads and has found one in its current term.
  uint64_t settled_revision() const;
  // A handover waits until `is_warm` is true for the successor, and up to 5 s while it is behind.
  void Reconfigure(uint64_t monotonic_ms, base::FunctionRef<bool(raft::NodeId)> is_warm);
  bool idle() const;

  // True from a start with HostOptions::recreated until the next checkpoint is on disk.
  bool recreating() const { return recreating_; }
  void OnCheckpointDone();

 private:
  struct SuccessorWait {
    raft::Term term = 0;  // The term in which it began; 0 if there is none.
    uint64_t until_ms = 0;
  };

  bool inheriting() const { return state_.started() && state_.core().last().term < heir_term_; }
  std::vector<raft::NodeId> FindAbsent();
  bool AwaitsSuccessor(raft::NodeId successor, uint64_t monotonic_ms);

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  const raft::Configuration initial_;
  bool recreating_;
  std::vector<raft::NodeId> wanted_;  // Empty: keep the current members.
  uint64_t wanted_revision_ = 0;
  uint64_t settled_revision_ = 0;
  raft::Term settled_term_ = 0;
  raft::Term heir_term_ = 0;
  uint64_t reconfigure_at_ms_ = 0;
  SuccessorWait successor_wait_;
  Departures departures_;
  std::map<raft::NodeId, uint64_t> absent_heard_ms_;  // By replica: its last Progress::heard_ms.
};

}  // namespace server
