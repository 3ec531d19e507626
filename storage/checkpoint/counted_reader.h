// Detects a checkpoint that lacks rows or has too many, which checksums cannot.
#pragma once

#include <memory>

#include "storage/checkpoint/checkpoint_store.h"

namespace storage {

// Like CheckpointStore::NewReader, but Next returns kCorrupt instead of the end if the number of
// keys differs from CheckpointInfo::keys.
Result<std::unique_ptr<CheckpointReader>> NewCountedReader(CheckpointStore& store,
                                                           PartitionId partition);
std::unique_ptr<CheckpointReader> CountRows(std::unique_ptr<CheckpointReader> rows,
                                            PartitionId partition);

}  // namespace storage
