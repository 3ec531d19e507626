// CLUSTER, with the reply formats of Redis Cluster 7.0. Every node is a master for the slots of the
// partitions that it currently leads.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/call/command.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// Rejects cluster commands on a server that does not present itself as a cluster.
bool RequireCluster(SessionCall& call);  // False after an error reply.

inline constexpr std::string_view kInvalidSlotError = "ERR Invalid or out of range slot";
std::optional<uint16_t> ParseSlot(std::string_view text);
void FlushSlot(Call& call);

void ClusterAdmit(SessionCall& call);
void ClusterCountFailureReports(SessionCall& call);
void ClusterCountKeysInSlot(SessionCall& call);
void ClusterDrain(SessionCall& call);
void ClusterFailover(SessionCall& call);
void ClusterFlushSlot(SessionCall& call);
void ClusterForget(SessionCall& call);
void ClusterGetKeysInSlot(SessionCall& call);
void ClusterHandOver(SessionCall& call);
void ClusterHealth(SessionCall& call);
void ClusterHelp(SessionCall& call);
void ClusterInfo(SessionCall& call);
void ClusterKeySlot(SessionCall& call);
void ClusterLinks(SessionCall& call);
void ClusterMaintenance(SessionCall& call);
void ClusterMyId(SessionCall& call);
void ClusterNodes(SessionCall& call);
void ClusterPlacementIsOurs(SessionCall& call);
void ClusterRebalance(SessionCall& call);
void ClusterReplicas(SessionCall& call);
void ClusterSaveConfig(SessionCall& call);
void ClusterScan(SessionCall& call);
void ClusterShards(SessionCall& call);
void ClusterSlotStats(SessionCall& call);
void ClusterSlots(SessionCall& call);
void ClusterUndrain(SessionCall& call);
void ClusterPartitions(SessionCall& call);
void ClusterIsolate(SessionCall& call);
void ClusterReplicationFactor(SessionCall& call);
void ClusterVerify(SessionCall& call);

