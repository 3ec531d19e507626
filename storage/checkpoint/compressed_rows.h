// A checkpoint's row for a value that is compressed (docs/internals/formats.md). It names one of
// the checkpoint's dictionaries. It is shorter than kCheckpointPieceBytes, so it is read whole.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/item.h"
#include "storage/tier/stored_dictionary.h"

namespace storage {

inline constexpr char kCompressedMark = 0x48;

inline bool IsCompressedRow(const CheckpointRow& row) {
  return row.is_whole() && row.value.starts_with(kCompressedMark);
}

void EncodeCompressedRow(const Item& item, uint64_t dictionary_id, std::string& out);

struct CompressedRow {
  uint64_t dictionary_id = 0;
  size_t encoded_bytes = 0;  // See CompressedValue, also for the next.
  size_t plain_bytes = 0;
  std::string_view head = {};  // A valid result of EncodeValueHead.
  std::string_view frame = {};

  // It verifies the row's checksum, so the frame is one that a server has made.
  static std::optional<CompressedRow> Decode(std::string_view row);
};

class RowExpander {
 public:
  explicit RowExpander(std::span<const StoredDictionary> dictionaries);

  // The result is as from EncodeValue, and valid until the next call.
  Result<std::string_view> Expand(std::string_view row);
  Status MakePlain(CheckpointRow& row);  // It leaves other rows as they are.

 private:
  struct Known {
    std::shared_ptr<const std::string> content;
    std::unique_ptr<FrameDecoder> decoder = nullptr;  // Null until a row needs it.
  };

  std::unordered_map<uint64_t, Known> known_;
  std::string plain_;
};

// The result has no compressed rows, and no dictionaries.
std::unique_ptr<CheckpointReader> ExpandRows(std::unique_ptr<CheckpointReader> rows);

}  // namespace storage
