#include "storage/keyspace/undo_log.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "storage/keyspace/note_index.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/value_pins.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace storage {

struct DestroyInArena {
  void operator()(auto* object) const { std::destroy_at(object); }
};

UndoLog::UndoLog(Keyspace& keyspace)
    : keyspace_(keyspace), state_(keyspace.state_), changes_(state_.changes) {
  assert(state_.undo == nullptr);  // At most one at a time.
  state_.undo = this;
}

UndoLog::~UndoLog() {
  state_.undo = nullptr;
  Uncover();
  steps_.Clear();
  disposals_.Undo(keyspace_);
}

bool UndoLog::Reserve(base::BudgetRef budget, size_t bytes) {
  if (!budget.may_refuse()) return true;
  const size_t missing = needed_bytes_ + bytes - reserved_.bytes();
  if (missing > base::kUnreservedBytes) {
    if (reserved_.bytes() == 0) reserved_ = base::Reservation(budget, base::MemoryUse::kReplica);
    if (!reserved_.Grow(missing)) return false;
  }
  needed_bytes_ += bytes;
  return true;
}

void UndoLog::Undo() {
  // The steps use the ordinary functions, which keep a capture and the accounts right.
  state_.undo = nullptr;
  ChangeObserver* const observer = std::exchange(state_.observer, nullptr);
  Uncover();
  steps_.Undo(keyspace_);
  disposals_.Clear();
  arena_.release();
  reserved_.ShrinkTo(0);
  needed_bytes_ = 0;
  state_.changes = changes_;
  state_.observer = observer;
  state_.undo = this;
}

UndoLog::Key UndoLog::Copy(const Key& key) {
  return {key.database, {.key = steps_.Copy(key.name.key), .hash = key.name.hash}};
}

// `key` must live as long as the steps.
void UndoLog::Cover(const Key& key, Item& item) {
  item.set_flag(Item::kCovered, true);
  marks_.Add([key](Keyspace&) {
    if (Item* covered = key.database->LookUp(key.name).item)
      covered->set_flag(Item::kCovered, false);
  });
}

void UndoLog::Uncover() { marks_.Undo(keyspace_); }

// Keeps `copy` to take the place of `item`.
void UndoLog::CoverBy(Item* copy, const Key& key, Item& item) {
  Take(*key.database, key.name.hash, copy);
  Cover({key.database, {.key = copy->key(), .hash = key.name.hash}}, item);
}

void UndoLog::OnAdded(Database& database, const HashedKey& key, Item& item) {
  const Key added = Copy({&database, key});
  steps_.Add([added](Keyspace&) { added.database->Delete(added.name); });
  Cover(added, item);
}

bool UndoLog::Take(Database& database, uint64_t hash, Item* item) {
  if (item->has_flag(Item::kCovered)) return false;
  steps_.Add([&database, hash, item](Keyspace&) {
    const HashedKey key = {.key = item->key(), .hash = hash};
    database.Delete(key);
    database.AddUsed(key, item);
  });
  disposals_.Add([&database, item](Keyspace&) { database.Free(item); });
  return true;
}

void UndoLog::BeforeMove(const Key& from, const Key& to, Item& item) {
  if (!item.has_flag(Item::kCovered) && item.is_inline())
    CoverBy(ItemFactory::CloneSmall(item), from, item);
  if (item.has_flag(Item::kCovered)) {
    const bool stays = from.database == to.database && from.name.key == to.name.key;
    if (!stays) OnAdded(*to.database, to.name, item);
    return;
  }
  steps_.Add([old = Copy(from), now = Copy(to), expire_at_ms = item.expire_at_ms(),
              had_slot = item.has_flag(Item::kExpirySlot),
              persisted = item.has_flag(Item::kPersisted)](Keyspace& keyspace) {
    Item* moved = ItemFactory::Reshape(now.database->Extract(now.name), old.name.key, had_slot);
    moved = ItemFactory::WithExpiry(moved, expire_at_ms);
    moved->set_flag(Item::kPersisted, persisted);
    old.database->AddUsed(old.name, moved);
    ValuePins::OnMoved(keyspace, moved->value_address(), *moved);
  });
}

bool UndoLog::BeforeWrite(const Key& key, Item& item, size_t offset, size_t size) {
  if (item.has_flag(Item::kCovered)) return false;
  if (item.is_inline()) {
    CoverBy(ItemFactory::CloneSmall(item), key, item);
    return false;
  }
  if (offset + size > item.external_capacity() && !IsMappedBuffer(item.external_capacity())) {
    CoverBy(ItemFactory::CloneShell(item), key, item);
    return true;
  }
  referred_types_ |= 1U << static_cast<int>(Type::kString);
  const std::string_view value = item.string();
  const size_t begin = std::min(offset, value.size());
  steps_.Add([at = Copy(key), begin, bytes = steps_.Copy(value.substr(begin, size)),
              old_size = item.value_size_,
              grown = item.has_flag(Item::kGrown)](Keyspace& keyspace) {
    Item* written = at.database->WriteString(at.name, begin, bytes);
    if (const auto& pins = keyspace.state_.pins)
      pins->BeforeWrite(*written, old_size, written->value_size_ - old_size);
    written->value_size_ = old_size;
    at.database->AccountRemoved(*written);
    written->set_flag(Item::kGrown, grown);
    at.database->AccountAdded(*written);
  });
  return false;
}

