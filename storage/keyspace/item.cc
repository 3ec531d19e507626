#include "storage/keyspace/item.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <memory>
#include <new>
#include <utility>

#include "storage/keyspace/allocation.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/stand_in_value.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/number.h"
#include "storage/types/stream.h"

namespace storage {
namespace {

// Redis reports strings up to this length as "embstr".
constexpr size_t kEmbeddedStringBytes = 44;

constexpr size_t kZeroedBufferBytes = 1 << 20;  // A string that grows to this gets zeroed memory.

using NoteSize = uint16_t;
static_assert(kTagsMax * (kTagBytesMax + 2) + 64 <= UINT16_MAX);

char* NewNote(std::string_view packed) {
  if (packed.empty()) return nullptr;
  const auto size = static_cast<NoteSize>(packed.size());
  char* note = AllocateBuffer(AllocationBytes(sizeof size + size));
  std::memcpy(note, &size, sizeof size);
  std::memcpy(note + sizeof size, packed.data(), size);
  return note;
}

template <typename Value>
Value& Embedded(char* word) {
  static_assert(sizeof(Value) == sizeof(void*) && alignof(Value) == 1);
  return *reinterpret_cast<Value*>(word);
}

// Calls `visit` with the value of an item that is no string.
size_t MeasureValue(const Item& item, const auto& visit) {
  switch (item.type()) {
    case Type::kList:
      return visit(item.list());
    case Type::kSet:
      return visit(item.set());
    case Type::kSortedSet:
      return visit(item.sorted_set());
    case Type::kHash:
      return visit(item.hash());
    case Type::kStream:
      return visit(item.stream());
    case Type::kFamily:
      return visit(item.family());
    case Type::kString:
      break;
  }
  return 0;
}

}  // namespace

std::string_view ItemHead::packed_note() const {
  if (!has_note()) return {};
  NoteSize size = 0;
  std::memcpy(&size, note_pointer(), sizeof size);
  return {note_pointer() + sizeof size, size};
}

Note ItemHead::note() const { return Note::Unpack(packed_note()); }

bool ItemHead::is_leased(int64_t now_ms) const { return has_note() && note().lease.IsLive(now_ms); }

int64_t ItemHead::stale_until_ms() const {
  const int64_t deadline_ms = std::max<int64_t>(expire_at_ms(), 0);
  return deadline_ms +
         std::min(type_ == Type::kString ? note().stale_ms : 0, INT64_MAX - deadline_ms);
}

int64_t ItemHead::NoteEndMs() const {
  return expires() ? std::max(stale_until_ms(), note().lease.until_ms) : kNoExpiry;
}

Hash& Item::hash() {
  assert(type_ == Type::kHash && !needs_load());
  return Embedded<Hash>(bytes() + kCollectionOffset);
}
List& Item::list() {
  assert(type_ == Type::kList && !needs_load());
  return Embedded<List>(bytes() + kCollectionOffset);
}
Set& Item::set() {
  assert(type_ == Type::kSet && !needs_load());
  return Embedded<Set>(bytes() + kCollectionOffset);
}
SortedSet& Item::sorted_set() {
  assert(type_ == Type::kSortedSet && !needs_load());
  return Embedded<SortedSet>(bytes() + kCollectionOffset);
}
Stream& Item::stream() {
  assert(type_ == Type::kStream);
  return *static_cast<Stream*>(pointer());
}
FamilyValue& Item::family() {
  assert(type_ == Type::kFamily && !needs_load());
  return *static_cast<FamilyValue*>(pointer());
}
// A cold item keeps the type in place of the value.
const FamilyType& ItemHead::family_type() const {
  assert(type_ == Type::kFamily);
  if (is_compressed_) return *compressed().dictionary().family();
  return is_cold() ? *static_cast<const FamilyType*>(pointer()) : loaded().family().type();
}
const FamilyValue& Item::family() const { return const_cast<Item*>(this)->family(); }
const Hash& Item::hash() const { return const_cast<Item*>(this)->hash(); }
const List& Item::list() const { return const_cast<Item*>(this)->list(); }
const Set& Item::set() const { return const_cast<Item*>(this)->set(); }
const SortedSet& Item::sorted_set() const { return const_cast<Item*>(this)->sorted_set(); }
const Stream& Item::stream() const { return const_cast<Item*>(this)->stream(); }

const char* Item::encoding() const {
  switch (type_) {
    case Type::kString:
      if (has_flag(kGrown)) return "raw";  // Also when it is a number.
      if (ParseInteger(string())) return "int";
      return value_size_ > kEmbeddedStringBytes ? "raw" : "embstr";
    case Type::kList:
      return list().encoding();
    case Type::kSet:
      return set().encoding();
    case Type::kSortedSet:
      return sorted_set().encoding();
    case Type::kHash:
      return hash().encoding();
    case Type::kStream:
      return stream().encoding();
    case Type::kFamily:
      return "raw";
  }
  return "unknown";
}

bool ItemHead::is_packed() const {
  switch (type_) {
    case Type::kList:
      return loaded().list().packed();
    case Type::kSet:
      return loaded().set().packed();
    case Type::kSortedSet:
      return loaded().sorted_set().packed();
    case Type::kHash:
      return loaded().hash().packed();
    case Type::kFamily:
      return !loaded().family().uses_journal();
    case Type::kString:
    case Type::kStream:
      break;
  }
  return false;
}

const void* ItemHead::value_address() const {
  if (needs_load()) return nullptr;
  return type_ != Type::kFamily && (is_inline() || is_packed()) ? nullptr : pointer();
}

size_t ItemHead::allocated_bytes() const {
  if (allocated_units_ != 0) return size_t{allocated_units_} * 16;
  return AllocationBytes(size_t{key_offset_} + key_size_);  // Such a long key has no inline value.
}

size_t ItemHead::memory_bytes() const {
  const size_t bytes = allocated_bytes() + value_bytes();
  if (has_note()) [[unlikely]]
    return bytes + AllocationBytes(sizeof(NoteSize) + packed_note().size());
  return bytes;
}

size_t ItemHead::value_bytes() const {
  if (type_ == Type::kString) return has_flag(kExternal) ? external_capacity() : 0;
  if (is_compressed_) return compressed().memory_bytes();
  if (is_cold()) return 0;
  return MeasureValue(loaded(), [](const auto& value) { return value.memory_bytes(); });
}

size_t ItemHead::value_size() const {
  if (type_ == Type::kString) return value_size_;
  if (is_compressed_) return compressed().encoded_bytes();
  if (is_cold()) return location().value_bytes();
  return MeasureValue(loaded(), [](const auto& value) { return value.size(); });
}

bool ItemHead::is_empty_collection() const {
  return type_ != Type::kString && type_ < Type::kFamily && !needs_load() && value_size() == 0;
}

Item* ItemFactory::NewShell(std::string_view key, Type type, uint8_t flags, size_t inline_bytes) {
  assert(key.size() <= UINT32_MAX);
  const size_t key_offset = Item::ExpiryOffset(type) + ((flags & Item::kExpirySlot) ? 8 : 0) +
                            ((flags & Item::kExternal) ? 16 : 0) +
                            ((flags & Item::kLocationSlot) ? sizeof(Location) : 0) +
                            ((flags & Item::kNoteSlot) ? 8 : 0);
  const size_t bytes = AllocationBytes(key_offset + key.size() + inline_bytes);
  Item* item = new (AllocateBuffer(bytes)) Item;
  item->type_ = type;
  item->flags_ = flags;
  item->key_offset_ = static_cast<uint8_t>(key_offset);
  item->allocated_units_ = bytes / 16 <= UINT8_MAX ? static_cast<uint8_t>(bytes / 16) : uint8_t{0};
  item->key_size_ = static_cast<uint32_t>(key.size());
  if (!key.empty()) std::memcpy(item->bytes() + key_offset, key.data(), key.size());
  return item;
}

Item* ItemFactory::NewString(std::string_view key, std::string_view value, int64_t expire_at_ms) {
  assert(value.size() <= UINT32_MAX);
  const bool is_inline = value.size() <= kInlineValueBytes && key.size() <= kInlineKeyBytes;
  const uint8_t expiry_flag = expire_at_ms == kNoExpiry ? uint8_t{0} : uint8_t{Item::kExpirySlot};
  const uint8_t flags =
      static_cast<uint8_t>(expiry_flag | (is_inline ? uint8_t{0} : uint8_t{Item::kExternal}));
  Item* item = NewShell(key, Type::kString, flags, is_inline ? value.size() : 0);
  if (expiry_flag != 0) item->set_expiry(expire_at_ms);
  if (!is_inline) {
    const size_t capacity = BufferCapacity(value.size());
    item->set_external(IsMappedBuffer(capacity) ? MapBuffer(capacity) : AllocateBuffer(capacity),
                       capacity);
  }
  item->value_size_ = static_cast<uint32_t>(value.size());
  if (!value.empty()) std::memcpy(MutableString(item), value.data(), value.size());
  return item;
}

Item* ItemFactory::AdoptCollection(std::string_view key, Type type, void* collection,
                                   int64_t expire_at_ms) {
  assert(type != Type::kString);
  const uint8_t flags = expire_at_ms == kNoExpiry ? uint8_t{0} : uint8_t{Item::kExpirySlot};
  Item* item = NewShell(key, type, flags, 0);
  if (flags != 0) item->set_expiry(expire_at_ms);
  GiveCollection(item, collection);
  return item;
}

// An embedded collection moves as bytes, so its former memory is freed without the destructor.
void ItemFactory::GiveCollection(Item* item, void* owned) {
  if (item->type_ >= Type::kFamily) return item->Store(item->pointer_offset(), owned);
  std::memcpy(item->bytes() + Item::kCollectionOffset, owned, sizeof(void*));
  ::operator delete(owned);
}

Item* ItemFactory::NewCollection(std::string_view key, Type type, uint64_t hash_seed) {
  assert(type != Type::kString);
  if (type == Type::kFamily) return NewFamily(key, new StandInValue, kNoExpiry);
  if (type == Type::kStream) return AdoptCollection(key, type, new Stream, kNoExpiry);
  Item* item = NewShell(key, type, 0, 0);
  if (type == Type::kList) new (&item->list()) List;
  if (type == Type::kSet) new (&item->set()) Set(hash_seed);
  if (type == Type::kSortedSet) new (&item->sorted_set()) SortedSet(hash_seed);
  if (type == Type::kHash) new (&item->hash()) Hash(hash_seed);
  return item;
}

Item* ItemFactory::CloneShell(const Item& item) {
  char* clone = AllocateBuffer(item.allocated_bytes());
  std::memcpy(clone, item.bytes(), item.allocated_bytes());
  Item* shell = reinterpret_cast<Item*>(clone);
  if (item.has_note()) shell->set_note_pointer(NewNote(item.packed_note()));
  return shell;
}

Item* ItemFactory::CloneSmall(const Item& item) {
  assert(item.is_inline() || item.is_packed());
  Item* clone = CloneShell(item);
  if (item.type_ == Type::kList) new (&clone->list()) List(item.list().Clone());
  if (item.type_ == Type::kSet) GiveCollection(clone, item.set().ClonePacked().release());
  if (item.type_ == Type::kSortedSet)
    GiveCollection(clone, item.sorted_set().ClonePacked().release());
  if (item.type_ == Type::kHash) new (&clone->hash()) Hash(item.hash().ClonePacked());
  if (item.type_ == Type::kFamily) GiveCollection(clone, item.family().Clone().release());
  return clone;
}

void ItemFactory::FreeValue(Item* item) {
  if (item->is_cold()) return;
  if (item->is_compressed_) return CompressedValue::Free()(&item->compressed());
  switch (item->type_) {
    case Type::kString:
      if (item->is_inline()) return;
      if (!IsMappedBuffer(item->external_capacity())) return std::free(item->pointer());
      return UnmapBuffer(MutableString(item), item->external_capacity());
    case Type::kList:
      return std::destroy_at(&item->list());
    case Type::kSet:
      return std::destroy_at(&item->set());
    case Type::kSortedSet:
      return std::destroy_at(&item->sorted_set());
    case Type::kHash:
      return std::destroy_at(&item->hash());
    case Type::kStream:
      delete &item->stream();
      return;
    case Type::kFamily:
      delete &item->family();
      return;
  }
}

void ItemFactory::Destroy(Item* item) {
  FreeValue(item);
  if (item->has_flag(Item::kNoteSlot)) std::free(item->note_pointer());
  std::free(item);
}

char* ItemFactory::MutableString(Item* item) {
  if (item->has_flag(Item::kExternal)) return static_cast<char*>(item->pointer());
  return item->bytes() + item->key_offset_ + item->key_size_;
}

bool ItemFactory::Overwrite(Item* item, std::string_view value) {
  if (item->type_ != Type::kString) return false;
  assert(!item->is_placed());
  // The database counts such a value as bulky.
  if (item->has_flag(Item::kGrown) && item->value_bytes() >= kHugeValueBytes) return false;
  size_t capacity = 0;
  size_t wanted = 0;
  if (item->has_flag(Item::kExternal)) {
    if (value.size() <= kInlineValueBytes && item->key_size_ <= kInlineKeyBytes) return false;
    capacity = item->external_capacity();
    wanted = value.size();
  } else {
    if (value.size() > kInlineValueBytes) return false;
    capacity = item->allocated_bytes();
    wanted = item->key_offset_ + item->key_size_ + value.size();
  }
  // A value that shrinks far below its allocation gives the memory back.
  if (wanted > capacity || (capacity > 128 && wanted * 2 < capacity)) return false;
  // The value may view this very item.
  if (!value.empty()) std::memmove(MutableString(item), value.data(), value.size());
  item->value_size_ = static_cast<uint32_t>(value.size());
  item->set_flag(Item::kGrown, false);
  return true;
}

size_t ItemFactory::CapacityOf(const Item& string) {
  if (!string.is_inline()) return string.external_capacity();
  return std::min(kInlineValueBytes,
                  string.allocated_bytes() - string.key_offset_ - string.key_size_);
}

size_t ItemFactory::GrowthBytes(const Item* or_null, size_t new_size) {
  const size_t capacity =
      or_null != nullptr && or_null->type_ == Type::kString ? CapacityOf(*or_null) : 0;
  if (new_size <= capacity) return 0;
  return GrownCapacity(new_size) - (IsMappedBuffer(capacity) ? capacity : 0);
}

Item* ItemFactory::Reserve(Item* item, size_t capacity, bool owns_buffer) {
  if (IsMappedBuffer(CapacityOf(*item))) {
    assert(owns_buffer);
    item->set_external(RemapBuffer(MutableString(item), CapacityOf(*item), capacity), capacity);
    return item;
  }
  char* grown = IsMappedBuffer(capacity) ? MapBuffer(capacity)
                                         : AllocateBuffer(capacity, capacity >= kZeroedBufferBytes);
  std::memcpy(grown, MutableString(item), item->value_size_);
  if (item->is_inline()) {
    const auto flags = static_cast<uint8_t>(item->flags_ | Item::kExternal);
    Item* moved = NewShell(item->key(), Type::kString, flags, 0);
    if (item->has_flag(Item::kExpirySlot)) moved->set_expiry(item->expire_at_ms());
    if (item->has_flag(Item::kNoteSlot)) moved->set_note_pointer(item->note_pointer());
    moved->InheritFrom(*item);
    moved->value_size_ = item->value_size_;
    std::free(std::exchange(item, moved));
  } else if (owns_buffer) {
    std::free(item->pointer());
  }
  item->set_external(grown, capacity);
  return item;
}

Item* ItemFactory::Resize(Item* item, size_t size, bool owns_buffer) {
  assert(item->type_ == Type::kString);
  assert(size <= UINT32_MAX);
  const size_t old_size = item->value_size_;
  size_t dirty_end = size;  // The bytes from here on are already zero.
  if (const size_t capacity = CapacityOf(*item); size > capacity) {
    item = Reserve(item, GrownCapacity(size), owns_buffer);
    if (item->external_capacity() >= kZeroedBufferBytes) dirty_end = capacity;
  }
  if (dirty_end > old_size) std::memset(MutableString(item) + old_size, 0, dirty_end - old_size);
  item->value_size_ = static_cast<uint32_t>(size);
  item->set_flag(Item::kGrown, true);
  return item;
}

Item* ItemFactory::AppendPiece(Item* item, std::string_view bytes, size_t final_size) {
  const size_t size = item->value_size_ + bytes.size();
  if (item->is_inline() && size <= kInlineValueBytes) {
    Item* longer = NewString(item->key(), std::string(item->string()).append(bytes), kNoExpiry);
    Destroy(item);
    return longer;
  }
  if (size > CapacityOf(*item)) {
    const size_t wanted = std::max(size, std::min(final_size, kHeapStringBytesMax + 1));
    item = Reserve(item, final_size < size ? GrownCapacity(size) : BufferCapacity(wanted),
                   /*owns_buffer=*/true);
  }
  bytes.copy(MutableString(item) + item->value_size_, bytes.size());
  item->value_size_ = static_cast<uint32_t>(size);
  return item;
}

Item* ItemFactory::Reshape(Item* item, std::string_view key, bool expiry_slot, uint8_t more_slots) {
  // An inline value becomes external if the new key is too long. An external one stays external.
  const bool was_inline = item->type_ == Type::kString && !item->has_flag(Item::kExternal);
  const bool stays_inline = was_inline && key.size() <= kInlineKeyBytes &&
                            (more_slots & (Item::kLocationSlot | Item::kExternal)) == 0;
  const bool external = item->type_ == Type::kString && !stays_inline;
  auto flags = static_cast<uint8_t>(item->flags_ & ~(Item::kExpirySlot | Item::kExternal));
  if (expiry_slot) flags = static_cast<uint8_t>(flags | Item::kExpirySlot);
  if (external) flags = static_cast<uint8_t>(flags | Item::kExternal);
  flags |= more_slots;

  Item* shaped = NewShell(key, item->type_, flags, stays_inline ? item->value_size_ : 0);
  shaped->InheritFrom(*item);
  shaped->is_compressed_ = item->is_compressed_;
  if (expiry_slot) shaped->set_expiry(item->expire_at_ms());
  if (shaped->has_flag(Item::kLocationSlot))
    shaped->Store(shaped->location_offset(), item->location());
  if (shaped->has_flag(Item::kNoteSlot))
    shaped->set_note_pointer(item->has_note() ? item->note_pointer() : nullptr);
  if (item->type_ != Type::kString) {
    // This also relocates an embedded collection, which is one word.
    shaped->Store<void*>(shaped->pointer_offset(), item->pointer());
    std::free(item);
    return shaped;
  }
  shaped->value_size_ = item->value_size_;
  if (!external) {
    std::memcpy(MutableString(shaped), MutableString(item), item->value_size_);
  } else if (!was_inline) {
    shaped->set_external(static_cast<char*>(item->pointer()), item->external_capacity());
  } else {
    const size_t capacity = AllocationBytes(item->value_size_);
    shaped->set_external(AllocateBuffer(capacity), capacity);
    std::memcpy(MutableString(shaped), MutableString(item), item->value_size_);
  }
  std::free(item);
  return shaped;
}

Item* ItemFactory::Rekey(Item* item, std::string_view key) {
  return Reshape(item, key, item->expires());
}

Item* ItemFactory::WithExpiry(Item* item, int64_t expire_at_ms) {
  if (!item->has_flag(Item::kExpirySlot)) {
    if (expire_at_ms == kNoExpiry) return item;
    item = Reshape(item, item->key(), true);
  }
  // The slot is never removed, so setting and clearing an expiry does not move the item each time.
  item->set_expiry(expire_at_ms);
  return item;
}

Item* ItemFactory::WithNote(Item* item, std::string_view packed) {
  char* const note = NewNote(packed);
  if (!item->has_flag(Item::kNoteSlot)) {
    if (note == nullptr) return item;
    item = Reshape(item, item->key(), item->has_flag(Item::kExpirySlot), Item::kNoteSlot);
  }
  std::free(item->note_pointer());
  item->set_note_pointer(note);
  return item;
}

// The functions of ItemHead and ItemFactory that deal with values on disk.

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
