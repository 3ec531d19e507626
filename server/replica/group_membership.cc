#include "server/replica/group_membership.h"

#include <utility>

#include "server/replica/reconfigure.h"

namespace server {
namespace {

// Each step takes round trips and syncs, so more frequent checks would find no progress.
constexpr uint64_t kReconfigureEveryMs = 20;
constexpr uint64_t kTransferEveryMs = 2000;

}  // namespace

GroupMembership::GroupMembership(HostStatus& status, Partition& partition,
                                 const HostOptions& options)
    : status_(status),
      partition_(partition),
      initial_(options.initial),
      recreating_(options.recreated) {}

bool GroupMembership::alone() const {
  const raft::Configuration& members =
      partition_.started() ? partition_.core().configuration() : initial_;
  return members.voters.size() == 1 && !members.joint() && members.learners.empty();
}

bool GroupMembership::IsOnlyVoter() const {
  const raft::Configuration& members = partition_.core().configuration();
  return !members.joint() && members.voters.size() == 1 &&
         members.IsVoter(partition_.options().raft.id);
}

void GroupMembership::SetWanted(std::vector<raft::NodeId> voters, uint64_t revision) {
  wanted_ = std::move(voters);
  wanted_revision_ = revision;
  reconfigure_at_ms_ = 0;
  status_.set_quiet(false);
}

// A result from an earlier term is void, because a leader with an older registry may have changed
// the group since.
uint64_t GroupMembership::settled_revision() const {
  if (!partition_.started() || !partition_.IsLeader()) return 0;
  return partition_.term() == settled_term_ ? settled_revision_ : 0;
}

void GroupMembership::Reconfigure(uint64_t monotonic_ms) {
  // A re-created replica adds no members before its checkpoint is on disk. A restart would make it
  // the sole voter again, in conflict with those members.
  if (recreating_ || wanted_.empty() || monotonic_ms < reconfigure_at_ms_) return;
  reconfigure_at_ms_ = monotonic_ms + kReconfigureEveryMs;
  const raft::Core& core = partition_.core();
  if (!core.OwnTermCommitted()) return;
  if (IsSettled(core, wanted_)) {
    if (settled_revision() == wanted_revision_) return;
    settled_revision_ = wanted_revision_;
    settled_term_ = core.term();
    return status_.owner().OnSettled(status_.host());
  }
  const Reconfiguration next = NextStep(core, wanted_);
  switch (next.step) {
    case Reconfiguration::Step::kNone:
      return;
    case Reconfiguration::Step::kTransfer:
      status_.Report("hands over before it is removed to=" + std::to_string(next.to));
      // A handover blocks writes, so do not retry a failed one at once.
      reconfigure_at_ms_ = monotonic_ms + kTransferEveryMs;
      partition_.Seal();
      return partition_.replica().TransferLeadership(next.to);
    case Reconfiguration::Step::kConfigure:
      if (!partition_.ProposeConfiguration(next.target)) return;
      status_.Report("changes its members voters=" + std::to_string(next.target.voters.size()) +
                     " learners=" + std::to_string(next.target.learners.size()) +
                     " revision=" + std::to_string(wanted_revision_));
      return;
  }
}

bool GroupMembership::idle() const {
  if (recreating_) return false;
  return !partition_.IsLeader() || wanted_.empty() || settled_revision() == wanted_revision_;
}

void GroupMembership::OnCheckpointDone() {
  if (std::exchange(recreating_, false)) status_.owner().OnRecreated(status_.host());
}

}  // namespace server
