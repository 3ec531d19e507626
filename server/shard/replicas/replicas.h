// Opens, configures, flushes and closes the replicas of a shard.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/cluster/peer/peers.h"
#include "server/partition/host/host_table.h"
#include "server/shard/replicas/shard_log.h"

namespace server {

class Replicas {
 public:
  struct Files {
    storage::CheckpointStore* store = nullptr;
    bool logged = true;  // False with `appendonly no`.
  };
  // Connects a replica to the other services of its shard.
  class Owner : public PartitionHost::Owner {
   public:
    virtual void OnOpened(PartitionHost& host) = 0;  // Before it loads.
    virtual void OnFlushed(PartitionHost& host) = 0;
    virtual void OnClosing(PartitionHost& host) = 0;  // Just before it is destroyed.
    // `waiting` has not run, and needs another replica.
    virtual void OnClosed(uint32_t partition, std::vector<Deferred> waiting) = 0;
  };

  Replicas(ShardLoop& loop, HostTable& hosts, ShardLog& log, Peers& peers, Owner& owner,
           ReplicaEvents& node)
      : loop_(loop), hosts_(hosts), log_(log), peers_(peers), owner_(owner), node_(node) {}

  // These seven take effect in order at the end of the iteration, when no partition is in use.
  void Open(const PartitionHost::Options& options, const Files& files);
  void Close(uint32_t partition);
  void Wipe(ShardLog::Wipe wipe);  // Closes it first.
  void Conclude(uint32_t partition);
  void SetWanted(uint32_t partition, const std::vector<raft::NodeId>& voters, uint64_t revision);
  void Inherit(uint32_t partition, raft::Term term);
  void SetNodeLease(uint64_t end_ms);  // See ClusterEvents::lease.

  // Reports the replica as lost, and closes it after a short attempt to hand over its leadership.
  void Retire(PartitionHost& host, const std::string& reason);
  void OnLogFailed();
  void OnLogSafe(uint64_t sequence);

  // Applies the settings, and the state of leases, log and checkpoints.
  void ApplySettings();
  void ApplySettings(PartitionHost& host);
  // Seals, replicates and logs the changes of this iteration, and releases committed replies.
  void Flush();
  void Tick();
  // No replica needs a tick before the next heartbeat interval.
  bool idle() const { return ticks_.all_quiet() && retiring_.empty(); }

 private:
  struct Retiring {
    uint32_t partition;
    uint64_t deadline_ms;
  };

  void Add(const PartitionHost::Options& options, const Files& files, bool at_start);
  void Remove(uint32_t partition);
  void FlushHost(PartitionHost& host);
  void ApplyNodeLease(PartitionHost& host);
  void FollowTopology();
  void InvalidateTrackedKeys();
  bool FinishRetiring(const Retiring& retiring);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardLog& log_;
  Peers& peers_;
  Owner& owner_;
  ReplicaEvents& node_;
  HostTicks ticks_;
  TopologyPtr topology_;  // The one that departures_ is from.
  Departures departures_;
  uint64_t lease_end_ms_ = UINT64_MAX;
  bool had_lease_ = false;  // At the last tick.
  bool deaf_ = false;
  uint64_t deafness_seen_ = 0;  // See BusyMarks::IsDeaf.
  std::vector<PartitionHost*> awaiting_log_;
  std::vector<Retiring> retiring_;
};

}  // namespace server
