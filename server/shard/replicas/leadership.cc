#include "server/shard/replicas/leadership.h"

#include <algorithm>
#include <tuple>

#include "server/api/healing_status.h"

namespace server {
namespace {

bool HasCaughtUp(const raft::Core& core, const raft::Progress& follower) {
  constexpr raft::Index kEntriesBehindMax = 64;  // A few iterations of a busy partition.
  return core.IsWithin(follower, kEntriesBehindMax);
}

// Null if all other voters are stopping too, or lack memory.
const raft::Progress* BestSuccessor(PartitionHost& host, const Topology& topology,
                                    bool prefer_fit) {
  const raft::Core& core = host.core();
  const auto unfit = [&](const raft::Progress& follower) {
    const ClusterNode* node = topology.Find(NodeOf(follower.id));
    return node == nullptr ? Unfit::kNo : node->unfit;
  };
  const auto rank = [&](const raft::Progress& follower) {
    const bool behind = !HasCaughtUp(core, follower);
    return std::tuple(!prefer_fit && behind, unfit(follower), behind,
                      !host.tier().handover().IsAsked(follower.id), UINT64_MAX - follower.match);
  };
  const raft::Progress* best = nullptr;
  for (const raft::Progress& follower : core.followers()) {
    if (!core.configuration().IsVoter(follower.id) || unfit(follower) == Unfit::kStopping) continue;
    if (host.shortage().IsFollowerShort(follower.id)) continue;
    if (best == nullptr || rank(follower) < rank(*best)) best = &follower;
  }
  return best;
}

}  // namespace

bool TransferLeadership(HostTable& hosts, uint32_t partition, raft::NodeId to) {
  PartitionHost* host = hosts.Find(partition);
  if (host == nullptr || !host->partition().serving()) return false;
  const raft::Core& core = host->core();
  if (core.transferring()) return false;
  // The entry that ends a joint configuration could overtake the successor's campaign, and cost it
  // this replica's vote.
  if (core.configuration().joint()) return false;
  host->partition().Seal();
  // Writes wait during a transfer, so it must not include a long catch-up.
  for (const raft::Progress& follower : core.followers()) {
    if (NodeOf(follower.id) != NodeOf(to) || !HasCaughtUp(core, follower)) continue;
    if (host->shortage().IsFollowerShort(follower.id)) continue;
    if (!host->tier().handover().IsWarm(follower.id)) continue;
    BeginTransfer(host->partition(), follower.id);
    hosts.Activate(*host);
    return true;
  }
  return false;
}

bool HandOver(HostTable& hosts, PartitionHost& host, const Topology& topology, bool prefer_fit) {
  if (!host.partition().started() || !host.state().IsLeader()) return false;
  const raft::Progress* best = BestSuccessor(host, topology, prefer_fit);
  if (best != nullptr) TransferLeadership(hosts, host.id(), best->id);
  return best != nullptr;
}

bool HandOverAll(HostTable& hosts, const Topology& topology, bool prefer_fit) {
  bool pending = false;
  for (const auto& host : hosts.all())
    pending = HandOver(hosts, *host, topology, prefer_fit) || pending;
  return pending;
}

size_t ShrinkingVotersMax(const Topology& topology, const Settings& settings) {
  if (topology.heals_with_misses) return SIZE_MAX;
  return settings.appendonly ? 0 : 2;
}

bool IsNeededByPeers(HostTable& hosts, const Topology& topology, const Settings& settings) {
  const auto keeps_running = [&topology](raft::NodeId replica) {
    const ClusterNode* node = topology.Find(NodeOf(replica));
    return node != nullptr && node->id != topology.self && node->connected && !node->suspected &&
           node->unfit != Unfit::kStopping;
  };
  const auto loses_majority = [&](const std::vector<raft::NodeId>& voters) {
    return 2 * std::ranges::count_if(voters, keeps_running) <= std::ssize(voters);
  };
  return std::ranges::any_of(hosts.all(), [&](const auto& host) {
    const Partition& partition = host->partition();
    if (!partition.started() || !HasSlots(*host)) return false;
    const raft::Configuration& members = host->core().configuration();
    // The controller is about to end the node leases, which the other nodes could not renew.
    if (members.voters.size() + members.learners.size() > kFewReplicasMax &&
        host->state().needs_node_lease() && loses_majority(topology.control.replicas) &&
        std::ranges::any_of(members.voters, keeps_running))
      return true;
    if (!members.IsVoter(ReplicaIdOf(*host)) || std::ranges::none_of(members.voters, keeps_running))
      return false;
    if (partition.leader() == raft::kNobody || !partition.idle() || host->deferred().has_waiting())
      return true;
    return members.voters.size() <= ShrinkingVotersMax(topology, settings) &&
           loses_majority(members.voters);
  });
}

void SuspectLeader(HostTable& hosts, raft::NodeId node) {
  for (const auto& host : hosts.all()) {
    Partition& partition = host->partition();
    if (!partition.started()) continue;
    partition.Seal();
    const raft::NodeId leader = partition.leader();
    if (NodeOf(leader) != node) continue;
    host->replica().Suspect(leader);
    hosts.Activate(*host);
  }
}

}  // namespace server
