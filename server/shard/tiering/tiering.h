// Decides which of a shard's values are in memory (docs/internals/tiering.md). It drops values that
// are on disk when the node's budget is used up, asks for the checkpoints that put them there, and
// warms values while there is room.
#pragma once

#include <cstdint>
#include <vector>

#include "server/partition/host/host_table.h"
#include "server/shard/memory/node_memory.h"
#include "server/shard/shard_loop.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

// `limit` is the memory that the charged bytes are compared with.
storage::TierRates TierRatesOf(ShardLoop& loop, const PartitionHost& host, uint64_t limit);

class Tiering {
 public:
  Tiering(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges);
  ~Tiering() { SetBehind(false); }

  void Tick();
  bool is_used() const { return is_used_; }
  // Whether a checkpoint may find a value to place.
  static bool HasUnplaced(const PartitionHost& host) {
    return host.checkpoints().has_changes() || !host.keyspace().tier().has_adopted() ||
           host.keyspace().tally().bulky_bytes != 0;
  }
  bool idle() const { return is_idle_; }
  // How long a command has been waiting for the disk, or 0 if that is not seconds.
  uint64_t slow_read_ms() const { return slow_read_ms_; }
  bool is_tight() const { return is_tight_; }  // Memory waits for checkpoints.
  void DropAll();                              // Every value that has a place.

 private:
  // Sums over the replicas of this shard, or of the node.
  struct Sums {
    uint64_t resident = 0;
    uint64_t placed = 0;
    uint64_t unplaced = 0;
    uint64_t bulky = 0;  // A part of that.
  };

  std::vector<PartitionHost*> Hosts() const;
  bool Places() const;  // The node has prepared for it; see TierWatch.
  void Measure();
  bool IsColdFollower(PartitionHost& host) const;
  uint64_t PlacedBytesMax(PartitionHost& host) const;
  bool Every(uint64_t interval_ms) const {
    return ticked_ms_ / interval_ms != before_ms_ / interval_ms;
  }
  bool WantsCheckpoint(PartitionHost& host) const;
  bool TickHost(PartitionHost& host);
  bool WantsWarming(PartitionHost& host) const;
  void TickHandover(PartitionHost& host);
  void AssessRoom();
  bool IsOn() const;
  uint64_t NeededBytesMax() const;
  void SetBehind(bool behind);
  bool Step();
  uint64_t DropSome(std::span<PartitionHost* const> hosts, uint64_t bytes);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardMemory& gauges_;
  bool is_used_ = false;  // The setting is on, or some value still has a place.
  bool is_idle_ = true;
  bool is_behind_ = false;
  bool is_tight_ = false;
  bool places_bulky_ = false;
  bool outgrows_disk_ = false;  // The values fit into memory, but not onto the disk.
  uint64_t bulky_due_ms_ = 0;
  uint64_t slow_read_ms_ = 0;
  uint64_t budget_ = 0;
  Sums own_;
  Sums node_;
  uint64_t ticked_ms_ = 0;
  uint64_t before_ms_ = 0;   // The tick before that.
  uint64_t dropped_ms_ = 0;  // When the budget last cost a value.
  size_t next_warmed_ = 0;
  std::vector<storage::ValueTier::Candidate> sample_;
};

}  // namespace server
