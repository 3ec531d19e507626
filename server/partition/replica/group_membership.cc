#include "server/partition/replica/group_membership.h"

#include <algorithm>
#include <utility>

#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

// A learner within this many entries of the log's end does not delay commits once it votes.
constexpr raft::Index kBehindMax = 256;

using Ids = std::vector<raft::NodeId>;

bool Has(const Ids& ids, raft::NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

Ids Without(const Ids& ids, const Ids& others) {
  Ids rest;
  std::copy_if(ids.begin(), ids.end(), std::back_inserter(rest),
               [&](raft::NodeId id) { return !Has(others, id); });
  return rest;
}

bool IsOfOneOf(const Ids& replicas, raft::NodeId replica) {
  return std::any_of(replicas.begin(), replicas.end(),
                     [&](raft::NodeId id) { return NodeOf(id) == NodeOf(replica); });
}

bool IsAble(const raft::Core& core, const Ids& absent, raft::NodeId id) {
  return core.IsCaughtUp(id, kBehindMax) && !Has(absent, id);
}

// Returns the wanted replicas that can vote now, plus enough current voters that their number does
// not drop while a replica catches up.
Ids NextVoters(const raft::Core& core, const Ids& wanted, const Ids& absent) {
  const Ids& voters = core.configuration().voters;
  Ids next;
  for (const raft::NodeId id : wanted) {
    if (Has(voters, id) || IsAble(core, absent, id)) next.push_back(id);
  }
  Ids unwanted = Without(voters, wanted);
  std::stable_sort(unwanted.begin(), unwanted.end(), [&](raft::NodeId a, raft::NodeId b) {
    // No node may have two votes, or its failure would take both. Then prefer live voters.
    const auto rank = [&](raft::NodeId id) {
      return std::pair(IsOfOneOf(next, id), !core.IsActive(id));
    };
    return rank(a) < rank(b);
  });
  const size_t count = std::min(voters.size(), wanted.size());
  unwanted.resize(count - std::min(count, next.size()));
  next.insert(next.end(), unwanted.begin(), unwanted.end());
  return next;
}

bool IsStrong(const raft::Core& core, const Ids& voters, const Ids& absent) {
  const auto able = std::count_if(voters.begin(), voters.end(),
                                  [&](raft::NodeId id) { return IsAble(core, absent, id); });
  return static_cast<size_t>(able) > voters.size() / 2;
}

// If the voters that keep running are no majority, the others become learners before they stop.
// NextStep makes them voters again when they have returned.
std::optional<Reconfiguration> DemoteStopping(const raft::Core& core,
                                              const Departures& departures) {
  const raft::Configuration& now = core.configuration();
  const auto stops = [&](raft::NodeId id) { return IsOfOneOf(departures.stopping, id); };
  if (now.voters.size() > departures.shrinking_voters_max || core.ConfigurationChanging() ||
      stops(core.id()) || std::ranges::none_of(now.voters, stops))
    return std::nullopt;
  raft::Configuration target{{}, {}, now.learners};
  for (const raft::NodeId id : now.voters) {
    const bool is_away = stops(id) || (id != core.id() && IsOfOneOf(departures.disconnected, id));
    (is_away ? target.learners : target.voters).push_back(id);
  }
  if (target.voters.empty() || 2 * target.voters.size() > now.voters.size()) return std::nullopt;
  return Reconfiguration{.step = Reconfiguration::Step::kConfigure, .target = std::move(target)};
}

// Each step takes round trips and syncs, so more frequent checks would find no progress.
constexpr uint64_t kReconfigureEveryMs = 20;
constexpr uint64_t kTransferEveryMs = 2000;
// A new node usually opens its port within a second. A node may also stay behind for minutes, and
// each partition then waits anew, with one voter too many.
constexpr uint64_t kAwaitSuccessorMs = 5000;

}  // namespace

Reconfiguration NextStep(const raft::Core& core, const std::vector<raft::NodeId>& wanted,
                         const std::vector<raft::NodeId>& absent, const Departures& departures) {
  using Step = Reconfiguration::Step;
  if (wanted.empty() || !core.OwnTermCommitted() || core.transferring()) return {};
  if (core.ConfigurationChanging()) return {};

  const raft::Configuration& now = core.configuration();
  const Ids missing = Without(wanted, now.voters);
  if (!std::ranges::is_permutation(missing, now.learners)) {
    return {.step = Step::kConfigure, .target = {now.voters, {}, missing}};
  }
  Ids next = NextVoters(core, wanted, absent);
  if (std::ranges::is_permutation(next, now.voters) || next.empty() ||
      !IsStrong(core, next, absent))
    return {};

  if (!Has(next, core.id())) {
    // The leader could remove itself, but the group would then be leaderless for an election
    // timeout.
    const auto can_lead = [&](raft::NodeId id) {
      return now.IsVoter(id) && IsAble(core, absent, id);
    };
    auto successor = std::ranges::find_if(
        next, [&](raft::NodeId id) { return can_lead(id) && !IsOfOneOf(departures.behind, id); });
    if (successor == next.end()) successor = std::ranges::find_if(next, can_lead);
    if (successor != next.end()) return {.step = Step::kTransfer, .to = *successor};
    // No successor votes yet, so the leader stays for one more configuration.
    next.push_back(core.id());
  }
  return {.step = Step::kConfigure, .target = {next, {}, Without(wanted, next)}};
}

