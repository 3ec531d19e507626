#include "storage/keyspace/value_codec.h"

#include <cstring>

#include "storage/keyspace/note.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace storage {
namespace {

// A value in a checkpoint, little-endian:
//   kind u8: the Type in the low 4 bits, kHasExpiry, kHasNote | expiry i64 if it has one |
//   size varint and Note::Encode, if it has a note | payload
// A string's payload is its bytes; a collection's is what its class writes.
constexpr uint8_t kTypeMask = 0x0f;
constexpr uint8_t kHasExpiry = 0x10;
constexpr uint8_t kHasNote = 0x20;

Error CorruptValue(const char* what) {
  return {.code = Code::kCorrupt, .what = std::string("checkpoint value: ") + what};
}

template <typename Collection>
Result<ItemPtr> Adopt(std::string_view key, Type type, std::unique_ptr<Collection> collection,
                      int64_t expire_at_ms) {
  if (!collection) return tl::unexpected(CorruptValue("malformed collection"));
  ItemPtr item(ItemFactory::AdoptCollection(key, type, collection.release(), expire_at_ms));
  if (item->is_empty_collection()) return tl::unexpected(CorruptValue("empty collection"));
  return item;
}

void EncodeHead(const Item& item, std::string& out) {
  const int64_t expire_at_ms = item.expire_at_ms();
  out.push_back(static_cast<char>(static_cast<uint8_t>(item.type()) |
                                  (item.expires() ? kHasExpiry : 0) |
                                  (item.has_note() ? kHasNote : 0)));
  if (item.expires())
    out.append(reinterpret_cast<const char*>(&expire_at_ms), sizeof(expire_at_ms));
  if (item.has_note()) AppendString(out, item.note().Encode());
}

uint64_t EncodeStringPart(std::string_view bytes, uint64_t offset, std::string& out) {
  constexpr size_t kPartBytes = 64 << 10;
  out.append(bytes.substr(offset, kPartBytes));
  return offset + kPartBytes < bytes.size() ? offset + kPartBytes : 0;
}

Result<ItemPtr> DecodePayload(std::string_view key, Type type, std::string_view value,
                              int64_t expire_at_ms, uint64_t hash_seed) {
  switch (type) {
    case Type::kString:
      if (value.size() > UINT32_MAX) return tl::unexpected(CorruptValue("string too long"));
      return ItemPtr(ItemFactory::NewString(key, value, expire_at_ms));
    case Type::kList:
      return Adopt(key, type, List::Decode(value), expire_at_ms);
    case Type::kSet:
      return Adopt(key, type, Set::Decode(value, hash_seed), expire_at_ms);
    case Type::kSortedSet:
      return Adopt(key, type, SortedSet::Decode(value, hash_seed), expire_at_ms);
    case Type::kHash:
      return Adopt(key, type, Hash::Decode(value, hash_seed), expire_at_ms);
    case Type::kStream:
      return Adopt(key, type, Stream::Decode(value), expire_at_ms);
    case Type::kFamily:
      return Adopt(key, type, DecodeFamilyValue(value), expire_at_ms);
  }
  return tl::unexpected(CorruptValue("unknown type"));
}

}  // namespace

void EncodeValue(const Item& item, std::string& out) {
  uint64_t cursor = 0;
  do {
    cursor = EncodeValuePart(item, cursor, out);
  } while (cursor != 0);
}

uint64_t EncodeValuePart(const Item& item, uint64_t cursor, std::string& out) {
  if (cursor == 0) EncodeHead(item, out);
  switch (item.type()) {
    case Type::kString:
      break;
    case Type::kList:
      return item.list().EncodePart(cursor, out);
    case Type::kSet:
      return item.set().EncodePart(cursor, out);
    case Type::kSortedSet:
      return item.sorted_set().EncodePart(cursor, out);
    case Type::kHash:
      return item.hash().EncodePart(cursor, out);
    case Type::kStream:
      return item.stream().EncodePart(cursor, out);
    case Type::kFamily:
      return EncodeFamilyPart(item.family(), cursor, out);
  }
  return EncodeStringPart(item.string(), cursor, out);
}

Result<ItemPtr> DecodeValue(std::string_view key, std::string_view value, uint64_t hash_seed) {
  if (key.size() > UINT32_MAX) return tl::unexpected(CorruptValue("key too long"));
  if (value.empty()) return tl::unexpected(CorruptValue("no kind"));
  const auto kind = static_cast<uint8_t>(value[0]);
  if ((kind & ~(kTypeMask | kHasExpiry | kHasNote)) != 0)
    return tl::unexpected(CorruptValue("unknown kind"));
  value.remove_prefix(1);

  int64_t expire_at_ms = kNoExpiry;
  if ((kind & kHasExpiry) != 0) {
    if (value.size() < sizeof(expire_at_ms)) return tl::unexpected(CorruptValue("cut off"));
    std::memcpy(&expire_at_ms, value.data(), sizeof(expire_at_ms));
    if (expire_at_ms == kNoExpiry) return tl::unexpected(CorruptValue("an expiry that is none"));
    value.remove_prefix(sizeof(expire_at_ms));
  }
  std::optional<std::string_view> note;
  if ((kind & kHasNote) != 0) {
    note = TakeString(value);
    if (!note || note->empty() || !Note::Decode(*note))
      return tl::unexpected(CorruptValue("malformed note"));
  }
  Result<ItemPtr> item =
      DecodePayload(key, static_cast<Type>(kind & kTypeMask), value, expire_at_ms, hash_seed);
  if (item && note) item->reset(ItemFactory::WithNote(item->release(), *note));
  return item;
}

}  // namespace storage
