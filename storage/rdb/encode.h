// Encodes items in the format of Redis 7.0, for Redis and other RDB readers. Hashes with field
// deadlines need the format of 7.4, and streams with producers that of 8.6.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/rdb/writer.h"
#include "storage/types/packed.h"

namespace storage::rdb {

// Appends the type and the value; neither key nor expiry.
void EncodeItem(const Item& item, std::string& out, Compression compression = Compression::kLzf);

// Estimates from above how much EncodeItem appends. It reads all of a family's value.
size_t EncodedBytesMax(const Item& item);

// Like EncodeItem for a hash with field deadlines, in the format of Valkey 9.
void EncodeHashForValkey(const Hash& hash, std::string& out, Compression compression);

// Whether EncodeItem writes the format of 8.6.
bool HasProducers(const Item& item);
// Like EncodeItem for a stream, in the format of Redis 7.0 even if it has producers.
void EncodeStreamWithoutProducers(const Stream& stream, std::string& out,
                                  Compression compression = Compression::kLzf);

// The elements of kListQuicklist2, kSortedSet2, kHashMetadata and kHashOfValkey.
void WriteListNode(Output& out, const Packed& block);
void WriteScoredMember(Output& out, std::string_view member, double score);
struct ExpiringField {
  std::string_view name;
  std::string_view value;
  std::optional<int64_t> at_ms;
};
void WriteField(Output& out, const ExpiringField& field, int64_t earliest_ms);
void WriteFieldForValkey(Output& out, const ExpiringField& field);

}  // namespace storage::rdb
