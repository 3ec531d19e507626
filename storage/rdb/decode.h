// Makes items of RDB values: of all types and encodings that Redis writes up to 8.6 and Valkey up
// to 9.0, and the ones that Redis 7.0 reads from older versions.
//
// Values come from anybody who may send RESTORE. A malformed one gives null, costs no more memory
// than a small multiple of its size, and never harms.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/types/thresholds.h"

namespace storage::rdb {

struct DecodeOptions {
  uint64_t hash_seed = 0;  // For a collection's own hash table.
  Thresholds thresholds;
  int64_t expire_at_ms = kNoExpiry;
  uint16_t version = kVersion;         // Of the payload: some types mean another thing in Valkey.
  base::FunctionRef<void()> progress;  // Called for each element.
};

// Takes a type and its value off `in`.
ItemPtr DecodeItem(std::string_view key, Reader& in, const DecodeOptions& options);

// For an error message, if `value` is of a type that cannot be read: its number, and what it is if
// that is known. Else empty.
std::string UnknownType(std::string_view value, uint16_t version);

}  // namespace storage::rdb
