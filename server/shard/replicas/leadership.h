// Moves the leadership of a shard's partitions to other nodes.
#pragma once

#include <cstdint>

#include "server/api/topology.h"
#include "server/partition/host/host_table.h"
#include "server/platform/config/settings.h"

namespace server {

// Returns false if this node does not lead the partition, or if `to` has to catch up or to warm
// its values first.
bool TransferLeadership(HostTable& hosts, uint32_t partition, raft::NodeId to);

// Hands over to a follower that has caught up. With `prefer_fit`, it waits for the fittest one.
// Returns true as long as the host leads and a node that keeps running could take over.
bool HandOver(HostTable& hosts, PartitionHost& host, const Topology& topology, bool prefer_fit);
bool HandOverAll(HostTable& hosts, const Topology& topology, bool prefer_fit);

// The largest group whose minority may continue while the other nodes stop in order. A store
// promises that each acknowledged write is on the disks of a majority.
size_t ShrinkingVotersMax(const Topology& topology, const Settings& settings);
// For a stopping node that has handed over: whether a group on running nodes still needs its vote,
// or a command still waits here for the next leader.
bool IsNeededByPeers(HostTable& hosts, const Topology& topology, const Settings& settings);

// The node seems to be dead, so the partitions that it leads need an election soon.
void SuspectLeader(HostTable& hosts, raft::NodeId node);

}  // namespace server
