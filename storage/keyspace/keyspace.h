// The keys and values of one partition: its databases, expiry marks, memory accounting, and what
// changed since the last checkpoint.
//
// One thread owns it. It consults no clock and never expires or evicts by itself: the caller
// decides, and deletes. Iteration is in hash order, which never changes while the keyspace lives:
// the table grows one small segment at a time (extendible hashing), so no operation pauses at any
// size, and SCAN needs no trick.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "storage/keyspace/item.h"
#include "storage/keyspace/key_index.h"
#include "storage/keyspace/keyspace_state.h"
#include "storage/keyspace/table.h"

namespace storage {

class NoteIndex;
struct DeleteNoteIndex {
  void operator()(NoteIndex* index) const;
};

class SlotIndex;
struct DeleteSlotIndex {
  void operator()(SlotIndex* index) const;
};

class ValueReader;
class ValueTier;
struct DeleteValueTier {
  void operator()(ValueTier* tier) const;
};

// What values count for under `tiering`; see Keyspace::charged_bytes.
struct TierRates {
  double resident_share = 1;        // Of the values, this much should fit into memory.
  double memory_per_disk_byte = 0;  // The memory limit divided by the data that fits on disk.
  bool may_write = true;            // False: values without a location must fit into memory.
};

// Which limit decides Keyspace::charged_bytes, and thus what an eviction must free.
enum class Scarcity : uint8_t {
  kMemory,     // All values count as memory.
  kKeyMemory,  // That of keys, and of the values that cannot leave.
  kUnplaced,   // The same together with the values that are in no file.
  kDisk,
};

// A count of keys that are not hidden.
struct KeyTally {
  size_t keys = 0;
  size_t expiring = 0;

  static KeyTally Of(const ItemHead* item) {
    if (item == nullptr || item->hidden()) return {};
    return {.keys = 1, .expiring = item->expires() ? 1U : 0U};
  }
  void Add(const KeyTally& other) { *this = {keys + other.keys, expiring + other.expiring}; }
  void Subtract(const KeyTally& other) {
    *this = {keys - std::min(keys, other.keys), expiring - std::min(expiring, other.expiring)};
  }
};

class Database {
 public:
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // Null if the key is not there. The pointer lives until the next change to this database. The
  // value may be cold; see ValueTier.
  ItemHead* Find(const HashedKey& key) { return LookUp(key).item; }
  const ItemHead* Find(const HashedKey& key) const {
    return const_cast<Database*>(this)->Find(key);
  }
  // For a value that is known to be in memory: a running command's, or one in the ledger.
  Item* FindLoaded(const HashedKey& key) {
    ItemHead* const item = Find(key);
    return item != nullptr ? &item->loaded() : nullptr;
  }
  const Item* FindLoaded(const HashedKey& key) const {
    return const_cast<Database*>(this)->FindLoaded(key);
  }

  // The result of a key lookup, for reuse by a write. Valid until the next change to this database.
  struct Lookup {
    Item* item = nullptr;     // Null if the key does not exist.
    Table::SlotRef ref = {};  // Optional: a write that needs it finds it by the item's address.
  };
  Lookup LookUp(const HashedKey& key) {
    const Table::SlotRef ref = table_.Find(key.hash, key.key);
    return {.item = ref ? ref.item() : nullptr, .ref = ref};
  }

  // A pipeline calls Prefetch for all its keys, then PrefetchItem for all, then Find.
  void PrefetchDirectory(uint64_t hash) const { table_.PrefetchDirectory(hash); }
  void Prefetch(uint64_t hash) const { table_.Prefetch(hash); }  // The bucket.
  // That many cache lines of the item, after the bucket.
  void PrefetchItem(uint64_t hash, size_t lines = 1) const { table_.PrefetchItem(hash, lines); }
  void PrefetchValue(uint64_t hash) const;  // After the item, if the value is apart from it.
  uint64_t hash_seed() const { return table_.hash_seed(); }

