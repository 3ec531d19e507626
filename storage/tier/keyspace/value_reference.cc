#include "storage/tier/keyspace/value_reference.h"

#include "storage/keyspace/value_parser.h"
#include "storage/types/family_value.h"
#include "storage/types/hash.h"
#include "storage/types/varint.h"

namespace storage {

// mark u8 | head | a family's name, with its size | varints: string size, file, offset, record
// size, value size, checksum
void ValueReference::Encode(std::string& out) const {
  out.push_back(kReferenceMark);
  out += head;
  AppendString(out, family_name);
  for (const uint64_t number :
       std::initializer_list<uint64_t>{string_size, location.file, location.offset, location.size,
                                       location.value_bytes(), location.checksum})
    AppendVarint(out, number);
}

std::optional<ValueReference> ValueReference::Decode(std::string_view row) {
  if (!row.starts_with(kReferenceMark)) return std::nullopt;
  row.remove_prefix(1);
  std::string_view rest = row;
  if (!TakeValuePrefix(rest)) return std::nullopt;
  ValueReference reference{.head = row.substr(0, row.size() - rest.size()), .family_name = {}};
  const std::optional<std::string_view> name = TakeString(rest);
  bool is_valid = name.has_value();
  const auto take = [&](uint64_t most) {
    const std::optional<uint64_t> number = TakeVarint(rest);
    is_valid = is_valid && number && *number <= most;
    return static_cast<uint32_t>(number.value_or(0));
  };
  reference.family_name = name.value_or("");
  reference.string_size = take(Location::kBytesMax);
  reference.location.file = take(UINT32_MAX);
  const uint32_t offset = take(Location::kOffsetMax);
  reference.location.SetRecord(offset, take(Location::kBytesMax + Location::kUnitBytes));
  reference.location.set_value_bytes(take(Location::kBytesMax));
  reference.location.checksum = take(UINT32_MAX);
  if (!is_valid || !rest.empty() || reference.location.file == 0) return std::nullopt;
  return reference;
}

void EncodeRow(const Item& item, std::string& out) {
  if (!item.is_placed()) return EncodeValue(item, out);
  std::string head;
  EncodeValueHead(item, head);
  const bool is_string = item.type() == Type::kString;
  ValueReference{.head = head,
                 .family_name = item.type() == Type::kFamily ? item.family_type().name : "",
                 .string_size = is_string ? static_cast<uint32_t>(item.value_size()) : 0,
                 .location = item.location()}
      .Encode(out);
}

Result<ItemPtr> DecodeReference(std::string_view key, std::string_view row) {
  std::optional<ValueReference> reference = ValueReference::Decode(row);
  if (!reference || key.size() > UINT32_MAX) return tl::unexpected(MalformedValue());
  const ValuePrefix prefix = *TakeValuePrefix(reference->head);
  const bool is_family = prefix.type == Type::kFamily;
  const FamilyType* family = is_family ? FindFamilyType(reference->family_name) : nullptr;
  if (prefix.type == Type::kStream || (is_family && family == nullptr))
    return tl::unexpected(MalformedValue());
  Item* item = ItemFactory::NewCold(key, {.type = prefix.type,
                                          .family = family,
                                          .string_size = reference->string_size,
                                          .expire_at_ms = prefix.expire_at_ms,
                                          .location = reference->location});
  return ItemPtr(ItemFactory::WithNote(item, prefix.note));
}

// Reading a stream changes when its consumers were seen, and expiry must find the fields of a hash.
bool IsMovable(const ItemHead& item, bool even_small) {
  if (item.is_placed()) return true;
  const size_t bytes = item.value_bytes();
  if ((bytes <= kResidentValueBytes && !even_small) || bytes >= kHugeValueBytes) return false;
  return item.type() != Type::kStream &&
         (item.type() != Type::kHash || item.loaded().hash().deadlines() == nullptr);
}

bool MayBeMovable(Type type, std::string_view payload) {
  return payload.size() > kResidentValueBytes && payload.size() < kHugeValueBytes &&
         type != Type::kStream && (type != Type::kHash || payload.front() != Hash::kDeadlinesKind);
}

}  // namespace storage
