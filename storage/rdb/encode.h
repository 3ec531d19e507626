// Writes items as Redis 7.0 does, so that it can read them, and what reads its files can, too. Only
// hashes with fields that expire take a reader of 7.4's format: no earlier Redis has them.
#pragma once

#include <string>

#include "base/function_ref.h"
#include "storage/keyspace/item.h"

namespace storage::rdb {

// Appends the type and the value; neither key nor expiry. `progress` is called for each element.
void EncodeItem(const Item& item, base::FunctionRef<void()> progress, std::string& out);

}  // namespace storage::rdb
