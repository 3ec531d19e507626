// One key with its value; table slots point to items. A short string is stored in the item. A
// list, set, sorted set or hash is one word, and is embedded. Other values are pointers.
//
// An item is one allocation, so that reading a short string costs one cache miss:
//   header (16 bytes) | expiry i64, if it ever had one | value pointer, unless inline |
//   location, if it ever had one | note pointer, if it ever had a note | key | inline value
#pragma once

#include <cassert>
#include <cstdint>
#include <cstring>
#include <new>
#include <string_view>

#include "storage/tier/dictionary.h"
#include "storage/tier/location.h"

namespace storage {

class FamilyValue;
class Hash;
class Item;
class List;
class Set;
class SortedSet;
class Stream;
struct FamilyType;
struct Note;

// As in RDB's and TYPE's order; values are stored in checkpoints and never change.
enum class Type : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSet = 3,
  kHash = 4,
  kFamily = 5,  // A FamilyValue. Redis calls it a module's value.
  kStream = 6,
};

inline constexpr int64_t kNoExpiry = -1;

// The part of an item that is always in memory. It gives no access to the value, which may be on
// disk or compressed. Lookups and scans return this type, so code that forgets to load a value does
// not compile.
class ItemHead {
 public:
  ItemHead(const ItemHead&) = delete;
  ItemHead& operator=(const ItemHead&) = delete;

  Type type() const { return type_; }
  std::string_view key() const { return {bytes() + key_offset_, key_size_}; }
  int64_t expire_at_ms() const {  // Unix time, or kNoExpiry.
    return (flags_ & kExpirySlot) ? Load<int64_t>(ExpiryOffset(type_)) : kNoExpiry;
  }
  bool expires() const { return expire_at_ms() != kNoExpiry; }
  // True for a hash with field deadlines.
  bool fields_expire() const { return (flags_ & kFieldsExpire) != 0; }
  // False if neither the key nor any field can expire.
  bool may_expire() const { return (flags_ & (kExpirySlot | kFieldsExpire)) != 0; }

  bool has_note() const { return has_flag(kNoteSlot) && note_pointer() != nullptr; }
  Note note() const;  // Empty if it has none. It views the item.
  // A hidden item holds a lease on a missing key, or a stale value. It counts as expired for all
  // but the cache commands.
  bool hidden() const { return has_note() && expire_at_ms() == kHiddenExpiry; }
  bool is_leased(int64_t now_ms) const;
  // When neither its value, fresh or stale, nor its lease is of any use. May be kNoExpiry.
  int64_t discard_at_ms() const { return has_note() ? NoteEndMs() : expire_at_ms(); }
  int64_t stale_until_ms() const;  // Requires expires().

  // A placed value has a copy in a value file, and a cold one is only there; see ValueTier.
  Location location() const {
    return has_flag(kLocationSlot) ? Load<Location>(location_offset()) : Location();
  }
  bool is_placed() const { return has_flag(kLocationSlot) && location().file != 0; }
  bool is_cold() const { return has_flag(kLocationSlot) && location().is_cold; }
  bool is_compressed() const { return is_compressed_; }  // It is in memory then; see Compressor.
  bool needs_load() const { return is_compressed_ || is_cold(); }
  bool is_droppable() const { return is_placed() && !is_cold(); }
  // The value is lost, or was found to be unreadable. It is cold then.
  bool lacks_value() const { return location().is_unreadable || location().is_lost(); }
  bool changes_in_place() const { return type_ != Type::kString || has_flag(kGrown); }
  const FamilyType& family_type() const;  // Requires Type::kFamily.

  // For a caller that knows the value to need no load. Others use ValueTier.
  inline Item& loaded();
  inline const Item& loaded() const;
  inline const Item& resident() const;  // It may be compressed, which only EncodeValue accepts.
  CompressedValue& compressed() const {
    assert(is_compressed_);
    return *static_cast<CompressedValue*>(pointer());
  }

