// Heals a replica that has a damaged value on disk (docs/internals/tiering.md). A leader hands
// over, and a follower asks for a snapshot. It keeps its keyspace, log and vote until that has
// arrived, so a value that is damaged everywhere costs nothing but itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/partition/execution/partition.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/snapshots.h"

namespace server {

class ValueRepair {
 public:
  ValueRepair(HostStatus& status, Partition& partition, Snapshots& snapshots)
      : status_(status), partition_(partition), snapshots_(snapshots) {}

  void OnDamage(const storage::Error& error);  // A read has just met it.
  // It also finds the damage that checkpoints, snapshots and backups have met.
  void Tick();
  bool active() const { return until_ms_ != 0; }

 private:
  void HandOver();

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  Snapshots& snapshots_;
  std::string found_;  // By the last search.
  uint64_t searched_ms_ = 0;
  uint64_t until_ms_ = 0;
  std::optional<uint64_t> handed_over_ms_;
};

}  // namespace server
