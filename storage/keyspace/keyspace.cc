#include "storage/keyspace/keyspace.h"

#include "storage/keyspace/key_hash.h"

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

void Garbage::AddTable(Table& table) {
  auto taken = std::make_unique<Table>(table.hash_seed(), &bytes_);
  taken->TakeFrom(table);
  tables_.push_back(std::move(taken));
}

Keyspace::Keyspace(uint64_t hash_seed) : state_(hash_seed) {}

Keyspace::~Keyspace() {
  assert(state_.capture == nullptr);  // A capture would read freed memory.
  for (const auto& database : databases_) {
    if (database) state_.garbage_bin().AddTable(database->table_);
  }
}

HashedKey Keyspace::Hash(std::string_view key) const {
  return {.key = key, .hash = KeyHash(key, state_.hash_seed)};
}

void Keyspace::Clear(int index) {
  Database& database = this->database(index);
  const auto at = static_cast<size_t>(index);
  if (state_.observer != nullptr) state_.observer->OnClear(index);
  if (database.size() == 0 && state_.tombstones[at].empty()) return;

  if (state_.capture != nullptr) state_.capture->BeforeClear(index, database.table_);
  if (database.table_.size() != 0) state_.garbage_bin().AddTable(database.table_);
  Table unused(state_.hash_seed, &state_.table_bytes);  // The main table owns the items.
  unused.TakeFrom(database.expiring_);
  unused.TakeFrom(database.hashes_expiring_);
  database.AccountItems(0, database.item_bytes_);
  state_.tombstones[at].Clear();
  state_.database_deleted[at] = true;
}

Database& Keyspace::Create(int index) const {
  std::unique_ptr<Database>& database = databases_[static_cast<size_t>(index)];
  database.reset(new Database(&state_, index));
  return *database;
}

void Keyspace::ClearAll() {
  for (int i = 0; i < databases_in_use(); ++i) Clear(i);
}

void Keyspace::Swap(int database, int other) {
  if (database == other) return;
  // Notify observers before and after the swap, because both the old and the new keys change.
  const auto notify = [&] {
    if (state_.observer == nullptr) return;
    state_.observer->OnClear(database);
    state_.observer->OnClear(other);
  };
  notify();
  if (state_.capture != nullptr) state_.capture->BeforeSwap(database, other);
  this->database(database).SwapWith(this->database(other));
  for (const int index : {database, other}) {
    const auto at = static_cast<size_t>(index);
    state_.tombstones[at].Clear();
    state_.database_deleted[at] = true;
    state_.database_replaced[at] = true;
  }
  notify();
}

size_t Keyspace::size() const {
  size_t keys = 0;
  for (int i = 0; i < databases_in_use(); ++i) keys += database(i).size();
  return keys;
}

}  // namespace storage
