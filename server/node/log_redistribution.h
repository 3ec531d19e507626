// Changes the number of a node's logs at its start, so that each thread has one.
//
//   1. Copy each partition whose log changes into its new log, and sync the copies.
//   2. Write the new number to node.meta. This one write decides which log counts.
//   3. Remove the files of the logs beyond that number, and reset the strays in the others.
//
// Only the log that ShardOf names for NodeMeta::logs counts for a partition. Its records in any
// other log are strays: the copy before step 2, and the original afterwards. Every start runs step
// 3, so a crash at any point leaves nothing behind.
#pragma once

#include <cstdint>
#include <map>

#include "storage/disk/data_directory.h"
#include "storage/disk/file.h"
#include "storage/wal/shared_log.h"

namespace server {

// Blocks until the directory has `logs` logs. None may be open. `options` are those of any log.
//
// If space is short or a log is damaged, it logs a warning and succeeds with the old number. After
// an error, node.meta may hold either number, and the process must not use the logs.
storage::Status RedistributeLogs(storage::DataDirectory& directory, storage::Disk& disk,
                                 const storage::SharedLog::Options& options, uint32_t logs);

// Resets the strays of log `index`, which would retain its segments for ever. Returns the others.
std::map<storage::PartitionId, storage::SharedLog::Recovered> DropStrays(storage::SharedLog& log,
                                                                         uint32_t index,
                                                                         uint32_t logs);

}  // namespace server
