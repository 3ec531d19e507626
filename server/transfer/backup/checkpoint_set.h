// Opens the checkpoints for an RDB file.
//
// Partitions take their checkpoints one after another, so slots may move between two of them. The
// keys would then be in both or in neither. Checkpoints are therefore repeated until all have the
// epochs of one map.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "discovery/partition_map.h"
#include "server/transfer/backup/rdb_worker.h"

namespace server {

struct CheckpointSet {
  discovery::PartitionMap map;
  std::vector<uint32_t> partitions = {};
  RdbWorker::ReadersPtr readers = nullptr;  // In the same order. They have no foreign keys.
  // Of a ClusterSnapshot: the clock before it has locked the partitions, and before it has released
  // them.
  base::Stamp locked_at = 0;
  base::Stamp released_at = 0;
};

// Returns the partitions that the file needs under this node's present map, or an error.
using ChoosePartitions = std::function<std::expected<std::vector<uint32_t>, std::string>()>;
using OnCheckpointSet = std::function<void(const std::expected<CheckpointSet, std::string>&)>;

// Call it after all partitions have taken a checkpoint.
void OpenCheckpointSet(RdbWorker& worker, ChoosePartitions choose, OnCheckpointSet done);

}  // namespace server