bool IsSettled(const raft::Core& core, const std::vector<raft::NodeId>& wanted) {
  return core.OwnTermCommitted() && !core.ConfigurationChanging() &&
         core.configuration().learners.empty() &&
         std::ranges::is_permutation(core.configuration().voters, wanted);
}

GroupMembership::GroupMembership(HostStatus& status, Partition& partition,
                                 const HostOptions& options)
    : status_(status),
      partition_(partition),
      initial_(options.initial),
      recreating_(options.recreated) {}

bool GroupMembership::alone() const {
  const raft::Configuration& members = state_.started() ? state_.core().configuration() : initial_;
  return members.voters.size() == 1 && !members.joint() && members.learners.empty() &&
         members.IsVoter(state_.options().raft.id);
}

bool GroupMembership::IsOnlyVoter() const {
  const raft::Configuration& members = state_.core().configuration();
  return !members.joint() && members.voters.size() == 1 &&
         members.IsVoter(state_.options().raft.id);
}

void GroupMembership::SetWanted(std::vector<raft::NodeId> voters, uint64_t revision) {
  if (voters != wanted_) successor_wait_ = {};
  wanted_ = std::move(voters);
  wanted_revision_ = revision;
  reconfigure_at_ms_ = 0;
  status_.set_quiet(false);
}

void GroupMembership::SetDepartures(const Departures& departures) {
  if (departures == departures_) return;
  if (state_.started()) FindAbsent();  // Notes the last replies of the nodes that have returned.
  departures_ = departures;
  status_.set_quiet(false);
}

// A node may return without its replica, while the core still counts that replica as active. So a
// replica stays absent until it has answered again.
std::vector<raft::NodeId> GroupMembership::FindAbsent() {
  const auto before = std::exchange(absent_heard_ms_, {});
  Ids absent;
  for (const raft::Progress& follower : state_.core().followers()) {
    const auto known = before.find(follower.id);
    const bool is_silent = known != before.end() && known->second == follower.heard_ms;
    if (is_silent || IsOfOneOf(departures_.stopping, follower.id) ||
        IsOfOneOf(departures_.disconnected, follower.id)) {
      absent_heard_ms_[follower.id] = follower.heard_ms;
      absent.push_back(follower.id);
    }
  }
  return absent;
}

// Clients are sent to the leader, and would be refused by a node that is still starting.
bool GroupMembership::AwaitsSuccessor(raft::NodeId successor, uint64_t monotonic_ms) {
  if (!IsOfOneOf(departures_.behind, successor)) return false;
  if (successor_wait_.term != state_.term())
    successor_wait_ = {.term = state_.term(), .until_ms = monotonic_ms + kAwaitSuccessorMs};
  return monotonic_ms < successor_wait_.until_ms;
}

void GroupMembership::Inherit(raft::Term term) {
  heir_term_ = term;
  status_.set_quiet(false);
}

// A result from an earlier term is void, because a leader with an older registry may have changed
// the group since.
uint64_t GroupMembership::settled_revision() const {
  if (!state_.started() || !state_.IsLeader()) return 0;
  return state_.term() == settled_term_ ? settled_revision_ : 0;
}

void GroupMembership::Reconfigure(uint64_t monotonic_ms,
                                  base::FunctionRef<bool(raft::NodeId)> is_warm) {
  if (inheriting()) {
    partition_.Seal();
    if (!state_.replica().LeadAlone(std::max(heir_term_, state_.term() + 1))) return;
    partition_.entry().FollowLog();
    return status_.Report("continues alone term=" + std::to_string(state_.term()));
  }
  // A re-created replica adds no members before its checkpoint is on disk. A restart would make it
  // the sole voter again, in conflict with those members.
  if (recreating_ || wanted_.empty() || monotonic_ms < reconfigure_at_ms_) return;
  reconfigure_at_ms_ = monotonic_ms + kReconfigureEveryMs;
  const raft::Core& core = state_.core();
  if (!core.OwnTermCommitted()) return;
  if (IsSettled(core, wanted_) && settled_revision() != wanted_revision_) {
    settled_revision_ = wanted_revision_;
    settled_term_ = core.term();
    return status_.owner().OnSettled(status_.host());
  }
  const Reconfiguration next = DemoteStopping(core, departures_)
                                   .value_or(NextStep(core, wanted_, FindAbsent(), departures_));
  switch (next.step) {
    case Reconfiguration::Step::kNone:
      return;
    case Reconfiguration::Step::kTransfer:
      if (AwaitsSuccessor(next.to, monotonic_ms) || !is_warm(next.to)) return;
      status_.Report("hands over before it is removed to=" + std::to_string(next.to));
      // A handover blocks writes, so do not retry a failed one at once.
      reconfigure_at_ms_ = monotonic_ms + kTransferEveryMs;
      return BeginTransfer(partition_, next.to);
    case Reconfiguration::Step::kConfigure:
      if (!partition_.ProposeConfiguration(next.target)) return;
      status_.Report("changes its members voters=" + std::to_string(next.target.voters.size()) +
                     " learners=" + std::to_string(next.target.learners.size()) +
                     " revision=" + std::to_string(wanted_revision_));
      return;
  }
}

bool GroupMembership::idle() const {
  if (recreating_ || inheriting()) return false;
  if (!state_.IsLeader() || wanted_.empty()) return true;
  const raft::Core& core = state_.core();
  return settled_revision() == wanted_revision_ && core.configuration().learners.empty() &&
         !DemoteStopping(core, departures_);
}

void GroupMembership::OnCheckpointDone() {
  if (std::exchange(recreating_, false)) status_.owner().OnRecreated(status_.host());
}

}  // namespace server
