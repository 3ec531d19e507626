// Opens and wipes this node's replicas on their shards. In a cluster, ReplicaKeeper decides when.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "server/cluster/placement/replica_keeper.h"
#include "server/node/node_storage.h"
#include "server/partition/host/partition_host.h"

namespace server {

class NodeReplicas {
 public:
  NodeReplicas(const Settings& settings, ShardGroup& shards, NodeStorage& storage,
               uint64_t random_seed)
      : settings_(settings), shards_(shards), storage_(storage), random_seed_(random_seed) {}

  // Opens the only partition and the control group of a server without a cluster.
  void OpenSingleServer();
  // Logs the cause if it returns false.
  bool MakeKeeper();
  void Stop() { keeper_.reset(); }
  void SetRegistry(const Registry& registry);
  void OnUnloadable(uint32_t partition, const std::string& reason);  // Needs the keeper.
  void OnConcluded(uint32_t partition, const raft::Position& last);
  // The partitions whose checkpoint holds their whole log. Set those of the last process before
  // MakeKeeper.
  const std::set<uint32_t>& concluded() const { return concluded_; }
  void set_concluded(std::set<uint32_t> partitions) { concluded_ = std::move(partitions); }
  ReplicaKeeper* keeper() const {
    return keeper_.get();
  }  // Null without a cluster, and after Stop.

 private:
  ReplicaKeeper::Events KeeperEvents();
  bool HasLog(uint32_t partition) const {
    return settings_.appendonly || partition == kControlGroup;
  }
  bool Save(const std::vector<ReplicaKeeper::Record>& records);
  void Open(uint32_t partition, raft::NodeId replica, const std::vector<raft::NodeId>& founders,
            bool recreated = false);
  void Wipe(uint32_t partition, std::function<void(bool ok)> done);
  PartitionHost::Options OptionsOf(storage::PartitionId id, raft::NodeId replica,
                                   std::vector<raft::NodeId> founders) const;

  const Settings& settings_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  const uint64_t random_seed_;
  uint32_t partitions_ = 1;
  std::map<uint32_t, raft::SnapshotInfo> warm_;  // The checkpoints that the start has kept.
  std::set<uint32_t> offers_;  // The partitions whose next replica gets that checkpoint.
  std::set<uint32_t> concluded_;
  std::unique_ptr<ReplicaKeeper> keeper_;
};

}  // namespace server
