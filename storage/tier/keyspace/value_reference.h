// A checkpoint's row for a value that is in a value file (docs/internals/formats.md). Only
// TieredStore and the keyspace meet such rows: every other decoder refuses them.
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

struct ValueReference {
  std::string_view head;         // The result of EncodeValueHead.
  std::string_view family_name;  // Empty for other types.
  uint32_t string_size = 0;      // 0 for other types.
  Location location = {};

  void Encode(std::string& out) const;
  static std::optional<ValueReference> Decode(std::string_view row);
};

// Like EncodeValue, but it writes a reference for an item that has a location.
void EncodeRow(const Item& item, std::string& out);
// Creates a cold item.
Result<ItemPtr> DecodeReference(std::string_view key, std::string_view row);

// Whether the item's value may leave memory, once it has a location.
bool IsMovable(const ItemHead& item, bool even_small = false);
// The same as far as an encoded value tells.
bool MayBeMovable(Type type, std::string_view payload);

}  // namespace storage
