// Reads a checkpoint on another thread, while the caller handles the earlier rows.
#pragma once

#include <memory>

#include "storage/checkpoint/checkpoint_store.h"

namespace storage {

// It holds four batches of rows. A checkpoint that fits into one needs no thread.
std::unique_ptr<CheckpointReader> ReadAhead(std::unique_ptr<CheckpointReader> rows);

}  // namespace storage