  // 24 bits for eviction: an access clock or counter. The keyspace carries them and never reads
  // them.
  uint32_t access() const {
    return uint32_t{access_[0]} | uint32_t{access_[1]} << 8 | uint32_t{access_[2]} << 16;
  }
  void set_access(uint32_t access) {
    access_[0] = static_cast<uint8_t>(access);
    access_[1] = static_cast<uint8_t>(access >> 8);
    access_[2] = static_cast<uint8_t>(access >> 16);
  }

  // The size of the item and its value, as the allocator rounds it.
  size_t memory_bytes() const;
  size_t value_bytes() const;  // The part of that which is the value's own allocations.
  // The same without compression.
  size_t plain_value_bytes() const {
    return is_compressed_ ? compressed().plain_bytes() : value_bytes();
  }
  // Its share of Keyspace::full_bytes. Clients must not learn it, because the size of a compressed
  // value depends on other keys.
  size_t stored_bytes() const {
    return memory_bytes() + (is_cold() ? location().value_bytes() : 0);
  }
  // About what memory_bytes is once the value is loaded.
  size_t full_bytes() const {
    return stored_bytes() + (is_compressed_ ? plain_value_bytes() - value_bytes() : 0);
  }
  // Elements of a collection, bytes of a string or of a collection that needs a load.
  size_t value_size() const;
  // The same, but a cold collection gives its elements too. 0: only the value can tell.
  size_t known_length() const;
  size_t loaded_bytes() const;  // As full_bytes, but exact for most values.
  // True for a list, set, sorted set or hash without elements. A keyspace must not hold one.
  bool is_empty_collection() const;
  // Identifies the value while the item moves. Null if it is inline, packed or needs a load.
  const void* value_address() const;

 private:
  friend class Database;
  friend class Item;
  friend class ItemFactory;
  friend class CaptureWalk;
  friend class Compressor;
  friend class Keyspace;
  friend class Defragmenter;
  friend class UndoLog;

  static constexpr size_t kHeaderBytes = 16;
  static constexpr size_t kQueueEntryBytes = 32;
  static constexpr int64_t kHiddenExpiry = 0;
  // A collection's pointer overlays value_size_ and ends 4 bytes after the header.
  static constexpr size_t kCollectionOffset = 12;
  enum Flag : uint8_t {
    kExpirySlot = 1,  // The item has an expiry field, which may hold kNoExpiry.
    kExternal = 2,    // A string whose bytes are an allocation of their own.
    kGrown = 4,       // Written to in place (APPEND, SETRANGE): its encoding is raw, as in Redis.
    kPersisted = 8,   // A checkpoint may hold the key, so its deletion must leave a tombstone.
    kFieldsExpire = 16,   // See fields_expire(). The database maintains it.
    kCovered = 32,        // The active UndoLog can restore the key, whatever happens to this item.
    kNoteSlot = 64,       // The item has a pointer to a note, which may be null.
    kLocationSlot = 128,  // The item has a field for a Location, which may name no file.
  };

  // It replaces the pointer of a cold list, set, sorted set or hash. 0: unknown.
  struct ColdSizes {
    uint32_t length;
    uint32_t value_bytes;
  };

  // The capture epoch of the last change, or 0 if the item is clean. See KeyspaceState::epoch.
  uint8_t epoch() const { return epoch_; }

  ItemHead() = default;

  size_t queued_bytes() const;  // What it counts for in the Compressor's queue.
  void CountUse() {
    if (is_queued_ && uses_ != 3) uses_ = (uses_ + 1) & 3;
  }
  // For an item that takes the place of another.
  void InheritFrom(const ItemHead& other) {
    epoch_ = other.epoch_;
    is_queued_ = other.is_queued_;
    uses_ = other.uses_;
    set_access(other.access());
  }

  bool is_inline() const { return type_ == Type::kString && !has_flag(kExternal); }
  bool is_packed() const;  // A collection in a compact encoding, or a small value of a family.