  // Creates the key or replaces its value, whatever its type was. Clears the expiry and the note
  // unless `keep_expiry`. This and every other change to a value, name or expiry ends a lease.
  Item* PutString(const HashedKey& key, std::string_view value, bool keep_expiry = false);
  // The same with a new expiry, in one step; cheaper than PutString and SetExpiry.
  Item* PutStringUntil(const HashedKey& key, std::string_view value, int64_t expire_at_ms);
  // Like PutStringUntil, for a key that the caller has looked up. Accepts kNoExpiry.
  Item* PutStringAt(const Lookup& old, const HashedKey& key, std::string_view value,
                    int64_t expire_at_ms);
  // Writes `bytes` at `offset` of the string, filling any gap with zeros. Creates a missing key and
  // keeps the expiry. Spare capacity makes repeated appends cheap.
  Item* WriteString(const HashedKey& key, size_t offset, std::string_view bytes);
  // Creates an empty collection (not a string) under a key that does not exist.
  Item* Create(const HashedKey& key, Type type);
  // Like Create, but replaces any existing value.
  Item* Replace(const HashedKey& key, Type type);
  // Takes an item that was made elsewhere (RESTORE), under a key that does not exist.
  Item* Insert(const HashedKey& key, Item* item);
  bool Delete(const HashedKey& key);
  // Removes a key of the ledger and returns its item, or null. It cannot be undone. The value may
  // be frozen, so the caller must Insert it again.
  Item* Take(const HashedKey& key);
  // Moves the value and its expiry to `to`, replacing what was there. `from` must exist.
  void Rename(const HashedKey& from, const HashedKey& to);
  // Moves the key to another database, where it must not exist.
  void MoveTo(Database& target, const HashedKey& key);

  // These two calls bracket every in-place change to a collection. BeginChange marks the item
  // dirty, and tells a running checkpoint, the undo log and the observer. EndChange
  // accounts the memory and deletes the item if its collection is empty, which invalidates the
  // pointer.
  void BeginChange(Item* item, const HashedKey& key);
  void EndChange(Item* item, const HashedKey& key);

  // kNoExpiry clears. May move the item: use the returned pointer.
  Item* SetExpiry(Item* item, const HashedKey& key, int64_t expire_at_ms);

  // Replaces the note. May move the item. A hidden item must keep a note.
  Item* Annotate(Item* item, const HashedKey& key, const Note& note);
  // Makes the key a hidden item with this note, whose `stale_ms` is a Unix time. If that is 0, the
  // value is dropped, and the key need not exist.
  Item* Hide(const HashedKey& key, const Note& note);
  // Visits the keys with this tag in hash order, from `cursor` (0: the start), until `visit`
  // returns false. Returns the next cursor, or 0 at the end. `visit` must not change the database.
  uint64_t ScanTagged(std::string_view tag, uint64_t cursor,
                      base::FunctionRef<bool(const ItemHead&)> visit) const;
  bool has_notes() const { return notes_ != nullptr; }  // False: no item has had one.
  NoteIndex& notes();
  KeyIndex* key_index() { return key_index_.get(); }  // Null: there is none.
  void set_key_index(std::unique_ptr<KeyIndex> index) { key_index_ = std::move(index); }
  // Its memory counts as that of the tables.
  void set_key_index_bytes(size_t bytes) {
    state_.table_bytes += bytes - std::exchange(key_index_bytes_, bytes);
  }

  size_t size() const { return table_.size(); }  // Keys, expired and hidden ones included.
  size_t hidden_size() const;
  KeyTally Visible() const;  // Without the hidden and the foreign keys.
  // See Keyspace::SetForeign. The code that changes a foreign key must update this.
  KeyTally& foreign() { return foreign_; }
  const KeyTally& foreign() const { return foreign_; }
  size_t expiring_size() const { return expiring_.size(); }  // Keys with an expiry.
  size_t item_bytes() const { return item_bytes_; }          // Keys and values.
  size_t cold_bytes() const { return places_.tally.cold_bytes; }
  const std::set<std::string>& unreadable_keys() const { return places_.unreadable_keys; }
  size_t table_bytes() const;
  // Returns the average time to live of a sample, or 0 if no key expires.
  int64_t average_expiry_ms(int64_t now_ms) const;

