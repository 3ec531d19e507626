// The nodes of a plan, and the checks that watch them from inside. A scenario drives it by hand:
//
//   sim::SimCluster cluster({.nodes = 3});
//   cluster.Start();
//   sim::Client(cluster).Insist({"SET", "key", "value"});
//   cluster.node(1).Kill();
//   ...
//   CHECK(cluster.violation() == "");
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cache_watch.h"
#include "tests/simulation/cluster/eviction_watch.h"
#include "tests/simulation/cluster/invariants.h"
#include "tests/simulation/cluster/liveness.h"
#include "tests/simulation/cluster/lock_watch.h"
#include "tests/simulation/cluster/node_machine.h"
#include "tests/simulation/cluster/slot_watch.h"

namespace sim {

class SimCluster final : public Stage, private NodeObserver {
 public:
  explicit SimCluster(Plan given);

  void Start();  // Starts all nodes.
  // Waits until all work has finished, nothing is left of it, and all replicas hold the same data.
  bool Settle();
  void Observe(NodeObserver& observer) { observers_.push_back(&observer); }
  // Replaces the disk as a fault: the node's replicas no longer count towards a sound majority.
  void ReplaceDisk(NodeMachine& node);
  void SpareHistories();  // Call it before all disks go back in time.

  // A seat above Plan::nodes is a server beside the cluster, which the nemesis and checks spare.
  NodeMachine& node(Seat seat);
  const Nodes& nodes() const { return nodes_; }
  const server::Registry* NewestRegistry() const;
  NodeMachine* LeaderOf(uint32_t partition) const;
  bool has_restarted_a_group() const { return !restarted_.empty(); }

  // Stage
  Machine& machine(Seat seat) override { return node(seat); }
  SettingTexts& settings(Seat seat) override { return node(seat).settings; }
  std::string WhatDiffers(bool under_load) const override;
  std::string AnyLock() const override { return locks_.AnyLock(); }
  uint32_t PartitionOf(const std::string& key) const override;
  void HandOverAll(Seat from) override;

 private:
  struct Leadership {
    GroupId group;
    raft::Term term = 0;
    raft::Configuration configuration;
  };

  // NodeObserver
  void OnRegistry(NodeMachine& node) override;
  void OnFlushed(NodeMachine& node, WatchedReplica& replica) override;
  void OnSlotsMoved(NodeMachine& node, const server::PartitionHost& source,
                    discovery::SlotEpoch epoch) override;

  void Report(const NodeMachine& node, const std::string& fault);
  void Every(Time interval, const std::function<void()>& check);
  void Audit(uint64_t node_bytes_max);
  void FindWholePartitions();
  bool HasSoundMajority(uint32_t partition);
  bool HasOneHistory(const WatchedReplica& replica) const;
  std::string WhatMoves() const;
  std::string WhatDiffersIn(uint32_t partition, const server::Registry& registry,
                            bool under_load) const;
  const NodeMachine* NodeWith(raft::NodeId replica) const;
  std::string NameOf(raft::NodeId replica) const;
  std::string StateOf(uint32_t partition) const;  // Describes the partition's replicas.

  Nodes nodes_;
  std::map<Seat, NodeMachine> bystanders_;
  Invariants invariants_{*this};
  Liveness liveness_{plan, network, nodes_};
  LockWatch locks_{*this, nodes_};
  SlotWatch slots_{*this, nodes_};
  EvictionWatch eviction_watch_{*this};
  CacheWatch cache_watch_{*this, nodes_};
  std::vector<NodeObserver*> observers_ = {this, &locks_, &eviction_watch_, &cache_watch_};
  std::set<GroupId> restarted_;      // Groups that have continued without a majority.
  std::set<raft::NodeId> informed_;  // Nodes that have had a registry.
  std::set<raft::NodeId> with_replaced_disks_;
  std::set<std::pair<uint32_t, raft::NodeId>> heirs_;  // Of the restarts that have been checked.
  // By partition: voters that never got their replica, because they learned of the cluster late.
  std::map<uint32_t, std::set<raft::NodeId>> absent_founders_;
  std::map<uint32_t, Leadership> last_led_;  // By partition, and only if disks are damaged.
};

}  // namespace sim
