// The functions of ItemFactory that deal with values on disk.
#include <cassert>
#include <cstdlib>
#include <utility>

#include "storage/keyspace/item.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/value_codec.h"

namespace storage {

Item* ItemFactory::WithLocation(Item* item, const Location& location) {
  if (!item->has_flag(Item::kLocationSlot))
    item = Reshape(item, item->key(), item->has_flag(Item::kExpirySlot), Item::kLocationSlot);
  item->Store(item->location_offset(), location);
  return item;
}

Item* ItemFactory::NewCold(std::string_view key, const Cold& cold) {
  const bool is_string = cold.type == Type::kString;
  const bool expires = cold.expire_at_ms != kNoExpiry;
  const int flags =
      Item::kLocationSlot | (is_string ? Item::kExternal : 0) | (expires ? Item::kExpirySlot : 0);
  Item* item = NewShell(key, cold.type, static_cast<uint8_t>(flags), 0);
  if (expires) item->set_expiry(cold.expire_at_ms);
  if (is_string) {
    item->value_size_ = cold.string_size;
    item->set_external(nullptr, 0);
  } else {
    item->Store<const void*>(item->pointer_offset(), cold.family);
  }
  Location location = cold.location;
  location.is_cold = true;
  return WithLocation(item, location);
}

void ItemFactory::DropValue(Item* item) {
  const FamilyType* family = item->type_ == Type::kFamily ? &item->family_type() : nullptr;
  FreeValue(item);
  item->Store<const void*>(item->pointer_offset(), family);
  if (item->type_ == Type::kString) item->set_external(nullptr, 0);
  Location location = item->location();
  location.is_cold = true;
  WithLocation(item, location);
}

bool ItemFactory::FillValue(Item* item, std::string_view value, uint64_t hash_seed) {
  assert(item->is_cold());
  if (!value.starts_with(static_cast<char>(item->type_))) return false;
  if (item->type_ == Type::kString) {
    if (value.size() - 1 != item->value_size_) return false;
    const size_t capacity = BufferCapacity(value.size() - 1);
    auto* bytes = static_cast<char*>(std::malloc(capacity));
    if (bytes == nullptr) std::abort();
    value.copy(bytes, value.size(), 1);
    item->set_external(bytes, capacity);
  } else {
    Result<ItemPtr> decoded = DecodeValue({}, value, hash_seed);
    if (!decoded) return false;
    if (item->type_ == Type::kFamily && &(*decoded)->family_type() != &item->family_type())
      return false;
    item->Store(item->pointer_offset(), (*decoded)->pointer());  // Also an embedded Hash.
    std::free(decoded->release());
  }
  Location location = item->location();
  location.is_cold = false;
  WithLocation(item, location);
  return true;
}

}  // namespace storage
