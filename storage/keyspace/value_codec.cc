#include "storage/keyspace/value_codec.h"

#include "storage/keyspace/note.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_filler.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"
#include "storage/types/unfinished_family.h"

namespace storage {
namespace {

constexpr size_t kStringPartBytes = 64 << 10;

uint64_t EncodeStringPart(std::string_view bytes, uint64_t offset, std::string& out) {
  out.append(bytes.substr(offset, kStringPartBytes));
  return offset + kStringPartBytes < bytes.size() ? offset + kStringPartBytes : 0;
}

Result<ItemPtr> BuildValue(std::string_view key, std::string_view value, uint64_t hash_seed) {
  ValueBuilder builder(hash_seed, value.size());
  if (Status added = builder.Add(value); !added) return std::unexpected(added.error());
  return builder.Finish(key);
}

bool IsUnfinishedFamily(std::string_view payload) {
  return TakeString(payload) == UnfinishedFamily::kType.name;
}

}  // namespace

Error MalformedValue() { return {.code = Code::kCorrupt, .what = "checkpoint value: malformed"}; }

// A value in a checkpoint, little-endian:
//   kind u8: the Type in the low 4 bits, kValueHasExpiry, kValueHasNote | expiry i64 if it has one
//   | size varint and Note::Encode, if it has a note | payload
// A string's payload is its bytes; a collection's is what its class writes.
void EncodeValueHead(const ItemHead& item, std::string& out) {
  const int64_t expire_at_ms = item.expire_at_ms();
  out.push_back(static_cast<char>(static_cast<uint8_t>(item.type()) |
                                  (item.expires() ? kValueHasExpiry : 0) |
                                  (item.has_note() ? kValueHasNote : 0)));
  if (item.expires())
    out.append(reinterpret_cast<const char*>(&expire_at_ms), sizeof(expire_at_ms));
  if (item.has_note()) AppendString(out, item.note().Encode());
}

void EncodeValue(const Item& item, std::string& out) {
  constexpr size_t kHeadBytesMax = 64;
  // Otherwise its parts would double the buffer.
  if (item.type() == Type::kString && !item.is_compressed() && out.empty() &&
      item.string().size() > kStringPartBytes)
    out.reserve(kHeadBytesMax + item.string().size());
  uint64_t cursor = 0;
  do {
    cursor = EncodeValuePart(item, cursor, out);
  } while (cursor != 0);
}

uint64_t EncodeValuePart(const Item& item, uint64_t cursor, std::string& out) {
  if (cursor == 0) EncodeValueHead(item, out);
  if (item.is_compressed()) {
    item.compressed().AppendTo(out);
    return 0;
  }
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
  std::string_view payload = value;
  const std::optional<ValuePrefix> prefix = TakeValuePrefix(payload);
  if (!prefix || key.size() > UINT32_MAX) return std::unexpected(MalformedValue());
  // Most values are small, and need no builder.
  ItemPtr item;
  if (prefix->type == Type::kString && payload.size() <= UINT32_MAX) {
    item.reset(ItemFactory::NewString(key, payload, prefix->expire_at_ms));
  } else if (IsCompact(prefix->type, payload)) {
    item = DecodeCompact(key, *prefix, payload, hash_seed);
  } else if (prefix->type != Type::kFamily || IsUnfinishedFamily(payload)) {
    return BuildValue(key, value, hash_seed);
  } else if (FamilyValuePtr family = DecodeFamilyValue(payload)) {
    item.reset(ItemFactory::NewFamily(key, family.release(), prefix->expire_at_ms));
  }
  if (!item) return std::unexpected(MalformedValue());
  if (!prefix->note.empty()) item.reset(ItemFactory::WithNote(item.release(), prefix->note));
  return item;
}

}  // namespace storage
