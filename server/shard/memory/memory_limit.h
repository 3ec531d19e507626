// Keeps a shard's partitions within the budgets of the nodes that hold them, and evicts what
// commands have not evicted (docs/internals/memory.md).
//
// Several partitions share a budget by a plan (server/cluster/memory/memory_plan.h). A single
// partition has a fixed limit (server/cluster/memory/memory_level.h).
//
// Partitions that other nodes lead shrink only after those nodes have received this node's next
// announcement. Until then this node can exceed its budget.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "server/cluster/memory/memory_plan.h"
#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class MemoryLimit {
 public:
  MemoryLimit(ShardLoop& loop, HostTable& hosts, ShardOwner& node);

  void OnOpened(PartitionHost& host);
  // Updates the partitions' limits, and the node's report to its peers.
  void Share();
  void Tick();

  // Whether any node has a budget.
  bool limited() const { return limited_; }

 private:
  struct Account {
    ReplicaMemory surveyed;
    uint64_t surveyed_ms = 0;
    PartitionPlan plan;
    uint64_t bytes_min = 0;  // Cuts stop at this size; see PaceCuts.
    bool overdrawn = false;  // It has stored a large value since its nodes last had room.
  };

  void SetAllowances();
  bool UsesPlan() const;
  bool IsExhausted() const;
  uint64_t GrowthMax(uint64_t budget, uint64_t free_bytes) const;
  ReserveBounds ReserveOf(uint64_t bytes, uint64_t room, uint64_t budget) const;
  uint64_t FixedLimitOf(const PartitionHost& host) const;
  Account& AccountOf(const PartitionHost& host);
  void CountKeys();
  void Report();
  // `asker` is the partition that has reached its limit, if any.
  void Plan(const PartitionHost* asker);
  void PaceCuts(const std::vector<PartitionPlan>& plans, uint64_t least_budget);
  void WakeOtherShards();
  void Apply(const PartitionPlan& plan, PartitionHost& host, bool has_asked);
  void OnLimitReached(PartitionHost& host);
  // Returns true if the time has run out before the work.
  bool Evict(uint64_t duration_ns);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardOwner& node_;
  bool limited_ = true;
  bool exhausted_ = false;
  bool full_ = false;   // Counted in NodeCounters::shards_full.
  bool tight_ = false;  // The last plan left little room.
  uint64_t shared_ms_ = 0;
  uint64_t reported_bytes_ = 0;
  uint64_t changed_ms_ = 0;             // When reported_bytes_ last changed.
  uint64_t least_budget_ = UINT64_MAX;  // Among the nodes of the last plan.
  uint64_t step_ends_ms_ = 0;           // 0 unless cuts are paced.
  MemoryShares own_;
  std::atomic<bool> woken_ = false;  // Another shard has posted a call of Share.
  std::vector<Account> accounts_;    // By partition.
};

}  // namespace server