void UndoLog::BeforeNote(const Key& key, Item& item) {
  if (item.has_flag(Item::kCovered)) return;
  if (item.is_inline()) return CoverBy(ItemFactory::CloneSmall(item), key, item);
  steps_.Add([at = Copy(key), packed = steps_.Copy(item.packed_note()),
              had_slot = item.has_flag(Item::kNoteSlot)](Keyspace&) {
    at.database->PutNote(at.database->LookUp(at.name).item, at.name, packed);
    if (had_slot) return;
    Item* plain = at.database->Extract(at.name);
    plain->set_flag(Item::kNoteSlot, false);
    at.database->AddUsed(
        at.name, ItemFactory::Reshape(plain, at.name.key, plain->has_flag(Item::kExpirySlot)));
  });
}

template <typename Value>
void UndoLog::Attach(const Key& key, Item& item, Value& (Item::*value_of)()) {
  std::unique_ptr<Journal<Value>, DestroyInArena> journal(
      std::pmr::polymorphic_allocator<>(&arena_).new_object<Journal<Value>>(arena_));
  (item.*value_of)().set_journal(journal.get());
  steps_.Add([at = Copy(key), value_of, journal = std::move(journal)](Keyspace& keyspace) {
    Item* changed = at.database->LookUp(at.name).item;
    if (Compressor* const compressor = keyspace.compressor(); changed->is_compressed())
      compressor->Load(at.database->index_, *changed);
    at.database->BeginChange(changed, at.name);
    journal->Undo((changed->*value_of)());
    at.database->EndChange(changed, at.name);
  });
}

void UndoLog::BeginChange(const Key& key, Item& item) {
  if (item.has_flag(Item::kCovered)) return;
  if (item.is_packed()) return CoverBy(ItemFactory::CloneSmall(item), key, item);
  if (item.type() == Type::kList || item.type() == Type::kFamily)
    referred_types_ |= 1U << static_cast<int>(item.type());
  switch (item.type()) {
    case Type::kString:
      return;  // Only WriteString changes one in place.
    case Type::kList:
      return Attach<List>(key, item, &Item::list);
    case Type::kSet:
      return Attach<Set>(key, item, &Item::set);
    case Type::kSortedSet:
      return Attach<SortedSet>(key, item, &Item::sorted_set);
    case Type::kHash:
      return Attach<Hash>(key, item, &Item::hash);
    case Type::kStream:
      return Attach<Stream>(key, item, &Item::stream);
    case Type::kFamily:
      return Attach<FamilyValue>(key, item, &Item::family);
  }
}

void UndoLog::EndChange(Item& item) {
  // A family's value may have become small during the change.
  if (item.type() == Type::kFamily) return item.family().set_journal(nullptr);
  if (item.has_flag(Item::kCovered) || item.is_packed()) return;
  switch (item.type()) {
    case Type::kString:
    case Type::kFamily:
      return;
    case Type::kList:
      return item.list().set_journal(nullptr);
    case Type::kSet:
      return item.set().set_journal(nullptr);
    case Type::kSortedSet:
      return item.sorted_set().set_journal(nullptr);
    case Type::kHash:
      return item.hash().set_journal(nullptr);
    case Type::kStream:
      return item.stream().set_journal(nullptr);
  }
}

// Takes what the next checkpoint has to know of the database, which is about to be rewritten.
void UndoLog::RecordChangesOf(Database& database) {
  steps_.Add([this, &database, before = std::exchange(database.changes_, {}),
              epoch = state_.epoch](Keyspace&) mutable {
    // A capture that began or failed meanwhile has made the record incomplete.
    const bool holds = epoch == state_.epoch && !state_.checkpoint_lost;
    database.changes_ = holds ? std::move(before) : DatabaseChanges::Rewritten();
  });
}

void UndoLog::BeforeClear(Database& database, const std::shared_ptr<Table>& table) {
  struct Indexes {
    explicit Indexes(uint64_t seed)
        : expiring(seed, &bytes), hashes_expiring(seed, &bytes), droppable(seed, &bytes) {}
    size_t bytes = 0;
    Table expiring;
    Table hashes_expiring;
    Table droppable;
    DatabasePlaces places;
    std::unique_ptr<NoteIndex, DeleteNoteIndex> notes;
  };
  Uncover();  // The marks could not find their items afterwards.
  RecordChangesOf(database);
  auto indexes = std::make_unique<Indexes>(state_.hash_seed);
  indexes->expiring.TakeFrom(database.expiring_);
  indexes->hashes_expiring.TakeFrom(database.hashes_expiring_);
  indexes->droppable.TakeFrom(database.droppable_);
  indexes->places = database.places_;
  indexes->notes = std::move(database.notes_);
  if (indexes->notes) indexes->notes->MoveAccountTo(indexes->bytes);
  steps_.Add([this, &database, table = table.get(), indexes = std::move(indexes),
              item_bytes = database.item_bytes_](Keyspace&) {
    assert(database.size() == 0);
    if (state_.capture != nullptr) state_.capture->OnClearUndone(*table);
    database.table_.TakeFrom(*table);
    database.slot_index_.reset();
    if (state_.compressor) state_.compressor->OnTablesExchanged();
    database.expiring_.TakeFrom(indexes->expiring);
    database.hashes_expiring_.TakeFrom(indexes->hashes_expiring);
    database.droppable_.TakeFrom(indexes->droppable);
    database.places_ = std::move(indexes->places);
    state_.tally.Add(database.places_.tally);
    database.notes_ = std::move(indexes->notes);
    if (database.notes_) database.notes_->MoveAccountTo(state_.table_bytes);
    database.AccountItems(item_bytes, 0);
  });
  disposals_.Add([this, shared = table](Keyspace&) mutable { state_.Release(shared); });
}

void UndoLog::BeforeSwap(Database& database, Database& other) {
  Uncover();  // The marks could not find their items afterwards.
  RecordChangesOf(database);
  RecordChangesOf(other);
  steps_.Add(
      [&database, &other](Keyspace& keyspace) { keyspace.Swap(database.index_, other.index_); });
}

}  // namespace storage
