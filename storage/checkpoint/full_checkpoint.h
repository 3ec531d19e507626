// Writes the checkpoint of a keyspace that no other thread uses, as fast as possible.
#pragma once

#include <atomic>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

// Replaces the partition's checkpoint, durably and atomically. All keys are clean afterwards. On an
// error, which `cancelled` causes too, they all remain dirty. It uses only this thread while
// `memory` is short.
Status WriteFullCheckpoint(Keyspace& keyspace, CheckpointStore& store, PartitionId partition,
                           const CheckpointInfo& info, const std::atomic<bool>& cancelled,
                           base::BudgetRef memory);

}  // namespace storage
