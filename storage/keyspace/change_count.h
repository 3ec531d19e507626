// How much has changed since the last checkpoint, as Redis counts it for save points: see
// Keyspace::changes.
#pragma once

#include <cstdint>

#include "storage/keyspace/keyspace.h"

namespace storage {

void CountChanges(Keyspace& keyspace, uint64_t changes);

}  // namespace storage
