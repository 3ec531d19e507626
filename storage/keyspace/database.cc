#include <algorithm>
#include <cassert>
#include <string>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/slot_index.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_pins.h"
#include "storage/types/hash.h"

namespace storage {
namespace {

// Collections above this many elements are freed as garbage, not in the command that deletes them.
constexpr size_t kElementsFreedAtOnce = 128;
constexpr size_t kFamilyBytesFreedAtOnce = 64 << 10;

bool IsSlowToFree(const Item& item) {
  if (item.needs_load()) return false;
  if (item.type() == Type::kString) return item.string().size() > kHeapStringBytesMax;
  if (item.type() != Type::kFamily && item.value_size() > kElementsFreedAtOnce) return true;
  // The groups of a stream, like a family's value, may be many allocations.
  return item.memory_bytes() >
         (item.type() >= Type::kFamily ? kFamilyBytesFreedAtOnce : kHeapStringBytesMax);
}

// As in Redis, a scan of a sparse table may return an empty page instead of walking the whole
// table.
constexpr size_t kBucketsPerKey = 10;

}  // namespace

void Database::PrefetchValue(uint64_t hash) const {
  const Item* const item = table_.Guess(hash);
  if (item == nullptr) return;
  if (item->is_compressed()) return PrefetchBytes(&item->compressed(), 4 * kCacheLineBytes);
  const void* const value = item->value_address();
  if (value == nullptr) return;
  PrefetchBytes(value, item->type() == Type::kString ? item->string().size() : kCacheLineBytes);
}

uint64_t Database::ScanTable(const Table& table, uint64_t cursor, size_t count, Visitor visit) {
  static_assert(Table::kDepthMax + Table::kBucketBits <= 64 - kCursorShift);
  if (table.size() == 0) return 0;
  uint64_t position = HashAt(cursor);
  size_t visited = 0;
  size_t buckets = 0;
  do {
    ++buckets;
    const Table::BucketRange range = table.BucketAt(position);
    if (range.next_hash != 0) Table::PrefetchItemsOf(table.BucketAt(range.next_hash).bucket);
    Table::ForEachIn(range.bucket, [&](const Table::SlotRef& ref) {
      visit(*ref.item());
      ++visited;
    });
    position = range.next_hash;
  } while (position != 0 && visited < count && buckets < count * kBucketsPerKey);
  return position >> kCursorShift;
}

void Database::MarkDirty(const Table::SlotRef& ref, uint64_t hash) {
  Item* item = ref.item();
  if (item->epoch_ == state_.epoch) return;
  if (state_.capture != nullptr) state_.capture->BeforeChange(index_, hash, *item);
  item->epoch_ = state_.epoch;
  table_.MarkDirty(ref, hash);
}

void Database::NoteUse() {
  in_use_ = true;
  std::vector<int>& used = state_.databases_in_use;
  const auto next = std::ranges::lower_bound(used, index_);
  if (index_ != kLedgerDatabase && (next == used.end() || *next != index_))
    used.insert(next, index_);
}

void Database::AccountResize(Item& item, size_t bytes_before) {
  const size_t bytes = AccountAdded(item);
  state_.access.BeforeResize(bytes_before);
  state_.access.AfterResize(item, bytes);
}

Item* Database::AddNew(const HashedKey& key, Item* item) {
  state_.access.OnAdded(*item, key.hash);
  if (state_.undo != nullptr) [[unlikely]]
    state_.undo->OnAdded(*this, key, *item);
  return AddUsed(key, item);
}

Item* Database::AddUsed(const HashedKey& key, Item* item) {
  item->epoch_ = state_.epoch;
  item->is_queued_ = false;  // The queue knows it by its former name.
  if (!in_use_) NoteUse();
  AccountItem(key.hash, *item);
  table_.Insert(key.hash, item, /*dirty=*/true);
  if (slot_index_) [[unlikely]]
    SlotIndex::OnAdded(*this, {item->key(), key.hash});
  if (item->expires()) expiring_.Insert(key.hash, item, /*dirty=*/false);
  if (item->fields_expire()) hashes_expiring_.Insert(key.hash, item, /*dirty=*/false);
  if (item->is_droppable()) droppable_.Insert(key.hash, item, /*dirty=*/false);
  if (item->has_note()) [[unlikely]]
    notes().Add(key.hash, *item);
  return item;
}

void Database::AddLoaded(uint64_t hash, Item* item) {
  item->epoch_ = 0;
  state_.access.OnLoaded(*item);
  item->set_flag(Item::kPersisted, true);
  if (!in_use_) NoteUse();
  AccountItem(hash, *item);
  table_.Insert(hash, item, /*dirty=*/false);
  slot_index_.reset();
  if (item->expires()) expiring_.Insert(hash, item, /*dirty=*/false);
  TrackFields(hash, item);
  if (item->has_note()) notes().Add(hash, *item);
}

Item* Database::PutString(const HashedKey& key, std::string_view value, bool keep_expiry) {
  const Lookup old = LookUp(key);
  const bool keeps = keep_expiry && old.item != nullptr;
  if (keeps && old.item->has_note()) [[unlikely]] {
    Note note = old.item->note();
    note.lease = {};
    const std::string kept = note.Pack();
    return PutNote(PutStringAt(old, key, value, old.item->expire_at_ms()), key, kept);
  }
  return PutStringAt(old, key, value, keeps ? old.item->expire_at_ms() : kNoExpiry);
}

Item* Database::PutStringUntil(const HashedKey& key, std::string_view value, int64_t expire_at_ms) {
  return PutStringAt(LookUp(key), key, value, expire_at_ms);
}

Item* Database::PutStringAt(const Lookup& old, const HashedKey& key, std::string_view value,
                            int64_t expire_at_ms) {
  Notify(key);
  Item* item = old.item;
  if (item == nullptr) return AddNew(key, ItemFactory::NewString(key.key, value, expire_at_ms));

  if (item->has_note()) [[unlikely]]
    PutNote(item, key, {});
  const auto slot = [&] { return old.ref ? old.ref : table_.FindItem(key.hash, item); };
  if (item->epoch_ != state_.epoch) MarkDirty(slot(), key.hash);
  state_.access.OnOverwritten(*item);
  const bool had_expiry = item->expires();
  const bool expiry_fits = expire_at_ms == kNoExpiry || item->has_flag(Item::kExpirySlot);
  const bool is_kept = state_.undo != nullptr && !item->has_flag(Item::kCovered);
  if (item->is_droppable()) Unplace(item, key.hash);
  if (expiry_fits && !is_kept && !item->needs_load() && !(state_.pins && state_.pins->Has(*item)) &&
      ItemFactory::Overwrite(item, value)) {
    if (state_.compressor) OfferToCompressor(key.hash, *item);
    if (!had_expiry && expire_at_ms == kNoExpiry) return item;
    ItemFactory::WithExpiry(item, expire_at_ms);
    if (had_expiry != item->expires()) TrackExpiry(key.hash, item, had_expiry, item);
    return item;
  }
  Item* fresh = ItemFactory::NewString(key.key, value, expire_at_ms);
  fresh->InheritFrom(*item);
  fresh->set_flag(Item::kPersisted, item->has_flag(Item::kPersisted));
  AccountResize(*fresh, AccountRemoved(*item));
  slot().Replace(fresh);
  if (state_.compressor) OfferToCompressor(key.hash, *fresh);
  TrackExpiry(key.hash, item, had_expiry, fresh);
  if (item->fields_expire()) {
    hashes_expiring_.Erase(hashes_expiring_.FindItem(key.hash, item), key.hash);
  }
  if (is_kept) {
    state_.undo->CoverBy(item, {this, key}, *fresh);
  } else {
    fresh->set_flag(Item::kCovered, item->has_flag(Item::kCovered));
    Free(item);
  }
  return fresh;
}

Item* Database::WriteString(const HashedKey& key, size_t offset, std::string_view bytes) {
  const Table::SlotRef ref = table_.Find(key.hash, key.key);
  Item* item = ref ? ref.item() : PutString(key, {});
  const Table::SlotRef at = ref ? ref : table_.Find(key.hash, key.key);
  if (ref) Notify(key);
  MarkDirty(at, key.hash);
  state_.access.OnModified(*item);
  if (item->has_note()) EndLease(item, key);
  const bool owns_buffer =
      state_.undo == nullptr || !state_.undo->BeforeWrite({this, key}, *item, offset, bytes.size());

  const void* frozen = nullptr;
  if (state_.pins) [[unlikely]] {
    state_.pins->BeforeWrite(*item, offset, bytes.size());
    frozen = item->value_address();
  }
  if (item->is_placed()) Unplace(item, key.hash);
  const size_t bytes_before = AccountRemoved(*item);
  const Item* before = item;
  const bool expires = item->expires();
  item = ItemFactory::Resize(item, std::max(item->string().size(), offset + bytes.size()),
                             owns_buffer);
  if (!bytes.empty()) {
    std::memcpy(ItemFactory::MutableString(item) + offset, bytes.data(), bytes.size());
  }
  if (frozen != nullptr) state_.pins->OnMoved(frozen, *item);
  AccountResize(*item, bytes_before);
  if (state_.compressor) OfferToCompressor(key.hash, *item);
  if (item != before) {
    at.Replace(item);
    TrackExpiry(key.hash, before, expires, item);
  }
  return item;
}

Item* Database::Create(const HashedKey& key, Type type) {
  assert(type != Type::kString);
  assert(Find(key) == nullptr);
  Notify(key);
  return AddNew(key, ItemFactory::NewCollection(key.key, type, state_.hash_seed));
}

Item* Database::Replace(const HashedKey& key, Type type) {
  const Table::SlotRef ref = table_.Find(key.hash, key.key);
  if (!ref) return Create(key, type);
  Notify(key);
  MarkDirty(ref, key.hash);
  const uint32_t access = ref.item()->access();  // As in Redis, the key keeps its history.
  // The tombstone stays: the new item's row takes precedence over it.
  Discard(Remove(ref, key.hash), key.hash);
  Item* item = AddNew(key, ItemFactory::NewCollection(key.key, type, state_.hash_seed));
  item->set_access(access);
  state_.access.OnModified(*item);
  return item;
}

Item* Database::Insert(const HashedKey& key, Item* item) {
  assert(item->key() == key.key);
  assert(Find(key) == nullptr);
  Notify(key);
  AddNew(key, item);
  if (state_.pins) state_.pins->OnMoved(item->value_address(), *item);
  TrackFields(key.hash, item);
  return item;
}

bool Database::Delete(const HashedKey& key) {
  const Table::SlotRef ref = table_.Find(key.hash, key.key);
  if (!ref) return false;
  Notify(key);
  MarkDirty(ref, key.hash);
  Discard(Remove(ref, key.hash), key.hash);
  return true;
}

Item* Database::Take(const HashedKey& key) {
  assert(index_ == kLedgerDatabase);
  assert(state_.undo == nullptr);
  if (Find(key) == nullptr) return nullptr;
  Item* item = Extract(key);
  item->set_flag(Item::kPersisted, false);  // The key has a tombstone now.
  return item;
}

void Database::Rename(const HashedKey& from, const HashedKey& to) {
  Notify(from);
  if (from.key == to.key) return;
  Notify(to);
  // The target's tombstone stays: the row that the moved value leaves takes precedence over it.
  if (Find(to) != nullptr) Discard(Extract(to), to.hash);
  BeforeLeaving(from);
  Item* item = Extract(from);
  if (state_.undo != nullptr) state_.undo->BeforeMove({this, from}, {this, to}, *item);
  item->set_flag(Item::kPersisted, false);  // The flag applied to the old key.
  state_.access.OnModified(*item);
  const std::string old_key(item->is_compressed() ? item->key() : "");
  item = AddUsed(to, ItemFactory::Rekey(item, to.key));
  if (item->is_compressed()) state_.compressor->OnRenamed(index_, *item, old_key);
  if (state_.pins) state_.pins->OnMoved(item->value_address(), *item);
}

void Database::MoveTo(Database& target, const HashedKey& key) {
  assert(target.Find(key) == nullptr);
  target.Notify(key);
  Notify(key);
  BeforeLeaving(key);
  Item* item = Extract(key);
  if (state_.undo != nullptr) state_.undo->BeforeMove({this, key}, {&target, key}, *item);
  item->set_flag(Item::kPersisted, false);  // The flag applied to this database.
  state_.access.OnModified(*item);
  target.AddUsed(key, item);
  if (item->has_note()) target.notes().CountMove(item->note().tags);
}

void Database::BeginChange(Item* item, const HashedKey& key) {
  Notify(key);
  if (item->epoch_ != state_.epoch) MarkDirty(table_.FindItem(key.hash, item), key.hash);
  if (state_.undo != nullptr) [[unlikely]]
    state_.undo->BeginChange({this, key}, *item);
  if (item->is_placed()) Unplace(item, key.hash);
  state_.access.BeforeResize(AccountRemoved(*item));
}

void Database::EndChange(Item* item, const HashedKey& key) {
  if (state_.undo != nullptr) [[unlikely]]
    UndoLog::EndChange(*item);
  item->CountUse();  // A follower touches nothing.
  state_.access.AfterResize(*item, AccountItem(key.hash, *item));
  state_.access.OnModified(*item);
  TrackFields(key.hash, item);
  if (!item->is_empty_collection()) return;
  Discard(Remove(table_.FindItem(key.hash, item), key.hash), key.hash);
}

Item* Database::SetExpiry(Item* item, const HashedKey& key, int64_t expire_at_ms) {
  Notify(key);
  const bool had_expiry = item->expires();
  if (!had_expiry && expire_at_ms == kNoExpiry) return item;
  const Table::SlotRef ref = table_.FindItem(key.hash, item);
  MarkDirty(ref, key.hash);
  if (expire_at_ms == Item::kHiddenExpiry) PutNote(item, key, {});  // Only Hide makes it hidden.
  if (item->has_note()) EndLease(item, key);
  if (state_.undo != nullptr) [[unlikely]]
    state_.undo->BeforeMove({this, key}, {this, key}, *item);
  const size_t bytes_before = item->memory_bytes();
  Item* after = ItemFactory::WithExpiry(item, expire_at_ms);
  AccountItems(after->memory_bytes(), bytes_before);
  ref.Replace(after);
  state_.access.OnModified(*after);
  OnMoved(key.hash, item, had_expiry, after);
  return after;
}

// Updates all tables but table_. `before` may be freed already, or be `after`.
void Database::OnMoved(uint64_t hash, const Item* before, bool had_expiry, Item* after) {
  TrackExpiry(hash, before, had_expiry, after);
  if (after->fields_expire()) hashes_expiring_.FindItem(hash, before).Replace(after);
  if (after->is_droppable()) droppable_.FindItem(hash, before).Replace(after);
}

// Updates hashes_expiring_ for a new or changed item.
void Database::TrackFields(uint64_t hash, Item* item) {
  const bool expire =
      item->type() == Type::kHash && !item->needs_load() && item->hash().deadlines() != nullptr;
  if (expire == item->fields_expire()) return;
  item->set_flag(Item::kFieldsExpire, expire);
  if (expire) {
    hashes_expiring_.Insert(hash, item, /*dirty=*/false);
  } else {
    hashes_expiring_.Erase(hashes_expiring_.FindItem(hash, item), hash);
  }
}

// `before` may be freed already: only its address is used.
void Database::TrackExpiry(uint64_t hash, const Item* before, bool had_expiry, Item* after) {
  if (!had_expiry) {
    if (after->expires()) expiring_.Insert(hash, after, /*dirty=*/false);
    return;
  }
  const Table::SlotRef ref = expiring_.FindItem(hash, before);
  if (after->expires()) {
    ref.Replace(after);
  } else {
    expiring_.Erase(ref, hash);
  }
}

// Deleting keys must free memory, and the next checkpoint may be far away or never come.
void Database::AddTombstone(uint64_t hash, std::string_view key) {
  constexpr size_t kAlwaysKeptBytes = 2 << 20;
  if (changes_.replaced) return;
  changes_.tombstones.Add(hash, key);
  if (changes_.tombstones.bytes() > std::max(kAlwaysKeptBytes, item_bytes_ / 32))
    changes_ = DatabaseChanges::Rewritten();
}

Item* Database::Remove(const Table::SlotRef& ref, uint64_t hash) {
  Item* item = ref.item();
  if (item->has_flag(Item::kPersisted)) AddTombstone(hash, item->key());
  if (item->expires()) expiring_.Erase(expiring_.FindItem(hash, item), hash);
  if (item->fields_expire()) hashes_expiring_.Erase(hashes_expiring_.FindItem(hash, item), hash);
  if (item->has_note()) [[unlikely]]
    notes_->Remove(hash, *item);
  if (item->is_droppable()) droppable_.Erase(droppable_.FindItem(hash, item), hash);
  AccountRemoved(*item);
  table_.Erase(ref, hash);
  return item;
}

Item* Database::Extract(const HashedKey& key) {
  const Table::SlotRef ref = table_.Find(key.hash, key.key);
  assert(ref);
  MarkDirty(ref, key.hash);
  return Remove(ref, key.hash);
}

void Database::Discard(Item* item, uint64_t hash) {
  if (state_.undo == nullptr || !state_.undo->Take(*this, hash, item)) Free(item);
}

void Database::Free(Item* item) {
  if (state_.pins && state_.pins->Take(item)) return;
  if (IsSlowToFree(*item)) {
    state_.garbage_bin().AddItem(item);
  } else {
    ItemFactory::Destroy(item);
  }
}

int64_t Database::average_expiry_ms(int64_t now_ms) const {
  constexpr size_t kSample = 32;
  constexpr int64_t kFarMs = int64_t{1} << 55;  // A million years; the sum of all must fit.
  int64_t count = 0;
  int64_t sum_ms = 0;
  ScanExpiring(0, kSample, [&](const ItemHead& item) {
    if (item.hidden()) return;
    ++count;
    sum_ms += std::clamp<int64_t>(item.expire_at_ms() - now_ms, 0, kFarMs);
  });
  return count == 0 ? 0 : sum_ms / count;
}

uint64_t Database::Scan(uint64_t cursor, size_t count, Visitor visit) const {
  return ScanTable(table_, cursor, count, visit);
}

uint64_t Database::ScanExpiring(uint64_t cursor, size_t count, Visitor visit) const {
  return ScanTable(expiring_, cursor, count, visit);
}

uint64_t Database::ScanExpiringHashes(uint64_t cursor, size_t count, Visitor visit) const {
  return ScanTable(hashes_expiring_, cursor, count, visit);
}

void Database::SwapWith(Database& other) {
  if (key_index_) key_index_->OnReplaced();
  if (other.key_index_) other.key_index_->OnReplaced();
  Table spare(state_.hash_seed, &state_.table_bytes);
  for (Table Database::*const table : {&Database::table_, &Database::expiring_,
                                       &Database::hashes_expiring_, &Database::droppable_}) {
    spare.TakeFrom(this->*table);
    (this->*table).TakeFrom(other.*table);
    (other.*table).TakeFrom(spare);
  }
  std::swap(slot_index_, other.slot_index_);
  std::swap(notes_, other.notes_);
  std::swap(item_bytes_, other.item_bytes_);
  std::swap(places_, other.places_);
  std::swap(foreign_, other.foreign_);
  NoteUse();
  other.NoteUse();
}

const ItemHead* Database::Random(uint64_t random) const { return table_.Random(random); }

// The functions of Database that deal with notes.

void DeleteNoteIndex::operator()(NoteIndex* index) const { delete index; }

NoteIndex& Database::notes() {
  if (!notes_) notes_.reset(new NoteIndex(state_.hash_seed, index_, state_.table_bytes));
  return *notes_;
}

size_t Database::hidden_size() const { return notes_ ? notes_->hidden_count() : 0; }

KeyTally Database::Visible() const {
  KeyTally visible{size() - hidden_size(), expiring_size() - hidden_size()};
  visible.Subtract(foreign_);
  return visible;
}

size_t Database::table_bytes() const {
  return table_.memory_bytes() + expiring_.memory_bytes() + hashes_expiring_.memory_bytes() +
         droppable_.memory_bytes() + (notes_ ? notes_->memory_bytes() : 0) + key_index_bytes_;
}

Item* Database::Annotate(Item* item, const HashedKey& key, const Note& note) {
  Notify(key);
  return PutNote(item, key, PackFor(item, note));
}

Item* Database::Hide(const HashedKey& key, const Note& note) {
  Item* item = LookUp(key).item;
  const std::string packed = PackFor(item, note);
  assert(!packed.empty());
  if (item != nullptr && item->hidden() && (note.stale_ms != 0 || item->value_size() == 0)) {
    Notify(key);
  } else if (item != nullptr && note.stale_ms != 0) {
    item = SetExpiry(item, key, Item::kHiddenExpiry);
  } else {
    item = PutStringUntil(key, {}, Item::kHiddenExpiry);
  }
  return PutNote(item, key, packed);
}

uint64_t Database::ScanTagged(std::string_view tag, uint64_t cursor,
                              base::FunctionRef<bool(const ItemHead&)> visit) const {
  uint64_t next = 0;
  bool wants_more = true;
  const auto visit_hash = [&](uint64_t hash) {
    if (!wants_more) {
      next = hash;
      return false;
    }
    table_.ForEachLike(hash, [&](const Item& item) {
      if (table_.HashOf(&item) == hash && item.note().tags.Has(tag) && !visit(item))
        wants_more = false;
    });
    return true;
  };
  if (notes_) notes_->Scan(tag, cursor, visit_hash);
  return next;
}

// A lease keeps its serial for as long as it keeps its token.
std::string Database::PackFor(const Item* item, Note note) {
  if (note.lease.token == 0) return note.Pack();
  const KeyLease old = item != nullptr ? item->note().lease : KeyLease();
  note.lease.serial = old.token == note.lease.token ? old.serial : notes().NextSerial();
  return note.Pack();
}

Item* Database::PutNote(Item* item, const HashedKey& key, std::string_view packed) {
  if (packed == item->packed_note()) return item;
  const Table::SlotRef ref = table_.FindItem(key.hash, item);
  MarkDirty(ref, key.hash);
  if (state_.undo != nullptr) state_.undo->BeforeNote({this, key}, *item);
  if (item->has_note()) notes().Remove(key.hash, *item);
  const size_t bytes_before = item->memory_bytes();
  const bool expires = item->expires();
  Item* after = ItemFactory::WithNote(item, packed);
  AccountItems(after->memory_bytes(), bytes_before);
  if (after != item) {
    ref.Replace(after);
    OnMoved(key.hash, item, expires, after);
  }
  if (after->has_note()) notes().Add(key.hash, *after);
  return after;
}

// The item does not move.
void Database::EndLease(Item* item, const HashedKey& key) {
  Note note = item->note();
  if (note.lease.token == 0) return;
  note.lease = {};
  PutNote(item, key, note.Pack());
}

// The key is about to get another name or database.
void Database::BeforeLeaving(const HashedKey& key) {
  if (!notes_) return;
  Item* item = LookUp(key).item;
  EndLease(item, key);
  notes_->CountMove(item->note().tags);
}

// The functions of Database that deal with values on disk.

void Database::AccountValue(const Item& item, bool adds) {
  if (item.is_queued_ || item.is_compressed_) AccountCompression(item, adds);
  if (index_ == kLedgerDatabase || !IsMovable(item)) return;
  const Location location = item.location();
  const size_t resident = item.value_bytes();
  if (location.file == 0) {
    const size_t change = adds ? resident : 0 - resident;
    for (TierTally* tally : {&places_.tally, &state_.tally}) {
      tally->movable_bytes += change;
      if (resident >= kHugeValueBytes && IsBulky(item)) tally->bulky_bytes += change;
    }
    return;
  }
  const TierTally own{.movable_bytes = resident,
                      .placed_bytes = resident,
                      .cold_bytes = location.is_cold ? location.value_bytes() : 0,
                      .cold_keys = location.is_cold,
                      .record_bytes = location.size(),
                      .keys_in_blocks = location.has_blocks,
                      .unreadable_keys = item.lacks_value() ? 1U : 0U};
  for (TierTally* tally : {&places_.tally, &state_.tally})
    adds ? tally->Add(own) : tally->Subtract(own);
  if (item.lacks_value()) AccountUnreadable(std::string(item.key()), adds);
  uint64_t& bytes = places_.record_bytes[location.file];
  bytes = adds ? bytes + location.size() : bytes - location.size();
  if (bytes == 0) places_.record_bytes.erase(location.file);
}

void Database::AccountUnreadable(const std::string& key, bool adds) {
  constexpr size_t kEntryBytes = 80;
  if (adds) {
    places_.unreadable_keys.insert(key);
    AccountItems(kEntryBytes + key.size(), 0);
  } else {
    places_.unreadable_keys.erase(key);
    AccountItems(0, kEntryBytes + key.size());
  }
}

Item* Database::SetLocation(Item* item, uint64_t hash, Location location) {
  const bool was_listed = item->is_droppable();
  const bool expires = item->expires();
  location.is_cold = item->is_cold();
  AccountRemoved(*item);
  if (was_listed) droppable_.Erase(droppable_.FindItem(hash, item), hash);
  const Table::SlotRef ref = table_.FindItem(hash, item);
  Item* after = ItemFactory::WithLocation(item, location);
  if (after != item) {
    ref.Replace(after);
    TrackExpiry(hash, item, expires, after);
  }
  if (after->is_droppable()) droppable_.Insert(hash, after, /*dirty=*/false);
  AccountAdded(*after);
  return after;
}

void Database::Unplace(Item* item, uint64_t hash) {
  assert(!item->is_cold());
  MarkDirty(table_.FindItem(hash, item), hash);
  SetLocation(item, hash, {});
}

void Database::DropValue(Item* item, uint64_t hash) {
  assert(item->is_droppable());
  assert(state_.undo == nullptr);  // A kept item may share the value.
  AccountRemoved(*item);
  droppable_.Erase(droppable_.FindItem(hash, item), hash);
  ItemFactory::DropValue(item);
  AccountAdded(*item);
}

bool Database::FillValue(Item* item, uint64_t hash, base::FunctionRef<bool()> fill) {
  AccountRemoved(*item);
  const bool is_valid = fill();
  if (is_valid) droppable_.Insert(hash, item, /*dirty=*/false);
  AccountItem(hash, *item);
  return is_valid;
}

uint64_t Database::ScanDroppable(uint64_t cursor, size_t count, Visitor visit) const {
  return ScanTable(droppable_, cursor, count, visit);
}

}  // namespace storage