  // The allocation continues behind the head, and std::launder tells that to the compiler's checks.
  char* bytes() { return std::launder(reinterpret_cast<char*>(this)); }
  const char* bytes() const { return reinterpret_cast<const char*>(this); }
  template <typename T>
  T Load(size_t offset) const {
    T value;
    std::memcpy(&value, bytes() + offset, sizeof(T));
    return value;
  }
  template <typename T>
  void Store(size_t offset, T value) {
    std::memcpy(bytes() + offset, &value, sizeof(T));
  }

  bool has_flag(Flag flag) const { return (flags_ & flag) != 0; }
  void set_flag(Flag flag, bool on) {
    flags_ = static_cast<uint8_t>(on ? flags_ | flag : flags_ & ~flag);
  }

  static constexpr size_t ExpiryOffset(Type type) {
    return type == Type::kString ? kHeaderBytes : kCollectionOffset + sizeof(void*);
  }
  void set_expiry(int64_t at_ms) { Store(ExpiryOffset(type_), at_ms); }  // Requires kExpirySlot.
  // Only external strings and collections have a pointer, external strings also a capacity.
  size_t pointer_offset() const {
    if (type_ != Type::kString) return kCollectionOffset;
    return kHeaderBytes + ((flags_ & kExpirySlot) ? 8 : 0);
  }
  void* pointer() const { return Load<void*>(pointer_offset()); }
  const char* external_bytes() const { return static_cast<const char*>(pointer()); }
  size_t external_capacity() const { return Load<uint64_t>(pointer_offset() + 8); }
  void set_external(char* value, size_t capacity) {
    Store<void*>(pointer_offset(), value);
    Store<uint64_t>(pointer_offset() + 8, capacity);
  }
  size_t allocated_bytes() const;
  size_t location_offset() const {
    return ExpiryOffset(type_) + (has_flag(kExpirySlot) ? 8 : 0) + (has_flag(kExternal) ? 16 : 0);
  }

  // A note is an allocation of its own:  size u16 | Note::Pack
  char* note_pointer() const { return Load<char*>(key_offset_ - sizeof(char*)); }
  void set_note_pointer(char* note) { Store(key_offset_ - sizeof(char*), note); }
  std::string_view packed_note() const;
  int64_t NoteEndMs() const;

  Type type_ : 4 = Type::kString;
  bool is_compressed_ : 1 = false;  // The value's pointer is that of a CompressedValue.
  bool is_queued_ : 1 = false;      // See Compressor, also for the next.
  uint8_t uses_ : 2 = 0;
  uint8_t flags_ = 0;
  uint8_t epoch_ = 0;
  uint8_t key_offset_ = 0;
  uint8_t access_[3] = {0, 0, 0};
  uint8_t allocated_units_ = 0;  // Units of 16 bytes. 0: too large, derived from the key's size.
  uint32_t key_size_ = 0;
  uint32_t value_size_ = 0;  // Strings only.
};

// An item with its value. Only the keyspace's own code and commands that need no value meet one
// that needs a load.
class Item : public ItemHead {
 public:
  // Each requires the type it names.
  std::string_view string() const {
    assert(type_ == Type::kString);
    if (!has_flag(kExternal)) return {bytes() + key_offset_ + key_size_, value_size_};
    assert(external_bytes() != nullptr && !is_compressed_);
    return {external_bytes(), value_size_};
  }
  Hash& hash();
  List& list();
  Set& set();
  SortedSet& sorted_set();
  Stream& stream();
  FamilyValue& family();
  const Hash& hash() const;
  const List& list() const;
  const Set& set() const;
  const SortedSet& sorted_set() const;
  const Stream& stream() const;
  const FamilyValue& family() const;

  const char* encoding() const;  // As OBJECT ENCODING names it.

 private:
  friend class ItemFactory;

  Item() = default;
};

static_assert(sizeof(Item) == 16);

inline Item& ItemHead::loaded() {
  assert(!needs_load());
  return static_cast<Item&>(*this);
}
inline const Item& ItemHead::resident() const {
  assert(!is_cold());
  return static_cast<const Item&>(*this);
}
inline const Item& ItemHead::loaded() const { return const_cast<ItemHead*>(this)->loaded(); }

