// Makes room in a keyspace that cannot take a checkpoint: it is being loaded from a file, or is in
// the middle of an entry.
#pragma once

#include <set>
#include <string>

#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace storage {

// Writes the movable values into value files, and drops them from memory. It blocks, and visits all
// keys. The files belong to the keyspace until its next checkpoint, which takes every key.
Status SpillValues(Keyspace& keyspace, TieredStore& store, PartitionId partition);

// The same for these keys, with their databases. A capture may be running, and the next checkpoint
// takes only these keys for it.
using SpilledKeys = std::set<KeyName>;
Status SpillValues(Keyspace& keyspace, const SpilledKeys& keys, TieredStore& store,
                   PartitionId partition);

// The same for all keys, a few at a time. It needs little memory, and keeps files without values,
// so it suits a checkpoint that is being loaded.
Status SpillLoadedValues(Keyspace& keyspace, TieredStore& store, PartitionId partition);

}  // namespace storage
