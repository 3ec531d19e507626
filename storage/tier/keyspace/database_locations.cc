// The functions of Database that deal with values on disk.
#include <cassert>

#include "storage/keyspace/keyspace.h"
#include "storage/tier/keyspace/value_reference.h"

namespace storage {

void Database::AccountValue(const Item& item, bool adds) {
  if (index_ == kLedgerDatabase || !IsMovable(item)) return;
  const Location location = item.location();
  const size_t resident = item.value_bytes();
  const TierTally own{.movable_bytes = resident,
                      .placed_bytes = location.file != 0 ? resident : 0,
                      .cold_bytes = location.is_cold ? location.value_bytes() : 0,
                      .cold_keys = location.is_cold,
                      .record_bytes = location.size};
  for (TierTally* tally : {&places_.tally, &state_.tally})
    adds ? tally->Add(own) : tally->Subtract(own);
  if (location.file == 0) return;
  uint64_t& bytes = places_.record_bytes[location.file];
  bytes = adds ? bytes + location.size : bytes - location.size;
  if (bytes == 0) places_.record_bytes.erase(location.file);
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

bool Database::FillValue(Item* item, uint64_t hash, std::string_view value) {
  AccountRemoved(*item);
  const bool is_valid = ItemFactory::FillValue(item, value, state_.hash_seed);
  if (is_valid) droppable_.Insert(hash, item, /*dirty=*/false);
  AccountAdded(*item);
  return is_valid;
}

uint64_t Database::ScanDroppable(uint64_t cursor, size_t count, Visitor visit) const {
  return ScanTable(droppable_, cursor, count, visit);
}

}  // namespace storage