  // Visits about `count` keys or more from `cursor` (0: the start). Returns the next cursor, or 0
  // at the end. Every key present from the first call to the last is visited at least once. A
  // cursor has at most 53 bits. `visit` must not change the database.
  using Visitor = base::FunctionRef<void(const ItemHead&)>;
  uint64_t Scan(uint64_t cursor, size_t count, Visitor visit) const;
  // Keys with a lower hash were visited before a scan came to `cursor`.
  static uint64_t HashAt(uint64_t cursor) { return cursor << kCursorShift; }
  // A key chosen at random; null when empty. `random` is any 64 random bits.
  const ItemHead* Random(uint64_t random) const;
  // Visits up to about `count` keys that have an expiry, from `cursor` on; for active expiry. Same
  // cursor rules.
  uint64_t ScanExpiring(uint64_t cursor, size_t count, Visitor visit) const;
  // The same for hashes with field deadlines.
  size_t hashes_expiring_size() const { return hashes_expiring_.size(); }
  uint64_t ScanExpiringHashes(uint64_t cursor, size_t count, Visitor visit) const;

 private:
  friend class Keyspace;
  friend class CaptureWalk;
  friend class Compressor;
  friend class Defragmenter;
  friend class Loader;
  friend class LongRecords;
  friend class SlotIndex;
  friend class UndoLog;
  friend class ValueTier;

  // A cursor is a hash without its lowest 11 bits, which are 0 at the start of a bucket. Clients
  // can therefore hold it exactly in a double or a signed int64.
  static constexpr int kCursorShift = 11;

  Database(KeyspaceState* state, int index)
      : state_(*state),
        index_(index),
        table_(state->hash_seed, &state->table_bytes),
        expiring_(state->hash_seed, &state->table_bytes),
        hashes_expiring_(state->hash_seed, &state->table_bytes),
        droppable_(state->hash_seed, &state->table_bytes) {}

  static uint64_t ScanTable(const Table& table, uint64_t cursor, size_t count, Visitor visit);
  Item* AddNew(const HashedKey& key, Item* item);  // Adds a dirty item under a key that was free.
  Item* AddUsed(const HashedKey& key,
                Item* item);  // Keeps its access bits. The caller tells the undo log.
  void AddLoaded(uint64_t hash, Item* item);  // Adds a clean item from a checkpoint.
  void Notify(const HashedKey& key) {
    if (state_.observer != nullptr && index_ != kLedgerDatabase)
      state_.observer->OnChange(index_, key);
    if (key_index_) [[unlikely]]
      key_index_->OnChange(key.key);
  }
  void MarkDirty(const Table::SlotRef& ref, uint64_t hash);
  Item* Remove(const Table::SlotRef& ref, uint64_t hash);  // The caller owns the result.
  void AddTombstone(uint64_t hash, std::string_view key);
  Item* Extract(const HashedKey& key);      // Marks an existing key dirty and removes it.
  void Discard(Item* item, uint64_t hash);  // Gives a removed item to the undo log, or frees it.
  void Free(Item* item);                    // At once or as garbage.
  void TrackExpiry(uint64_t hash, const Item* before, bool had_expiry, Item* after);
  void TrackFields(uint64_t hash, Item* item);
  std::string PackFor(const Item* item, Note note);
  Item* PutNote(Item* item, const HashedKey& key, std::string_view packed);
  void EndLease(Item* item, const HashedKey& key);
  void BeforeLeaving(const HashedKey& key);
  void SwapWith(Database& other);
  void NoteUse();
  void OnMoved(uint64_t hash, const Item* before, bool had_expiry, Item* after);
  static bool MayBeTallied(const Item& item, size_t bytes) {
    return bytes > kResidentValueBytes || item.has_flag(Item::kLocationSlot) ||
           item.is_compressed_ || item.is_queued_;
  }
  // A change in place is bracketed by these. They return the item's memory.
  size_t AccountRemoved(const Item& item) {
    const size_t bytes = item.memory_bytes();
    AccountItems(0, bytes);
    if (MayBeTallied(item, bytes)) AccountValue(item, false);
    return bytes;
  }
  size_t AccountAdded(const Item& item) {
    const size_t bytes = item.memory_bytes();
    AccountItems(bytes, 0);
    if (MayBeTallied(item, bytes)) AccountValue(item, true);
    return bytes;
  }
  size_t AccountItem(uint64_t hash, Item& item) {  // It is new or has changed.
    const size_t bytes = AccountAdded(item);
    if (bytes >= kLongRecordBytes) [[unlikely]]
      state_.long_records.OnChanged(hash, item);
    if (state_.compressor && !item.is_queued_) OfferToCompressor(hash, item);
    return bytes;
  }
  void AccountResize(Item& item, size_t bytes_before);
  void AccountValue(const Item& item, bool adds);
  void AccountUnreadable(const std::string& key, bool adds);
  void AccountItems(size_t added, size_t removed) {
    item_bytes_ += added - removed;
    state_.item_bytes += added - removed;
  }

