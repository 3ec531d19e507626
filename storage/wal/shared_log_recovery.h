// Reads all segments of a shared log at startup, and finds each partition's contents, the end of
// the log, and any damage. It changes nothing on disk.
//
// Every batch records which batches were durable when it was written. A bad record in a durable
// batch is corruption. Any other bad record is a torn write, and the log ends before its batch.
// Ordinals identify the affected partitions: a partition that appears later with the expected
// ordinal lost nothing. kWholeLog tells whether partitions that never appear may have lost data.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "storage/disk/file.h"
#include "storage/wal/partition_log.h"
#include "storage/wal/shared_log_format.h"

namespace storage {

struct RecoveredLog {
  std::map<PartitionId, PartitionLog> partitions;
  std::vector<uint64_t> segments;  // The segments to keep, in ascending order.
  std::vector<uint64_t> dropped;  // The segments after the end, to remove in this descending order.
  uint64_t end_segment = 0;       // The log continues here; 0 if there is no segment.
  uint64_t end_offset = 0;
  uint64_t last_batch = 0;  // The last batch that was read or marked as durable.
  // The offset of the first batch in the end segment that is not marked as durable, or else the end
  // offset.
  uint64_t undecided_offset = 0;
  std::vector<Error> damage;  // One readable message for each damaged spot.
};

struct RecoveryOptions {
  std::string directory;
  std::string cluster_id;
  std::string node_id;
  uint32_t shard = 0;
  bool must_exist = false;  // If set, a missing log counts as damage.
};

// Fails only if the disk cannot be read, or the segments have another owner or a newer version.
Result<RecoveredLog> RecoverSharedLog(Disk& disk, const RecoveryOptions& options,
                                      const std::function<void(uint64_t, uint64_t)>& progress);

}  // namespace storage
