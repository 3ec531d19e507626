// Encodes items in the format of Redis 7.0, for Redis and other RDB readers. Hashes with field
// deadlines need the format of 7.4, and streams with producers that of 8.6.
#pragma once

#include <string>

#include "storage/keyspace/item.h"
#include "storage/rdb/writer.h"

namespace storage::rdb {

// Appends the type and the value; neither key nor expiry.
void EncodeItem(const Item& item, std::string& out, Compression compression = Compression::kLzf);

// The same for a hash with field deadlines, in the format of Valkey 9.
void EncodeHashForValkey(const Hash& hash, std::string& out, Compression compression);

// Whether EncodeItem writes the format of 8.6.
bool HasProducers(const Item& item);
// Like EncodeItem for a stream, in the format of Redis 7.0 even if it has producers.
void EncodeStreamWithoutProducers(const Stream& stream, std::string& out,
                                  Compression compression = Compression::kLzf);

}  // namespace storage::rdb