// clang-format off
inline constexpr Command kClusterSubcommands[] = {
    {"cluster|addslots", -3, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: the cluster places slots itself"},
    {"cluster|addslotsrange", -4,
     kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "7.0.0", "Refused: the cluster places slots itself"},
    {"cluster|admit", 2,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterAdmit,
     "cluster", "", "Tells a node with cluster-join what it needs to join"},
    {"cluster|bumpepoch", 2, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: Raft terms replace epochs"},
    {"cluster|count-failure-reports", 3,
     kAdmin | kLoading | kStale, {}, nullptr, ClusterCountFailureReports,
     "cluster", "3.0.0", "Returns 0: each node detects failures on its own"},
    {"cluster|countkeysinslot", 3, kStale | kNeedsLoop, {}, nullptr, ClusterCountKeysInSlot,
     "cluster", "3.0.0", "Counts the keys of a slot on this node"},
    {"cluster|delslots", -3, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: the cluster places slots itself"},
    {"cluster|delslotsrange", -4,
     kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "7.0.0", "Refused: the cluster places slots itself"},
    {"cluster|drain", -3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterDrain,
     "cluster", "", "Moves all replicas off a node, and answers when none is left"},
    {"cluster|failover", -2, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterFailover,
     "cluster", "3.0.0", "Refused: send FAILOVER to the leader instead"},
    {"cluster|flushslot", -3,
     kWrite | kAdmin | kNoAsyncLoading | kNoMulti | kNeedsLoop | Verb::kAdminister,
     {}, nullptr, ClusterFlushSlot,
     "cluster", "9.0.0", "Deletes the keys of a slot in all databases"},
    {"cluster|flushslots", 2,
     kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: the cluster places slots itself"},
    {"cluster|forget", -3,
     kAdmin | kStale | kNoAsyncLoading | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterForget,
     "cluster", "3.0.0", "Drains and removes a node; with FORCE, gives up nodes that are gone"},
    {"cluster|getkeysinslot", 4, kStale | kNeedsLoop, {}, nullptr, ClusterGetKeysInSlot,
     "cluster", "3.0.0", "Lists keys of a slot on this node"},
    {"cluster|handover", -3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterHandOver,
     "cluster", "", "Makes a node hand over the partitions that it leads"},
    {"cluster|health", 2,
     kAdmin | kStale | kNeedsLoop | kAllowOneRedis, {}, nullptr, ClusterHealth,
     "cluster", "", "Shows each peer's suspicion level, circuit breaker and link"},
    {"cluster|help", 2, kLoading | kStale | kAllowOneRedis, {}, nullptr, ClusterHelp,
     "cluster", "5.0.0", "Lists the subcommands"},
    {"cluster|info", 2, kLoading | kStale, {}, nullptr, ClusterInfo,
     "cluster", "3.0.0", "Reports the cluster's state as this node sees it"},
    {"cluster|isolate", -3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterIsolate,
     "cluster", "", "Gives a slot a partition of its own, or ends that"},
    {"cluster|keyslot", 3, kLoading | kStale, {}, nullptr, ClusterKeySlot,
     "cluster", "3.0.0", "Computes the slot of a key"},
    {"cluster|links", 2, kLoading | kStale | kAllowOneRedis, {}, nullptr, ClusterLinks,
     "cluster", "7.0.0", "Describes the connections to peers"},
    {"cluster|maintenance", 3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterMaintenance,
     "cluster", "", "Suspends the rebuilding of missing replicas"},
    {"cluster|meet", -4, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: nodes find each other by discovery"},
    {"cluster|members", 2, kLoading | kStale | kAllowOneRedis, {}, nullptr, ClusterNodes,
     "cluster", "", "Answers like CLUSTER NODES, also in the view as one Redis"},
    {"cluster|myid", 2, kLoading | kStale | kAllowOneRedis, {}, nullptr, ClusterMyId,
     "cluster", "3.0.0", "Shows this node's id"},
    {"cluster|myshardid", 2, kLoading | kStale, {}, nullptr, ClusterMyId,
     "cluster", "7.2.0", "Shows this node's id: clients see every node as a shard"},
    {"cluster|nodes", 2, kLoading | kStale | Verb::kListNodes, {}, nullptr, ClusterNodes,
     "cluster", "3.0.0", "Lists the nodes with their addresses and the slots they lead"},
    {"cluster|partitions", 3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterPartitions,
     "cluster", "", "Sets the number of partitions, or lets the cluster choose it"},
    {"cluster|rebalance", 3,
     kAdmin | kStale | kNeedsLoop | kAllowOneRedis, {}, nullptr, ClusterRebalance,
     "cluster", "", "Shows how many replicas have yet to move"},
    {"cluster|replicas", 3, kAdmin | kLoading | kStale, {}, nullptr, ClusterReplicas,
     "cluster", "5.0.0", "Returns an empty list: clients see every node as a master"},
    {"cluster|replicate", 3, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: the cluster places replicas itself"},
    {"cluster|replication-factor", 3,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterReplicationFactor,
     "cluster", "", "Sets the number of replicas of each partition"},
    {"cluster|reset", -2, kAdmin | kNoScript | kStale, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: drain the node and empty its directory instead"},
    {"cluster|saveconfig", 2, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterSaveConfig,
     "cluster", "3.0.0", "Answers OK: the cluster's state is always on disk"},
    {"cluster|set-config-epoch", 3,
     kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: Raft terms replace epochs"},
    {"cluster|setslot", -4, kAdmin | kStale | kNoAsyncLoading, {}, nullptr, ClusterPlacementIsOurs,
     "cluster", "3.0.0", "Refused: the cluster places slots itself"},
    {"cluster|shards", 2, kLoading | kStale, {}, nullptr, ClusterShards,
     "cluster", "7.0.0", "Lists groups of slots with the nodes that serve them"},
    {"cluster|slaves", 3, kAdmin | kLoading | kStale, {}, nullptr, ClusterReplicas,
     "cluster", "3.0.0", "Returns an empty list: clients see every node as a master"},
    {"cluster|slot-stats", -4, kLoading | kStale | kNeedsLoop, {}, nullptr, ClusterSlotStats,
     "cluster", "8.2.0", "Counts the keys of the slots that this node leads"},
    {"cluster|slots", 2, kLoading | kStale, {}, nullptr, ClusterSlots,
     "cluster", "3.0.0", "Lists slot ranges with their leaders and followers"},
    {"cluster|status", 2, kLoading | kStale | kAllowOneRedis, {}, nullptr, ClusterInfo,
     "cluster", "", "Answers like CLUSTER INFO, also in the view as one Redis"},
    {"cluster|undrain", 3, kAdmin | kStale | kNeedsLoop | kAllowOneRedis | Verb::kAdminister,
     {}, nullptr, ClusterUndrain,
     "cluster", "", "Lets a drained node hold replicas again"},
    {"cluster|verify", -2,
     kAdmin | kStale | kNoMulti | kNeedsLoop | kAllowOneRedis, {}, nullptr, ClusterVerify,
     "cluster", "", "Compares the replicas of the partitions that this node leads"},
};
// clang-format on

// clang-format off
inline constexpr Command kClusterCommands[] = {
    {"cluster", -2, 0, {}, nullptr, nullptr,
     "cluster", "3.0.0", "Inspects and manages the cluster", kClusterSubcommands},
    {"clusterscan", -2, kRead | kNoMulti | kNeedsLoop, {}, nullptr, ClusterScan,
     "cluster", "9.1.0", "Lists the keys of the whole cluster a batch at a time"},
    {"slot.flush", 2, kWrite | kAllKeys | kInternal, {}, FlushSlot, nullptr,
     "cluster", "", "The part of CLUSTER FLUSHSLOT that runs on the slot's partition"},
};
// clang-format on

}  // namespace server::commands
