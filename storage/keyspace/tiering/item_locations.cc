// The functions of ItemHead and ItemFactory that deal with values on disk.
#include <cassert>
#include <cstdlib>
#include <utility>

#include "storage/keyspace/item.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/value_codec.h"

namespace storage {

namespace {

Location AsLoaded(Location location) {
  location.is_cold = false;
  return location;
}

}  // namespace

size_t ItemHead::known_length() const {
  if (type_ == Type::kFamily || (is_compressed_ && type_ != Type::kString)) return 0;
  if (!is_cold() || type_ == Type::kString) return value_size();
  return Load<ColdSizes>(pointer_offset()).length;
}

size_t ItemHead::loaded_bytes() const {
  constexpr size_t kExternalBytes = 16;
  // A short string has left its item if it has once been compressed. That must not show.
  if (type_ == Type::kString && !is_inline() && !has_flag(kGrown) && !has_flag(kLocationSlot) &&
      value_size_ <= ItemFactory::kInlineValueBytes && key_size_ <= ItemFactory::kInlineKeyBytes) {
    return memory_bytes() - value_bytes() - allocated_bytes() +
           AllocationBytes(key_offset_ - kExternalBytes + key_size_ + value_size_);
  }
  if (!is_cold() || type_ == Type::kFamily) return full_bytes();
  const size_t bytes = type_ == Type::kString ? BufferCapacity(value_size_)
                                              : Load<ColdSizes>(pointer_offset()).value_bytes;
  return bytes != 0 ? memory_bytes() + bytes : full_bytes();
}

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
    item->value_size_ = cold.length;
    item->set_external(nullptr, 0);
  } else if (cold.type == Type::kFamily) {
    item->Store<const void*>(item->pointer_offset(), cold.family);
  } else {
    item->Store(item->pointer_offset(), Item::ColdSizes{cold.length, 0});
  }
  Location location = cold.location;
  location.is_cold = true;
  return WithLocation(item, location);
}

void ItemFactory::DropValue(Item* item) {
  const FamilyType* family = item->type_ == Type::kFamily ? &item->family_type() : nullptr;
  const Item::ColdSizes sizes{static_cast<uint32_t>(item->known_length()),
                              static_cast<uint32_t>(item->plain_value_bytes())};
  FreeValue(item);
  item->is_compressed_ = false;
  item->Store(item->pointer_offset(), sizes);
  if (family != nullptr) item->Store<const void*>(item->pointer_offset(), family);
  if (item->type_ == Type::kString) item->set_external(nullptr, 0);
  Location location = item->location();
  location.is_cold = true;
  WithLocation(item, location);
}

bool ItemFactory::FillValue(Item* item, std::string_view value, uint64_t hash_seed) {
  assert(item->is_cold());
  if (!value.starts_with(static_cast<char>(item->type_))) return false;
  if (item->type_ != Type::kString) {
    Result<ItemPtr> decoded = DecodeValue({}, value, hash_seed);
    return decoded && MoveValue(item, decoded->release());
  }
  if (value.size() - 1 != item->value_size_) return false;
  const size_t capacity = BufferCapacity(value.size() - 1);
  assert(!IsMappedBuffer(capacity));  // Such a value has blocks.
  char* const bytes = AllocateBuffer(capacity);
  value.copy(bytes, value.size(), 1);
  item->set_external(bytes, capacity);
  WithLocation(item, AsLoaded(item->location()));
  return true;
}

bool ItemFactory::MoveValue(Item* item, Item* owned_source) {
  assert(item->is_cold());
  ItemPtr source(owned_source);
  if (source->type_ != item->type_ || source->is_inline() || source->has_note()) return false;
  if (item->type_ == Type::kFamily && &source->family_type() != &item->family_type()) return false;
  if (item->type_ == Type::kString) {
    if (source->value_size_ != item->value_size_) return false;
    item->set_external(static_cast<char*>(source->pointer()), source->external_capacity());
  } else {
    item->Store(item->pointer_offset(), source->pointer());  // Also an embedded collection.
  }
  std::free(source.release());
  WithLocation(item, AsLoaded(item->location()));
  return true;
}

}  // namespace storage
