#include "server/replica/reconfigure.h"

#include <algorithm>

#include "server/replica/replica_id.h"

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

bool SameSet(Ids a, Ids b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

bool IsOfOneOf(const Ids& replicas, raft::NodeId replica) {
  return std::any_of(replicas.begin(), replicas.end(),
                     [&](raft::NodeId id) { return NodeOf(id) == NodeOf(replica); });
}

// Returns the wanted replicas that can vote now, plus a current voter for each that cannot. The
// number of voters thus does not drop while a replica catches up.
Ids NextVoters(const raft::Core& core, const Ids& wanted) {
  const Ids& voters = core.configuration().voters;
  Ids next;
  size_t missing = 0;
  for (const raft::NodeId id : wanted) {
    if (Has(voters, id) || core.IsCaughtUp(id, kBehindMax)) {
      next.push_back(id);
    } else {
      ++missing;
    }
  }
  Ids unwanted = Without(voters, wanted);
  std::stable_sort(unwanted.begin(), unwanted.end(), [&](raft::NodeId a, raft::NodeId b) {
    // Prefer live voters, then voters whose node has no new replica in the result.
    const auto rank = [&](raft::NodeId id) {
      return std::pair(!core.IsActive(id), IsOfOneOf(next, id));
    };
    return rank(a) < rank(b);
  });
  unwanted.resize(std::min(unwanted.size(), missing));
  next.insert(next.end(), unwanted.begin(), unwanted.end());
  return next;
}

bool IsStrong(const raft::Core& core, const Ids& voters) {
  const auto able = std::count_if(voters.begin(), voters.end(),
                                  [&](raft::NodeId id) { return core.IsCaughtUp(id, kBehindMax); });
  return static_cast<size_t>(able) > voters.size() / 2;
}

}  // namespace

Reconfiguration NextStep(const raft::Core& core, const std::vector<raft::NodeId>& wanted) {
  using Step = Reconfiguration::Step;
  if (wanted.empty() || !core.OwnTermCommitted() || core.transferring()) return {};
  if (core.ConfigurationChanging()) return {};

  const raft::Configuration& now = core.configuration();
  const Ids missing = Without(wanted, now.voters);
  if (!SameSet(missing, now.learners)) {
    return {.step = Step::kConfigure, .target = {now.voters, {}, missing}};
  }
  const Ids next = NextVoters(core, wanted);
  if (SameSet(next, now.voters) || next.empty() || !IsStrong(core, next)) return {};

  if (!Has(next, core.id())) {
    // The leader could remove itself, but the group would then be leaderless for an election
    // timeout.
    for (const raft::NodeId id : next) {
      if (now.IsVoter(id) && core.IsCaughtUp(id, kBehindMax)) {
        return {.step = Step::kTransfer, .to = id};
      }
    }
  }
  return {.step = Step::kConfigure, .target = {next, {}, Without(wanted, next)}};
}

bool IsSettled(const raft::Core& core, const std::vector<raft::NodeId>& wanted) {
  return core.OwnTermCommitted() && !core.ConfigurationChanging() &&
         core.configuration().learners.empty() && SameSet(core.configuration().voters, wanted);
}

}  // namespace server
