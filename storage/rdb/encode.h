// Encodes items in the format of Redis 7.0, for Redis and other RDB readers. Only hashes with field
// deadlines need the format of 7.4, which introduced them.
#pragma once

#include <string>

#include "storage/keyspace/item.h"
#include "storage/rdb/writer.h"

namespace storage::rdb {

// Appends the type and the value; neither key nor expiry.
void EncodeItem(const Item& item, std::string& out, Compression compression = Compression::kLzf);

// The same for a hash with field deadlines, in the format of Valkey 9.
void EncodeHashForValkey(const Hash& hash, std::string& out, Compression compression);

}  // namespace storage::rdb
