// Who is in the cluster and who leads what, as this node knows it: an immutable snapshot that every
// shard holds.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"

namespace server {

// Why a node had better not lead, the worst last. As nodes tell each other; see cluster/fitness.h.
enum class Unfit { kNo, kBusy, kSlow, kFull, kBehind, kStopping };
std::string_view WordOf(Unfit unfit);        // "no", "busy", "slow", "full", "behind", "stopping".
Unfit UnfitFromWord(std::string_view word);  // kNo for one that is not known.

struct ClusterNode {
  raft::NodeId id = raft::kNobody;
  std::string name;       // 40 hex digits, as CLUSTER NODES prints it.
  std::string host;       // An address that reaches it; empty while unknown.
  std::string hostname;   // cluster-announce-hostname, or empty.
  int port = 0;           // For clients; 0: only with TLS.
  int tls_port = 0;       // For clients with TLS; 0: none.
  int bus_port = 0;       // For peers.
  int sentinel_port = 0;  // 0: none.
  std::string zone;
  uint32_t call_format = 1;  // See kCallFormat.
  bool connected = false;
  bool suspected = false;  // It has been silent for too long, as far as this node hears.
  Unfit unfit = Unfit::kNo;
  uint64_t memory_level = 0;  // How large a partition may be there; 0: there is no maxmemory.
  int64_t heard_ms = 0;       // Unix time of its last message; 0: never.
  bool operator==(const ClusterNode&) const = default;

  // Whether clients can be sent there. Of a member that was not heard yet it is not known.
  bool has_address() const { return (port != 0 || tls_port != 0) && !host.empty(); }
  // Where clients are sent that came with or without TLS: to the same, if there is such a port.
  int PortFor(bool encrypted) const {
    return (encrypted && tls_port != 0) || port == 0 ? tls_port : port;
  }
};

struct PartitionPlacement {
  raft::NodeId leader = raft::kNobody;
  raft::Term term = 0;                       // In which it leads.
  std::vector<raft::NodeId> replicas;        // The preferred leader first.
  raft::NodeId last_leader = raft::kNobody;  // Stays set during an election.
};

struct Topology {
  bool cluster_enabled = false;
  bool formed = false;  // The cluster exists: places are known.
  raft::NodeId self = raft::kNobody;
  uint64_t epoch = 0;  // The highest term seen of any partition: rises with every election.
  std::vector<ClusterNode> nodes;
  std::vector<PartitionPlacement> partitions;
  PartitionPlacement control;  // The control group's.
  std::string cluster_id;

  const ClusterNode* Find(raft::NodeId id) const {
    for (const ClusterNode& node : nodes) {
      if (node.id == id) return &node;
    }
    return nullptr;
  }
};

// For the log: the node's name, or of one that is not known here the digits with which it begins.
std::string NameOf(const Topology& topology, raft::NodeId node);

using TopologyPtr = std::shared_ptr<const Topology>;

// The host to name to clients, as cluster-preferred-endpoint-type asks for it. Empty while no
// address is known: clients then take the host that they asked. "?" where a host name is asked for
// and there is none, as Redis Cluster says it.
std::string EndpointHost(const ClusterNode& node, bool prefer_hostname);

}  // namespace server
