// Heals a replica that has a damaged value on disk (docs/internals/tiering.md). A leader hands
// over. ValueRescue fetches the lost values from the peers, and if that fails, a follower asks for
// a snapshot. The replica keeps its keyspace, log and vote until that has arrived, so a value that
// is damaged everywhere costs nothing but itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/partition/execution/partition.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/snapshots.h"
#include "server/tiering/host/value_rescue.h"

namespace server {

class ValueRepair {
 public:
  ValueRepair(HostStatus& status, Partition& partition, Snapshots& snapshots,
              const SendTierMessage& send)
      : status_(status), partition_(partition), snapshots_(snapshots), rescue_(partition, send) {}

  void OnDamage(const storage::Error& error);  // A read has just met it.
  // The peers have changed the value since, so only a snapshot helps.
  void OnEntryBlocked() { needs_snapshot_ = true; }
  // It also finds the damage that checkpoints, snapshots and backups have met.
  void Tick(bool may_load);
  ValueRescue& rescue() { return rescue_; }
  bool active() const { return until_ms_ != 0; }

 private:
  void Rescue();
  void End();
  void HandOver();

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  Snapshots& snapshots_;
  ValueRescue rescue_;
  uint64_t rescue_at_ms_ = 0;
  bool needs_snapshot_ = false;
  std::string found_;  // By the last search.
  uint64_t searched_ms_ = 0;
  uint64_t until_ms_ = 0;
  std::optional<uint64_t> handed_over_ms_;
};

}  // namespace server
