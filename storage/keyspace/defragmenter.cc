#include "storage/keyspace/defragmenter.h"

#include <algorithm>

#include "storage/keyspace/note_index.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/value_pins.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace storage {
namespace {

constexpr size_t kTablesPerDatabase = 4;

}  // namespace

bool Defragmenter::Step(Keyspace& keyspace, Mover& mover) {
  if (keyspace.state_.undo != nullptr) return false;  // An undo log points to items and values.
  if (!unfinished_.empty()) {
    Unfinished& value = unfinished_.back();
    Item* item = keyspace.database(database_).LookUp(keyspace.Hash(value.key)).item;
    value.cursor = item == nullptr ? 0 : MoveValue(keyspace.state_, *item, value.cursor, mover);
    if (value.cursor == 0) unfinished_.pop_back();
    return true;
  }
  if (table_ == kTablesPerDatabase) {
    if (Database& database = keyspace.database(database_); tags_ && database.has_notes()) {
      tags_ = database.notes().keys_.Defragment(*tags_, mover);
      return true;
    }
    KeyIndex* index = keyspace.database(database_).key_index();
    if (index != nullptr && index->Defragment(mover)) return true;
    const std::span<const int> databases = keyspace.databases_in_use();
    const auto next = std::ranges::upper_bound(databases, database_);
    if (next == databases.end()) return false;
    database_ = *next;
    table_ = 0;
    tags_.emplace();
  }
  StepInTable(keyspace.database(database_), mover);
  return true;
}

void Defragmenter::StepInTable(Database& database, Mover& mover) {
  constexpr int kBucketsPerStep = 4;
  Table* const tables[kTablesPerDatabase] = {&database.table_, &database.expiring_,
                                             &database.hashes_expiring_, &database.droppable_};
  Table& table = *tables[table_];
  if (table.size() == 0) position_ = 0;
  for (int i = 0; i < kBucketsPerStep && table.size() != 0; ++i) {
    const Table::BucketRange range = table.Defragment(position_, mover);
    position_ = range.next_hash;
    if (table_ == 0) {
      Table::PrefetchItemsOf(table.BucketAt(position_).bucket);
      Table::ForEachIn(range.bucket,
                       [&](const Table::SlotRef& ref) { MoveItem(database, ref, mover); });
    }
    if (position_ == 0) break;
  }
  if (position_ == 0) ++table_;
}

void Defragmenter::MoveItem(Database& database, const Table::SlotRef& ref, Mover& mover) {
  Mover::Counts& counts = mover.counts();
  const uint64_t hits_before = counts.hits;
  Item* item = ref.item();
  if (const uint64_t cursor = MoveValue(database.state_, *item, 0, mover); cursor != 0)
    unfinished_.push_back({std::string(item->key()), cursor});
  if (item->has_note()) {
    const std::string_view note = item->packed_note();
    const auto bytes = static_cast<size_t>(note.data() - item->note_pointer()) + note.size();
    item->set_note_pointer(mover.Block(item->note_pointer(), bytes));
  }

  const bool is_pinned = database.state_.capture != nullptr && item->memory_bytes() >= kPinnedBytes;
  if (!is_pinned && mover.Selects(item)) {
    auto* moved = static_cast<Item*>(Mover::Copy(item, item->allocated_bytes()));
    ref.Replace(moved);
    if (item->may_expire() || item->is_droppable())
      database.OnMoved(database.table_.HashOf(item), item, item->expires(), moved);
    std::free(item);
  }
  ++(counts.hits != hits_before ? counts.key_hits : counts.key_misses);
}

uint64_t Defragmenter::MoveValue(const KeyspaceState& state, Item& item, uint64_t cursor,
                                 Mover& mover) {
  if (item.is_compressed())
    item.Store(item.pointer_offset(), mover.Block(&item.compressed(), item.value_bytes()));
  if (item.needs_load()) return 0;
  if (state.pins && state.pins->Has(item)) return 0;  // Views point into it.
  switch (item.type()) {
    case Type::kString:
      if (item.has_flag(Item::kExternal) && !IsMappedBuffer(item.external_capacity())) {
        const size_t capacity = item.external_capacity();
        item.set_external(mover.Block(static_cast<char*>(item.pointer()), capacity), capacity);
      }
      break;
    case Type::kList:
      return item.list().Defragment(cursor, mover);
    case Type::kSet:
      return item.set().Defragment(cursor, mover);
    case Type::kSortedSet:
      return item.sorted_set().Defragment(cursor, mover);
    case Type::kHash:
      return item.hash().Defragment(cursor, mover);
    case Type::kStream:
      return item.stream().Defragment(cursor, mover);
    case Type::kFamily:
      return item.family().Defragment(cursor, mover);
  }
  return 0;
}

}  // namespace storage
