// Encodes values for checkpoints. Decoding validates everything and returns kCorrupt on bad input.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/result.h"

namespace storage {

struct ItemDeleter {
  void operator()(Item* item) const { ItemFactory::Destroy(item); }
};
using ItemPtr = std::unique_ptr<Item, ItemDeleter>;

inline constexpr uint8_t kValueHasExpiry = 0x10;
inline constexpr uint8_t kValueHasNote = 0x20;
// What precedes the bytes of a string without an expiry or a note.
inline constexpr std::string_view kPlainStringHead("\0", 1);
static_assert(kPlainStringHead[0] == static_cast<char>(Type::kString));

Error MalformedValue();

// Appends the item's type, expiry, note and value; not its key.
void EncodeValue(const Item& item, std::string& out);
void EncodeValueHead(const ItemHead& item, std::string& out);  // Without the value.
// EncodeValue in parts, with the contract of storage/types/encode_parts.h.
uint64_t EncodeValuePart(const Item& item, uint64_t cursor, std::string& out);

// Creates an item from the output of EncodeValue. The seed is for a collection's own hash table.
Result<ItemPtr> DecodeValue(std::string_view key, std::string_view value, uint64_t hash_seed);

}  // namespace storage
