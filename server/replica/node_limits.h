// The limits that all replicas of a node share, so that the node's memory does not grow with its
// partitions or threads (docs/internals/memory.md). Any thread may use them.
#pragma once

#include <algorithm>
#include <cstddef>

#include "server/replica/job_limit.h"
#include "server/replica/log_budget.h"

namespace server {

struct NodeLimits {
  LogBudget log{0};
  JobLimit checkpoints;  // Those that the growth of the log starts.
  JobLimit snapshots;    // Those that this node sends to restore a replica.

  // Call it before the first replica starts, and whenever one is added.
  void Resize(size_t log_bytes) {
    constexpr size_t kLogBytesPerSnapshot = 8 << 20;
    log.set_bytes(log_bytes);
    // A checkpoint copies the values that change while it runs, at worst its whole partition.
    checkpoints.set_jobs_max(std::clamp<size_t>(log.replicas() / 8, 2, 16));
    snapshots.set_jobs_max(std::max<size_t>(log_bytes / kLogBytesPerSnapshot, 2));
  }
};

}  // namespace server
