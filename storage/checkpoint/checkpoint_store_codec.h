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

// Chunks sort before all rows, and their lists after them. `address` is a row key without its key.
//   chunk: 0 u8 | address | number u64 big-endian
//   list:  254 u8 | address
inline constexpr std::string_view kChunkPrefix{"\0", 1};
inline constexpr std::string_view kChunkListPrefix = "\xfe";
std::string ChunkKey(std::string_view address, uint64_t number);
std::string ChunkListKey(std::string_view address);

// Sorts after all rows, because a checkpoint's info is known only once they are written.
inline constexpr std::string_view kInfoKey =
    "\xff"
    "info";

std::string EncodeCheckpointInfo(const CheckpointInfo& info, bool has_chunks);
Result<CheckpointInfo> DecodeCheckpointInfo(std::string_view bytes);

}  // namespace storage
