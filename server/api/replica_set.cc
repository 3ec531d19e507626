#include "server/api/replica_set.h"

#include <algorithm>

#include "discovery/static_seeds.h"
#include "server/api/session.h"
#include "server/platform/config/settings.h"

namespace server {
namespace {

ReplicaSet::Member MemberOf(const ClusterNode& node, const Settings& settings,
                            const ClientRoute& client) {
  const bool by_name =
      settings.cluster_preferred_endpoint_type == EndpointType::kHostname && !node.hostname.empty();
  const int port = node.PortFor(client.encrypted);
  // The two kinds of port have different passwords, so a client stays with its kind.
  return {.id = node.id,
          .name = node.name,
          .host = by_name ? node.hostname : node.host,
          .port = port,
          .sentinel_port = client.sentinel ? node.sentinel_port : port,
          .up = node.connected && !node.suspected};
}

}  // namespace

std::string ReplicaSet::Member::Address() const {
  return discovery::ToString({host, static_cast<uint16_t>(port)});
}

const ReplicaSet::Member* ReplicaSet::Find(raft::NodeId node) const {
  const auto found = std::ranges::find(members, node, &Member::id);
  return found == members.end() ? nullptr : &*found;
}

std::vector<ReplicaSet::Member> ReplicaSet::Replicas() const {
  std::vector<Member> replicas = members;
  std::erase_if(replicas, [this](const Member& member) { return member.id == master_id; });
  return replicas;
}

std::vector<ReplicaSet::Member> ReplicaSet::OtherSentinels() const {
  std::vector<Member> others = members;
  std::erase_if(others,
                [this](const Member& each) { return each.id == self || each.sentinel_port == 0; });
  return others;
}

size_t ReplicaSet::CountUp() const {
  return static_cast<size_t>(
      std::ranges::count_if(members, [](const Member& each) { return each.up && each.votes; }));
}

ClientRoute RouteOf(const Session& session) {
  return {session.origin.encrypted, session.origin.sentinel, session.origin.LocalHost(),
          session.origin.redis_cluster, session.origin.master_port};
}

ReplicaSet ReplicaSetOf(const Topology& topology, const Settings& settings,
                        const ClientRoute& client, const ReplicaOffsets& offsets) {
  ReplicaSet set;
  set.name = settings.sentinel_master_name;
  set.id = topology.cluster_id;
  set.down_after_ms = settings.election_timeout_ms;
  set.self = topology.self;
  if (!topology.formed) return set;

  const PartitionPlacement& placement = topology.partitions[kMasterPartition];
  set.master_id = placement.last_leader;
  set.epoch = placement.term;
  set.quorum = placement.replicas.size() / 2 + 1;
  for (const ClusterNode& node : topology.nodes) {
    const bool votes =
        node.id == set.master_id || std::ranges::count(placement.replicas, node.id) != 0;
    if (!votes && topology.partitions.size() == 1) continue;  // It holds no data.
    if (node.id != set.self && !node.has_address()) continue;
    ReplicaSet::Member member = MemberOf(node, settings, client);
    // A node that is not among its own seeds does not know its address.
    if (member.host.empty()) member.host = client.local_host;
    member.votes = votes;
    // A node that forwards all commands for that partition is never behind.
    const auto offset = offsets.find(votes ? node.id : set.master_id);
    if (offset != offsets.end()) member.offset = offset->second;
    if (node.id == placement.leader) set.master_is_up = member.up;
    set.members.push_back(std::move(member));
  }
  return set;
}

}  // namespace server
