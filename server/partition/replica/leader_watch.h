// Tells the owner when a group has had no leader for seconds, and when it has one again.
#pragma once

#include <cstdint>
#include <optional>

#include "server/partition/execution/partition_state.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/stranded.h"

namespace server {

class LeaderWatch {
 public:
  LeaderWatch(HostStatus& status, const PartitionState& state);

  void Tick(uint64_t monotonic_ms, bool loading_snapshot);

 private:
  HostStatus& status_;
  const PartitionState& state_;
  uint64_t leaderless_since_ms_ = 0;  // 0: the group has a leader.
  bool reported_ = false;
  std::optional<Stranded> stranded_;  // The last report.
};

}  // namespace server
