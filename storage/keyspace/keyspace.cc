#include "storage/keyspace/keyspace.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/keyspace/key_hash.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_pins.h"

namespace storage {

Garbage::~Garbage() {
  for (const std::unique_ptr<Table>& table : tables_) {
    if (table->size() == 0) continue;
    uint64_t position = 0;
    do {
      const Table::BucketRange range = table->BucketAt(position);
      position = range.next_hash;
      if (position != 0) Table::PrefetchItemsOf(table->BucketAt(position).bucket);
      Table::ForEachIn(range.bucket,
                       [](const Table::SlotRef& ref) { ItemFactory::Destroy(ref.item()); });
    } while (position != 0);
  }
  for (Item* item : items_) ItemFactory::Destroy(item);
}

// Only one string waits. Short commands such as COPY can drop any number of huge strings before the
// garbage is taken, and applying the log is never refused.
void Garbage::AddItem(Item* item) {
  if (item->type() == Type::kString && std::exchange(has_string_, true))
    return ItemFactory::Destroy(item);
  items_.push_back(item);
}

void Garbage::AddTable(Table& table) {
  auto taken = std::make_unique<Table>(table.hash_seed(), &bytes_);
  taken->TakeFrom(table);
  tables_.push_back(std::move(taken));
}

void KeyspaceState::Release(std::shared_ptr<Table>& table) {
  if (table.use_count() == 1 && table->size() != 0) {
    if (pins) pins->TakeFrom(*table);
    garbage_bin().AddTable(*table);
  }
  table.reset();
}

Keyspace::Keyspace(uint64_t hash_seed) : state_(hash_seed) {}

Keyspace::~Keyspace() {
  assert(state_.capture == nullptr);  // A capture would read freed memory.
  assert(state_.undo == nullptr);
  LoseReaders();
  if (ledger_) state_.garbage_bin().AddTable(ledger_->table_);
  for (const auto& database : databases_) {
    if (database) state_.garbage_bin().AddTable(database->table_);
  }
}

HashedKey Keyspace::Hash(std::string_view key) const {
  return {.key = key, .hash = KeyHash(key, state_.hash_seed)};
}

void Keyspace::Clear(int index) {
  if (state_.observer != nullptr) state_.observer->OnClear(index);
  if (index != kLedgerDatabase && !std::ranges::binary_search(databases_in_use(), index)) return;
  Database& database = this->database(index);
  if (database.size() == 0 && database.changes_.tombstones.empty()) return;
  if (database.key_index_) database.key_index_->OnReplaced();

  auto table = std::make_shared<Table>(state_.hash_seed, &state_.cleared_table_bytes);
  if (state_.undo != nullptr) state_.undo->BeforeClear(database, table);
  table->TakeFrom(database.table_);
  if (state_.capture != nullptr) state_.capture->OnClear(index, table);
  state_.Release(table);
  Table unused(state_.hash_seed, &state_.table_bytes);  // The main table owns the items.
  unused.TakeFrom(database.expiring_);
  unused.TakeFrom(database.hashes_expiring_);
  unused.TakeFrom(database.droppable_);
  state_.tally.Subtract(std::exchange(database.places_, {}).tally);
  database.notes_.reset();
  database.foreign_ = {};
  database.AccountItems(0, database.item_bytes_);
  database.changes_ = {.deleted = true};
  if (size() != 0) return;
  if (state_.compressor) state_.compressor->OnFlushed();
  if (tier_) tier_->OnFlushed();
}

Database& Keyspace::FindOrCreate(int index) const {
  assert(index >= 0 && index < kStoredDatabases);
  const auto at = static_cast<size_t>(index);
  if (index != kLedgerDatabase && at >= databases_.size()) databases_.resize(at + 1);
  std::unique_ptr<Database>& database = index == kLedgerDatabase ? ledger_ : databases_[at];
  if (!database) database.reset(new Database(&state_, index));
  return *database;
}

void Keyspace::ClearAll() {
  for (const int index : databases_in_use()) Clear(index);
}

void Keyspace::SetForeign(std::function<bool(std::string_view key)> is_foreign) {
  is_foreign_ = std::move(is_foreign);
  if (is_foreign_) return;
  for (const int index : databases_in_use()) database(index).foreign_ = {};
}

void Keyspace::Swap(int database, int other) {
  if (database == other) return;
  ++swaps_;
  // Notify observers before and after the swap, because both the old and the new keys change.
  const auto notify = [&] {
    if (state_.observer == nullptr) return;
    state_.observer->OnClear(database);
    state_.observer->OnClear(other);
  };
  notify();
  if (state_.capture != nullptr) state_.capture->BeforeSwap(database, other);
  Database& first = this->database(database);
  Database& second = this->database(other);
  if (state_.undo != nullptr) state_.undo->BeforeSwap(first, second);
  first.SwapWith(second);
  if (state_.compressor) state_.compressor->OnTablesExchanged();
  first.changes_ = second.changes_ = DatabaseChanges::Rewritten();
  notify();
}

size_t Keyspace::CountReaders(const void* value_address) const {
  return state_.pins ? state_.pins->CountReaders(value_address) : 0;
}

size_t Keyspace::size() const {
  size_t keys = 0;
  for (const int index : databases_in_use()) keys += database(index).size();
  return keys;
}

}  // namespace storage
