// Makes room in a keyspace that is being loaded from a file, and does not fit into memory.
#pragma once

#include "storage/keyspace/keyspace.h"
#include "storage/tier/checkpoint/tiered_store.h"

namespace storage {

// Writes the movable values into value files, and drops them from memory. It blocks, and visits all
// keys. The files belong to the keyspace until its next checkpoint, which takes every key.
Status SpillValues(Keyspace& keyspace, TieredStore& store, PartitionId partition);

}  // namespace storage
