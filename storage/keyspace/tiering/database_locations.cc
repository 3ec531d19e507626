// The functions of Database that deal with values on disk.
#include <cassert>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/value_reference.h"

namespace storage {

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
