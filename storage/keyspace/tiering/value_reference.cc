#include "storage/keyspace/tiering/value_reference.h"

#include <utility>

#include "storage/keyspace/value_parser.h"
#include "storage/types/family_value.h"
#include "storage/types/hash.h"
#include "storage/types/varint.h"

namespace storage {

namespace {

void EncodeReference(const ItemHead& item, const Location& location, std::string& out) {
  std::string head;
  EncodeValueHead(item, head);
  ValueReference{.head = head,
                 .family_name = item.type() == Type::kFamily ? item.family_type().name : "",
                 .length = static_cast<uint32_t>(item.known_length()),
                 .location = location}
      .Encode(out);
}

}  // namespace

// mark u8 | head | a family's name, with its size | varints: length, file, offset, record
// size, value size, checksum
void ValueReference::Encode(std::string& out) const {
  const bool is_unreadable = location.is_unreadable || location.is_lost();
  const Location& record = location.is_lost() ? lost_record : location;
  out.push_back(static_cast<char>(kReferenceMark | (is_unreadable ? kUnreadableMark : 0) |
                                  (record.has_blocks ? kBlocksMark : 0)));
  out += head;
  AppendString(out, family_name);
  for (const uint64_t number : std::initializer_list<uint64_t>{
           location.is_lost() ? 0 : length, location.file, location.offset, record.size(),
           record.value_bytes(), record.checksum})
    AppendVarint(out, number);
}

std::optional<ValueReference> ValueReference::Decode(std::string_view row) {
  if (!IsReference(row)) return std::nullopt;
  const char mark = row.front();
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
  Location& location = reference.location;
  location.has_blocks = (mark & kBlocksMark) == kBlocksMark;
  reference.length = take(UINT32_MAX);
  const uint32_t file = take(Location::kNoFile);
  const uint32_t offset = take(Location::kOffsetMax);
  location.SetRecord(file, offset, take(location.bytes_max() + Location::kUnitBytes));
  location.set_value_bytes(take(location.bytes_max()));
  location.checksum = take(UINT32_MAX);
  location.is_unreadable = (mark & kUnreadableMark) == kUnreadableMark;
  // This replica has yet to ask its peers.
  if (location.is_lost()) reference.lost_record = std::exchange(location, Location::Lost());
  if (!is_valid || !rest.empty() || file == 0) return std::nullopt;
  return reference;
}

void EncodeRow(const Item& item, std::string& out) {
  if (!item.is_placed()) return EncodeValue(item, out);
  EncodeReference(item, item.location(), out);
}

std::string EncodeAsLost(const ItemHead& cold) {
  std::string row;
  EncodeReference(cold, Location::Lost(), row);
  return row;
}

Result<ItemPtr> DecodeRow(std::string_view key, std::string_view row, uint64_t hash_seed) {
  if (!IsReference(row)) return DecodeValue(key, row, hash_seed);
  std::optional<ValueReference> reference = ValueReference::Decode(row);
  if (!reference || key.size() > UINT32_MAX) return std::unexpected(MalformedValue());
  const ValuePrefix prefix = *TakeValuePrefix(reference->head);
  const bool is_family = prefix.type == Type::kFamily;
  const FamilyType* family = is_family ? FindFamilyType(reference->family_name) : nullptr;
  if (prefix.type == Type::kStream || (is_family && family == nullptr))
    return std::unexpected(MalformedValue());
  Item* item = ItemFactory::NewCold(key, {.type = prefix.type,
                                          .family = family,
                                          .length = reference->length,
                                          .expire_at_ms = prefix.expire_at_ms,
                                          .location = reference->location});
  return ItemPtr(ItemFactory::WithNote(item, prefix.note));
}

// Reading a stream changes when its consumers were seen, and expiry must find the fields of a hash.
bool IsMovable(const ItemHead& item, bool even_small) {
  if (item.is_placed()) return true;
  const size_t bytes = item.plain_value_bytes();
  if ((bytes <= kResidentValueBytes && !even_small) || bytes >= kMovableBytesMax) return false;
  return item.type() != Type::kStream && (item.type() != Type::kHash || item.is_compressed() ||
                                          item.loaded().hash().deadlines() == nullptr);
}

bool IsBulky(const ItemHead& item) {
  return item.changes_in_place() && item.value_bytes() >= kHugeValueBytes;
}

bool MayBeMovable(Type type, std::string_view payload, uint64_t size) {
  return size > kResidentValueBytes && size < kMovableBytesMax && !payload.empty() &&
         type != Type::kStream && (type != Type::kHash || payload.front() != Hash::kDeadlinesKind);
}

}  // namespace storage
