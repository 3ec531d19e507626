// Encodes a checkpoint's keys and metadata. The code does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/result.h"

namespace storage {

// database | hash u64 big-endian | key: so bytes compare as (stored number, hash, key) does. A
// stored number up to 128 is written as number + 1 u8, a higher one as 130 u8 | number u16.
void EncodeRowKey(std::string& out, int database, uint64_t hash, std::string_view key);
// The result views `bytes` and has no `value`. Returns nullopt if `bytes` is not a row key.
std::optional<CheckpointRow> DecodeRowKey(std::string_view bytes);
// The range of a database's keys: the lowest possible one, and the first one after them.
std::string FirstRowKey(int database);
std::string RowKeysEnd(int database);

// Sorts after all rows, because a checkpoint's info is known only once they are written.
inline constexpr std::string_view kInfoKey =
    "\xff"
    "info";

std::string EncodeCheckpointInfo(const CheckpointInfo& info);
Result<CheckpointInfo> DecodeCheckpointInfo(std::string_view bytes);

}  // namespace storage
