// A cluster in the view as one Redis: a master with replicas. The master is the leader of
// kMasterPartition, but every node accepts every command.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/api/topology.h"

namespace server {

struct Settings;

class Session;

// The last index of each node in the master's partition. Clients see it as the replication offset.
using ReplicaOffsets = std::map<raft::NodeId, raft::Index>;

struct ReplicaSet {
  struct Member {
    raft::NodeId id = raft::kNobody;
    std::string name;
    std::string host;
    int port = 0;
    int sentinel_port = 0;  // Where the client can send SENTINEL; 0: nowhere.
    bool up = false;
    bool votes = false;  // It has a replica of the master's partition.
    raft::Index offset = 0;

    std::string Address() const;  // "host:port", or "[host]:port".
  };

  std::string name;             // sentinel-master-name
  std::string id;               // The cluster's.
  std::vector<Member> members;  // The nodes whose address is known.
  raft::NodeId self = raft::kNobody;
  raft::NodeId master_id = raft::kNobody;  // The last known leader.
  bool master_is_up = false;               // It still leads, as far as this node knows.
  raft::Term epoch = 0;
  size_t quorum = 1;
  int64_t down_after_ms = 0;

  const Member* Find(raft::NodeId node) const;
  const Member* master() const { return Find(master_id); }
  bool is_master() const { return master_is_up && master_id == self; }
  // False if no leader is known, or if the last one was this node, which has stepped down.
  bool can_name_master() const {
    return master() != nullptr && (master_is_up || master_id != self);
  }
  bool has_quorum() const { return CountUp() >= quorum; }
  std::vector<Member> Replicas() const;        // All but the master.
  std::vector<Member> OtherSentinels() const;  // All but this node.
  size_t CountUp() const;                      // Of those that vote.
};

// How a client has connected, which decides the addresses that it is given.
struct ClientRoute {
  bool encrypted = false;
  bool sentinel = false;
  std::string local_host = {};
  bool redis_cluster = false;
  bool master_port = false;
};
ClientRoute RouteOf(const Session& session);

ReplicaSet ReplicaSetOf(const Topology& topology, const Settings& settings,
                        const ClientRoute& client, const ReplicaOffsets& offsets = {});

}  // namespace server
