// Compares a large value with the target's by ordinary reads, so that no reply is large.
#pragma once

#include <cstdint>

#include "storage/keyspace/item.h"
#include "tools/copier/command.h"
#include "tools/copier/target.h"

namespace backup {

// False for a stream and for a value of a family. Only the type of those is compared, and a
// stream's length.
bool ComparesElements(const storage::Item& item);

// Fields that are due at `now_ms` may be missing.
client::Result<bool> HoldsLargeValue(copier::Target& target, const copier::Key& key,
                                     storage::Item& item, int64_t now_ms);

}  // namespace backup
