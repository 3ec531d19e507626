// What shards report to their node. Any shard's thread may call these, unless a comment says
// otherwise.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/api/services.h"
#include "server/cluster/memory/memory_shares.h"
#include "server/cluster/peer/peer_events.h"
#include "server/cluster/placement/measures.h"
#include "server/partition/replica/stranded.h"

namespace server {

class Shard;

class ReplicaEvents {
 public:
  virtual ~ReplicaEvents() = default;
  virtual void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) = 0;
  // The replica may have forgotten a promise. `last` is the end of what is left on disk, or
  // kUnknownPosition. So is `log_end`, unless the replica has acknowledged nothing beyond it.
  virtual void OnLost(uint32_t partition, const std::string& reason, raft::Position last,
                      raft::Position log_end) = 0;
  // The replica is lost before it has started, so its files are as they were.
  virtual void OnUnloadable(uint32_t partition, const std::string& reason) = 0;
  // PartitionHost::Owner describes the next four.
  virtual void OnSettled(uint32_t partition, raft::Term term, uint64_t revision) = 0;
  virtual void OnRecreated(uint32_t partition) = 0;
  virtual void OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) = 0;
  virtual void OnConcluded(uint32_t partition, const raft::Position& last) = 0;
  virtual void OnSlotsMoved(discovery::SlotEpoch epoch) = 0;  // See HostOwner.
  virtual void OnMeasured(uint32_t shard, const NodeMeasures& measures) = 0;
};

class ShardOwner {
 public:
  virtual ~ShardOwner() = default;
  // Called while `shard` is being constructed, so it may only store the reference.
  virtual NodeServices ServicesFor(Shard& shard) = 0;
  virtual bool formed() const = 0;  // The node is a member of a cluster.
  // Records for the next start that a log has failed, or was re-created.
  virtual void MarkLog(uint32_t log, bool failed) = 0;
  // Ends the process, because it can promise nothing any more.
  virtual void OnFatal(const std::string& what) = 0;

  // Only the home shard calls these.
  virtual void OnTick(uint64_t monotonic_ms) = 0;
  virtual void OnMemory(const MemoryShares& shares) = 0;  // For the announcements.
  // True if a tick every 100 ms is enough. Any event can end that, so ask after each iteration. It
  // takes constant time.
  virtual bool idle() const = 0;
};

struct NodeEvents {
  ShardOwner& owner;
  ReplicaEvents& replicas;
  PeerObserver& peers;
};

}  // namespace server
