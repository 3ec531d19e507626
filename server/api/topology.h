// This node's view of the cluster's members and leaders. Every shard holds an immutable snapshot.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "server/call/protocol_version.h"

namespace server {

// Reasons why a node should not lead, in rising severity. Nodes report them to their peers; see
// cluster/leaders/fitness.h.
enum class Unfit { kNo, kBusy, kSlow, kFull, kBehind, kStopping };
std::string_view WordOf(Unfit unfit);        // "no", "busy", "slow", "full", "behind", "stopping".
Unfit UnfitFromWord(std::string_view word);  // kNo for an unknown word.

struct ClusterNode {
  raft::NodeId id = raft::kNobody;
  std::string name;            // 40 hex digits, as CLUSTER NODES prints it.
  std::string host;            // An address that reaches it; empty while unknown.
  std::string hostname;        // cluster-announce-hostname, or empty.
  int port = 0;                // For clients; 0: only with TLS.
  int tls_port = 0;            // For clients with TLS; 0: none.
  int bus_port = 0;            // For peers.
  int sentinel_port = 0;       // 0: none.
  int redis_cluster_port = 0;  // Likewise.
  int replica_port = 0;        // Likewise.
  bool forwards = false;       // Its clients' commands.
  std::string zone;
  bool connected = false;
  bool suspected = false;  // This node has not heard from it for too long.
  Unfit unfit = Unfit::kNo;
  uint64_t memory_level = 0;      // See memory_level.h; 0 without maxmemory.
  int64_t heard_ms = 0;           // Unix time of its last message; 0: never.
  uint32_t protocol_version = 0;  // 0 until it has been heard from.
  bool operator==(const ClusterNode&) const = default;

  // Whether clients can be sent there. A member's address is unknown until it has been heard from.
  bool has_address() const { return (port != 0 || tls_port != 0) && !host.empty(); }
  // Returns the port that matches the client's use of TLS, or the other port if that one is off.
  int PortFor(bool encrypted) const {
    return (encrypted && tls_port != 0) || port == 0 ? tls_port : port;
  }
  // The same for a client of Redis Cluster.
  int SlotPortFor(bool encrypted) const {
    return redis_cluster_port != 0 ? redis_cluster_port : PortFor(encrypted);
  }
};

// In the view as one Redis, the leader of this partition is the master.
inline constexpr uint32_t kMasterPartition = 0;

struct PartitionPlacement {
  raft::NodeId leader = raft::kNobody;
  raft::Term term = 0;                       // The leader's term.
  std::vector<raft::NodeId> replicas;        // The preferred leader first.
  raft::NodeId last_leader = raft::kNobody;  // Stays set during an election.
};

struct Topology {
  bool cluster_enabled = false;
  bool formed = false;  // The cluster exists and its placement is known.
  raft::NodeId self = raft::kNobody;
  uint64_t epoch = 0;     // The highest term seen of any partition: rises with every election.
  uint64_t revision = 0;  // The registry's.
  uint32_t protocol_version = kProtocolVersion;  // Likewise.
  std::vector<ClusterNode> nodes;
  std::vector<PartitionPlacement> partitions;
  discovery::PartitionMap map;  // It has one group for each of `partitions`.
  PartitionPlacement control;   // The control group's.
  std::string cluster_id;
  std::vector<std::string> weighed_patterns;  // See PatternsToWeigh.
  bool wants_census = false;                  // Slots are to move; see SlotCensus.
  bool heals_with_misses = false;             // All connected members have heal-with-misses.

  const ClusterNode* Find(raft::NodeId id) const {
    for (const ClusterNode& node : nodes) {
      if (node.id == id) return &node;
    }
    return nullptr;
  }
};

// Returns the node's name for log messages. For an unknown node, returns only its first digits.
std::string NameOf(const Topology& topology, raft::NodeId node);

using TopologyPtr = std::shared_ptr<const Topology>;

// Returns the host to give to clients, according to cluster-preferred-endpoint-type. It is empty
// while the address is unknown; clients then keep their current host. It is "?" if a host name is
// preferred but not set, as in Redis Cluster.
std::string EndpointHost(const ClusterNode& node, bool prefer_hostname);

}  // namespace server
