// Tracks the partitions that have no reachable leader, and logs outages that outlast a failover.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/cluster/leaders/leader_table.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/registry.h"
#include "server/platform/config/settings.h"

namespace server {

class OutageWatch {
 public:
  OutageWatch(const Settings& settings, const std::optional<Registry>& registry,
              const NodeTable& nodes, const LeaderTable& leaders)
      : settings_(settings), registry_(registry), nodes_(nodes), leaders_(leaders) {}

  void Tick(uint64_t now_ms);

  // Says why some keys are not served. Empty if all are.
  std::string Describe() const;
  // By partition, as of the last tick.
  const std::map<uint32_t, uint64_t>& leaderless_since_ms() const { return leaderless_since_ms_; }
  // Increases whenever leaderless_since_ms() may have changed.
  uint64_t version() const { return version_; }

 private:
  bool HasLeader(uint32_t partition) const;
  void FindLeaderless(uint64_t now_ms);
  std::string DescribeUnformed() const;
  std::string DescribeLeaderless() const;

  const Settings& settings_;
  const std::optional<Registry>& registry_;
  const NodeTable& nodes_;
  const LeaderTable& leaders_;
  std::map<uint32_t, uint64_t> leaderless_since_ms_;
  uint64_t version_ = 0;
  uint64_t outage_since_ms_ = 0;  // 0: there is no outage.
  uint64_t logged_ms_ = 0;
};

}  // namespace server
