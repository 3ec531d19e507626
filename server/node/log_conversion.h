// Moves the entries of a log into checkpoints, for the first start with `appendonly no`.
#pragma once

#include "base/memory_budget.h"
#include "server/platform/config/settings.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/disk/file.h"
#include "storage/wal/shared_log.h"

namespace server {

// Checkpoints each partition at the end of its entries, and then empties its log. It blocks, and
// may be repeated after a crash. A cluster's control group and damaged partitions stay as they are.
//
// The checkpoints may include uncommitted entries, so their replicas must count as lost.
storage::Status ConvertLog(const Settings& settings, raft::NodeId self, storage::Disk& disk,
                           storage::SharedLog& log, storage::CheckpointStore& store,
                           base::MemoryBudget& memory);

}  // namespace server
