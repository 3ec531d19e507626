// The progress of replica moves, for INFO, /metrics and CLUSTER REBALANCE STATUS.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/cluster/controller.h"

namespace server {

struct RebalanceStatus {
  RebalanceProgress progress;
  int64_t max_moves = 0;
  int64_t bandwidth = 0;
  uint64_t bytes_sent = 0;
  std::vector<std::string> draining_nodes;
};

// Returns the "rebalance_name:value" lines.
std::string RebalanceLines(const RebalanceStatus& status);

}  // namespace server
