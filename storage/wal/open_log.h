// Opens a shard's log according to its state in the data directory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/disk/data_directory.h"
#include "storage/wal/shared_log.h"

namespace storage {

// A log that is marked as failed is discarded first. Its replacement reports lost_partitions(), as
// does that of a log that has disappeared. Fills in `options.directory` and `must_exist`. To
// replace a failed log at run time, close it, call MarkLogFailed, and call this again.
Result<std::unique_ptr<SharedLog>> OpenLog(
    DataDirectory& directory, Disk& disk, uint32_t number, SharedLog::Options options,
    const std::function<void(uint64_t done, uint64_t total)>& progress);

}  // namespace storage
