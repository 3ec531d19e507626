#include "storage/keyspace/slot_index.h"

#include <algorithm>

namespace storage {
namespace {

uint32_t HashPrefixOf(uint64_t hash) { return static_cast<uint32_t>(hash >> 32); }

}  // namespace

void DeleteSlotIndex::operator()(SlotIndex* index) const { delete index; }

uint32_t SlotIndex::Scan(Database& database, const Query& query, uint32_t cursor,
                         Database::Visitor visit) {
  const Table& table = database.table_;
  if (table.size() == 0) return 0;
  const size_t bytes = 8 * table.size() + 64 * std::min<size_t>(table.size(), 16 << 10);
  if (!database.slot_index_ && cursor == 0 && query.may_allocate(bytes))
    database.slot_index_.reset(new SlotIndex(query.slot_of));
  SlotIndex* const index = database.slot_index_.get();
  if (index != nullptr) {
    index->idle_seconds_ = 0;
    if (cursor < index->end_ && index->prefixes_[query.slot].size() < kSlotKeysMax)
      return index->LookUp(table, query.slot, cursor, visit);
  }

  const bool extends = index != nullptr && cursor == index->end_;
  const uint64_t from = uint64_t{cursor} << (32 - Database::kCursorShift);
  const uint64_t to = database.Scan(from, kStepKeys, [&](const ItemHead& item) {
    const uint16_t slot = query.slot_of(item.key());
    if (slot != query.slot && !extends) return;
    const uint32_t prefix = HashPrefixOf(table.HashOf(&item));
    if (prefix < cursor) return;  // Buckets have merged since the last step.
    if (extends) index->Add(slot, prefix);
    if (slot == query.slot) visit(item);
  });
  const uint32_t next = HashPrefixOf(Database::HashAt(to));
  if (extends) index->end_ = next == 0 ? kEnd : next;
  return next;
}

uint32_t SlotIndex::LookUp(const Table& table, uint16_t slot, uint32_t cursor,
                           Database::Visitor visit) {
  const std::vector<uint32_t>& prefixes = prefixes_[slot];
  auto next = std::ranges::lower_bound(prefixes, cursor);
  for (size_t buckets = 0; next != prefixes.end(); ++next, ++buckets) {
    if (buckets == kStepKeys / 4) return *next;
    Bucket* const bucket = table.BucketAt(uint64_t{*next} << 32).bucket;
    Table::PrefetchItemsOf(bucket);
    Table::ForEachIn(bucket, [&](const Table::SlotRef& ref) {
      const ItemHead& item = *ref.item();
      if (HashPrefixOf(table.HashOf(&item)) == *next && slot_of_(item.key()) == slot) visit(item);
    });
  }
  return static_cast<uint32_t>(end_ % kEnd);
}

void SlotIndex::Add(uint16_t slot, uint32_t prefix) {
  std::vector<uint32_t>& prefixes = prefixes_[slot];
  if (prefixes.size() == kSlotKeysMax) return;
  const auto next = std::ranges::lower_bound(prefixes, prefix);
  if (next != prefixes.end() && *next == prefix) return;
  prefixes.insert(next, prefix);
  ++entries_;
}

void SlotIndex::OnAdded(Database& database, const HashedKey& key) {
  SlotIndex& index = *database.slot_index_;
  if (index.entries_ > 2 * database.size() + kStepKeys) return database.slot_index_.reset();
  const uint32_t prefix = HashPrefixOf(key.hash);
  if (prefix < index.end_) index.Add(index.slot_of_(key.key), prefix);
}

void SlotIndex::OnSecond(Keyspace& keyspace) {
  constexpr int kIdleSecondsMax = 10;
  for (const int number : keyspace.databases_in_use()) {
    auto& index = keyspace.database(number).slot_index_;
    if (index && ++index->idle_seconds_ > kIdleSecondsMax) index.reset();
  }
}

}  // namespace storage
