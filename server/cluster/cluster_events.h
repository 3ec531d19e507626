// The callbacks through which Cluster and its parts query the node and act on it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/topology.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/registry.h"
#include "server/cluster/peer_frame.h"

namespace server {

// `to` and `node` are node ids. The target of a transfer is a replica id.
struct ClusterEvents {
  std::function<void(raft::NodeId to, PeerFrame kind, std::string_view payload)> send;
  std::function<bool(const Registry&)> save;     // Writes to disk. Returns false on failure.
  std::function<void(const Registry&)> adopted;  // The registry is on disk and takes effect.
  std::function<void(TopologyPtr)> publish;
  std::function<void(const Announcement&)> announce;
  std::function<bool(raft::NodeId node)> connected;
  // Optional. PeerWatch::Suspects. Clients are not redirected to a suspected node.
  std::function<bool(raft::NodeId node)> suspected;
  // Optional, true by default. Whether every discovered address has been tried. Only then can a
  // node conclude that no cluster exists.
  std::function<bool()> may_found = nullptr;
  std::function<void(uint32_t partition, raft::NodeId replica)> transfer;
  std::function<uint64_t()> definitions = nullptr;  // Optional. Definitions::revision.
  // Optional. No partition here may serve from this monotonic time on; see NodeLease.
  std::function<void(uint64_t until_ms)> lease = nullptr;
  std::function<bool()> busy = nullptr;      // Optional. BusyMarks::busy.
  std::function<NodeRoom()> room = nullptr;  // Optional.

  // These forward to ReplicaKeeper.
  std::function<std::vector<LostReplica>()> lost;
  std::function<std::vector<StrandedReplica>()> stranded = nullptr;  // Optional.
  std::function<LogEnds()> log_ends = nullptr;                       // Optional.
  std::function<size_t()> replicas;  // Optional. ReplicaKeeper::replica_count.
  std::function<void(uint32_t partition, uint64_t revision)> settled;

  // Whether this node serves as the control group's leader.
  std::function<bool()> control_leader;
  // Optional. The highest index that the local control replica has both committed and applied, or 0
  // if unknown. The registry is not read again while this index stays the same.
  std::function<raft::Index()> control_index = nullptr;
  // ReadRegistry and EditRegistry of control_access.h. On a node without a control replica, `done`
  // reports a failure or is never called.
  std::function<void(std::function<void(std::optional<std::string>)> done)> read_registry;
  std::function<void(uint64_t expected, std::string text, std::function<void(bool ok)> done)>
      edit_registry;
};

}  // namespace server