  Item* SetLocation(Item* item, uint64_t hash, Location location);  // The item may move.
  void Unplace(Item* item, uint64_t hash);  // Call it before the value changes.
  void DropValue(Item* item, uint64_t hash);
  bool FillValue(Item* item, uint64_t hash, base::FunctionRef<bool()> fill);
  uint64_t ScanDroppable(uint64_t cursor, size_t count, Visitor visit) const;

  void AccountCompression(const Item& item, bool adds);
  void SetQueued(Item& item, bool is_queued);
  void OfferToCompressor(uint64_t hash, Item& item);
  Item* CompressValue(Item* item, uint64_t hash, CompressedPtr value);  // The item may move.
  CompressedPtr ExpandValue(Item* item);

  KeyspaceState& state_;
  const int index_;
  bool in_use_ = false;
  Table table_;
  Table expiring_;         // The items of table_ that have an expiry.
  Table hashes_expiring_;  // The items of table_ that have field deadlines.
  Table droppable_;        // The items of table_ whose values are both in memory and on disk.
  DatabasePlaces places_;
  std::unique_ptr<NoteIndex, DeleteNoteIndex> notes_;  // Null until it is needed.
  std::unique_ptr<KeyIndex> key_index_;
  std::unique_ptr<SlotIndex, DeleteSlotIndex> slot_index_;  // Usually null.
  size_t key_index_bytes_ = 0;
  size_t item_bytes_ = 0;
  KeyTally foreign_;
  DatabaseChanges changes_;
};

class Keyspace {
 public:
  // The seed is for key hashes. It may differ between replicas, and checkpoints store it.
  explicit Keyspace(uint64_t hash_seed);
  ~Keyspace();
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  // Creates the database on first use. Most keyspaces need only one.
  Database& database(int index) { return At(index); }
  const Database& database(int index) const { return At(index); }
  // Database 0 and those that have ever held a key, in ascending order. Iterations skip the others.
  // The view is valid until another database gets its first key.
  std::span<const int> databases_in_use() const { return state_.databases_in_use; }
  HashedKey Hash(std::string_view key) const;

  void Clear(int database);  // The contents become garbage; nothing is freed here.
  void ClearAll();
  // Swaps two databases in constant time. The next checkpoint rewrites both.
  void Swap(int database, int other);
  // Returns the memory that Clear and the deletion of large collections left to free, or null. Any
  // thread may destroy it.
  std::unique_ptr<Garbage> TakeGarbage() { return std::move(state_.garbage); }
  bool has_garbage() const { return state_.garbage != nullptr; }
  // Detaches every FrozenValue. Call it before the keyspace goes to another thread.
  void LoseReaders() { state_.pins.reset(); }
  // How many FrozenValues read the value at this Item::value_address.
  size_t CountReaders(const void* value_address) const;
  void AddGarbage(std::shared_ptr<void> object) { state_.garbage_bin().Add(std::move(object)); }

