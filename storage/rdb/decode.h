// Decodes RDB values into items. It supports all types and encodings that Redis writes up to 8.6
// and Valkey up to 9.0, and the older ones that Redis 7.0 reads.
//
// Values come from RESTORE or files and are untrusted. A malformed one safely yields null, and uses
// at most a small multiple of its size in memory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/keyspace/value_codec.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/types/thresholds.h"

namespace storage::rdb {

struct DecodeOptions {
  uint64_t hash_seed = 0;  // For a collection's own hash table.
  Thresholds thresholds;
  int64_t expire_at_ms = kNoExpiry;
  uint16_t version = kVersion;  // The payload's version. Some types differ in Valkey.
  // It is asked as the value grows. After a refusal the result is null; see Reader::lacks_memory.
  base::BudgetRef memory;
  base::MemoryUse memory_use = base::MemoryUse::kUpkeep;
};

// Takes a type and its value off `in`.
ItemPtr DecodeItem(std::string_view key, Reader& in, const DecodeOptions& options);

// The same for files, which have the key between the type and the value. Some versions of Redis
// saved empty collections, so the result may be one. A keyspace must not hold it.
ItemPtr DecodeItemOfType(ValueType value_type, std::string_view key, Reader& in,
                         const DecodeOptions& given);
// The same for ValueType::kModule, after the id.
ItemPtr DecodeModuleItem(uint64_t id, std::string_view key, Reader& in,
                         const DecodeOptions& options);

// Describes an unsupported type for an error message: its number and, if known, its name. Returns
// an empty string for a supported type.
std::string UnknownType(std::string_view value, uint16_t version);
std::string UnknownModuleType(uint64_t id);

}  // namespace storage::rdb
