// Opens a shard's log as a start does, with what the data directory remembers of it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/disk/data_directory.h"
#include "storage/wal/shared_log.h"

namespace storage {

// A log that is marked as failed is discarded first, and its successor says lost_partitions(); one
// that was made and is not there likewise. `options.directory` and `must_exist` are filled in.
// Closing the log that failed and calling this again after MarkLogFailed replaces it in a process
// that lives on.
Result<std::unique_ptr<SharedLog>> OpenLog(
    DataDirectory& directory, Disk& disk, uint32_t number, SharedLog::Options options,
    const std::function<void(uint64_t done, uint64_t total)>& progress);

}  // namespace storage