  // Items, collections and tables, as the allocator rounds them.
  size_t memory_bytes() const { return state_.item_bytes + state_.table_bytes; }
  // What counts against the memory limit. Unlike memory_bytes, it does not depend on which values
  // are cold, so it is about equal on all replicas.
  size_t charged_bytes() const { return ChargeWithout(0); }
  // charged_bytes and full_bytes without the ledger's records, which belong to no slot.
  size_t charged_slot_bytes() const { return ChargeWithout(ledger_bytes()); }
  size_t full_slot_bytes() const { return full_bytes() - ledger_bytes(); }
  Scarcity scarcity() const;
  size_t full_bytes() const { return memory_bytes() + state_.tally.cold_bytes; }
  const TierTally& tally() const { return state_.tally; }
  bool has_cold_values() const { return state_.tally.cold_keys != 0; }
  bool has_compressed_values() const { return state_.tally.compressed_keys != 0; }
  bool has_values_to_load() const { return has_cold_values() || has_compressed_values(); }
  Compressor* compressor() const { return state_.compressor.get(); }  // Null without compression.
  // Whether compressed values are charged what they would take as plain ones.
  void set_charges_plain(bool plain) { charges_plain_ = plain; }
  ValueTier& tier() const;  // It is created on first use.
  const TierRates& rates() const { return rates_; }
  void set_rates(const TierRates& rates) { rates_ = rates; }
  ValueReader* value_reader() const { return value_reader_; }
  void set_value_reader(ValueReader* reader) { value_reader_ = reader; }
  // The most that one value needs. It falls only after some calls of ReviewLongRecords.
  const RecordMemory& record_memory() const { return state_.long_records.most(); }
  void ReviewLongRecords() { state_.long_records.Review(*this); }
  size_t size() const;
  uint64_t hash_seed() const { return state_.hash_seed; }
  bool has_undo_log() const { return state_.undo != nullptr; }
  // The number of changes since the last successful save began.
  uint64_t changes() const { return state_.changes; }
  void CountChanges(uint64_t count) { state_.changes += count; }
  void BeginSave() { changes_being_saved_ = state_.changes; }
  void EndSave() { state_.changes -= std::exchange(changes_being_saved_, 0); }

  // The position in a Redis master's stream that the keys reflect, or empty. It is opaque here, and
  // checkpoints store it.
  const std::string& master_position() const { return master_position_; }
  void set_master_position(std::string_view position) { master_position_ = position; }

  // Keys for which `is_foreign` holds belong to another partition, so clients must not see them.
  // Null: there are none.
  void SetForeign(std::function<bool(std::string_view key)> is_foreign);
  bool IsForeign(std::string_view key) const { return is_foreign_ && is_foreign_(key); }
  bool may_have_foreign() const { return is_foreign_ != nullptr; }
  uint64_t swaps() const { return swaps_; }  // Counts the calls of Swap.

  void set_observer(ChangeObserver* observer) { state_.observer = observer; }
  // The clock records accesses for eviction and must outlive this. Writing a whole value is an
  // access.
  void set_access_clock(const AccessClock* clock) { state_.access.set_clock(clock); }
  const AccessClock* access_clock() const { return state_.access.clock(); }
  AccessRecorder& access() { return state_.access; }
  const AccessRecorder& access() const { return state_.access; }
  void Touch(ItemHead& item, int database = 0) {
    item.CountUse();
    state_.access.OnFound(item, database);
  }

 private:
  friend class CaptureWalk;
  friend class Compressor;
  friend class Defragmenter;
  friend class Loader;
  friend class UndoLog;
  friend class ValuePins;
  friend class ValueTier;

  Database& At(int index) const {
    const auto at = static_cast<size_t>(index);
    Database* database = at < databases_.size() ? databases_[at].get() : nullptr;
    return database != nullptr ? *database : FindOrCreate(index);
  }
  [[gnu::cold]] Database& FindOrCreate(int index) const;
  size_t ledger_bytes() const { return At(kLedgerDatabase).item_bytes(); }
  // `omitted_bytes` must not include movable values.
  size_t ChargeWithout(size_t omitted_bytes) const {
    if (rates_.memory_per_disk_byte != 0) return ChargeByRates(omitted_bytes).first;
    return full_bytes() - omitted_bytes + (has_compressed_values() ? SurchargeForCompression() : 0);
  }
  size_t QueueRoomBytes() const;  // What the Compressor's plain values may take in a full node.
  size_t SurchargeForCompression() const;
  std::pair<size_t, Scarcity> ChargeByRates(size_t omitted_bytes) const;

  mutable KeyspaceState state_;  // Mutable because At() hands it to new databases.
  mutable std::vector<std::unique_ptr<Database>> databases_;  // Up to the highest one named.
  mutable std::unique_ptr<Database> ledger_;
  uint64_t changes_being_saved_ = 0;
  std::string master_position_;
  std::function<bool(std::string_view key)> is_foreign_;
  uint64_t swaps_ = 0;
  TierRates rates_;
  bool charges_plain_ = false;
  ValueReader* value_reader_ = nullptr;
  mutable std::unique_ptr<ValueTier, DeleteValueTier> tier_;
};

}  // namespace storage