// Creates, resizes and frees items. It is a separate class to keep Item's interface small.
class ItemFactory {
 public:
  static constexpr size_t kInlineValueBytes = 448;
  static constexpr size_t kInlineKeyBytes = 2048;

  static Item* NewString(std::string_view key, std::string_view value, int64_t expire_at_ms);
  // An empty collection; the seed is for its own hash table. For Type::kFamily it holds a stand-in.
  static Item* NewCollection(std::string_view key, Type type, uint64_t hash_seed);
  // Takes ownership of `collection`, which must be of the class that `type` names.
  static Item* AdoptCollection(std::string_view key, Type type, void* collection,
                               int64_t expire_at_ms);
  static Item* NewFamily(std::string_view key, FamilyValue* owned, int64_t expire_at_ms) {
    return AdoptCollection(key, Type::kFamily, owned, expire_at_ms);
  }
  static void Destroy(Item* item);

  // Writes a string's new value where the old one is; false if it does not fit or would waste much.
  static bool Overwrite(Item* item, std::string_view value);
  // Truncates or zero-pads a string to `size`, with spare capacity. The item may move. Without
  // `owns_buffer`, an outgrown buffer is not freed, and must not be mapped.
  static Item* Resize(Item* item, size_t size, bool owns_buffer = true);
  static char* MutableString(Item* item);
  // The bytes that Database::WriteString allocates to give a string, or a missing key, this size.
  static size_t GrowthBytes(const Item* or_null, size_t new_size);
  // Appends to a string that is being decoded, and has no expiry or note. The item may move.
  // `final_size` is untrusted, and 0 if it is unknown.
  static Item* AppendPiece(Item* item, std::string_view bytes, size_t final_size);

  // Change the key or expiry and keep the value, access bits and flags. The old item is freed
  // unless it is changed in place. That invalidates references to an embedded value.
  static Item* Rekey(Item* item, std::string_view key);
  static Item* WithExpiry(Item* item, int64_t expire_at_ms);
  // Takes the result of Note::Pack. The item moves only when it gets its first note.
  static Item* WithNote(Item* item, std::string_view packed);
  // The item moves only when it gets its first location. An inline string leaves it then.
  static Item* WithLocation(Item* item, const Location& location);

  struct Cold {
    Type type;
    const FamilyType* family;
    uint32_t length;
    int64_t expire_at_ms;
    Location location;
  };
  static Item* NewCold(std::string_view key, const Cold& cold);
  static Item* CloneCold(const ItemHead& item) {
    return CloneShell(static_cast<const Item&>(item));
  }
  // These make a placed item cold, and warm again. FillValue takes a ValueRead's value, and returns
  // false if it is not that of the item.
  static void DropValue(Item* item);
  static bool FillValue(Item* item, std::string_view value, uint64_t hash_seed);
  // The same for a decoded value without a note.
  static bool MoveValue(Item* item, Item* owned_source);

  // Replaces a value that is in memory. The item moves only if it has an inline string.
  static Item* WithCompressed(Item* item, CompressedPtr value);
  static void Expand(Item* item, uint64_t hash_seed);  // It does not free the compressed value.
  static Item* CloneExpanded(const ItemHead& compressed, uint64_t hash_seed);

 private:
  friend class UndoLog;

  static Item* CloneShell(const Item& item);  // The clone shares the value, but not the note.
  static Item* CloneSmall(const Item& item);  // An inline string or a packed collection.
  static Item* NewShell(std::string_view key, Type type, uint8_t flags, size_t inline_bytes);
  static Item* Reshape(Item* item, std::string_view key, bool expiry_slot, uint8_t more_slots = 0);
  static size_t CapacityOf(const Item& string);
  static Item* Reserve(Item* item, size_t capacity, bool owns_buffer);
  static void GiveCollection(Item* item, void* owned);
  static void FreeValue(Item* item);
};

}  // namespace storage
