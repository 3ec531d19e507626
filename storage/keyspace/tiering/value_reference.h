// A checkpoint's row for a value that is in a value file (docs/internals/formats.md). Only
// the row of a lost value, which names no file, may leave its node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/keyspace/value_codec.h"
#include "storage/tier/location.h"

namespace storage {

inline constexpr char kReferenceMark = 0x40;
// Precedes an encoded value that must get a location, however short it is. It is never stored.
inline constexpr char kMovableMark = 0x41;
inline constexpr char kUnreadableMark = 0x42;  // Instead of kReferenceMark, like the next.
inline constexpr char kBlocksMark = 0x44;      // Both may be combined.

inline bool IsReference(std::string_view row) {
  return !row.empty() &&
         (row.front() | kUnreadableMark | kBlocksMark) == (kUnreadableMark | kBlocksMark) &&
         (row.front() & kReferenceMark) != 0;
}

struct ValueReference {
  std::string_view head;         // The result of EncodeValueHead.
  std::string_view family_name;  // Empty for other types.
  uint32_t length = 0;           // See ItemHead::known_length.
  Location location = {};
  // For a lost value: the size and the checksum of the record that could not be read, if there was
  // one. A peer recognizes its own copy by them.
  Location lost_record = Location::Lost();

  void Encode(std::string& out) const;
  static std::optional<ValueReference> Decode(std::string_view row);
};

// Like EncodeValue, but it writes a reference for an item that has a location.
void EncodeRow(const Item& item, std::string& out);
std::string EncodeAsLost(const ItemHead& cold);
// Like DecodeValue, but it creates a cold item for a reference.
Result<ItemPtr> DecodeRow(std::string_view key, std::string_view row, uint64_t hash_seed);

// Whether the item's value may leave memory, once it has a location.
bool IsMovable(const ItemHead& item, bool even_small = false);
// The same as far as the start of an encoded value tells. `size` is that of the whole payload.
bool MayBeMovable(Type type, std::string_view payload, uint64_t size);
// Whether the value is huge, and of a kind that changes in place. A value file would get all of it
// after each change.
bool IsBulky(const ItemHead& item);

}  // namespace storage
