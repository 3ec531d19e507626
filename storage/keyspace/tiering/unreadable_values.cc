// The functions of ValueTier that deal with values that cannot be read.
#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/keyspace/note.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace storage {

ValueHandle ValueTier::Suspect(const ItemHead& item) {
  const HashedKey key = keyspace_.Hash(item.key());
  const std::span<const int> databases = keyspace_.databases_in_use();
  const auto database = std::ranges::find(
      databases, &item, [&](int index) { return keyspace_.database(index).Find(key); });
  assert(database != databases.end());
  KeyName name(*database, item.key());
  if (suspects_.size() >= kSuspectsMax && !suspects_.contains(name)) return nullptr;
  std::shared_ptr<ValueRead>& handle = suspects_[std::move(name)];
  if (!handle) handle = std::make_shared<ValueRead>();
  return handle;
}

ValueHandle ValueTier::SuspectIfFailed(const ItemHead& item) {
  if (!item.is_cold() || item.location().is_unreadable || ReadNow(item)->value) return nullptr;
  return Suspect(item);
}

void ValueTier::Settle(const KeyName& key, bool is_hopeless) {
  const auto suspect = suspects_.extract(key);
  assert(suspect);
  if (is_hopeless)
    suspect.mapped()->value = tl::unexpected(Error{Code::kCorrupt, "no replica has the value"});
  suspect.mapped()->has_arrived = true;
}

void ValueTier::SetUnreadable(int database, ItemHead& item, bool is_unreadable) {
  assert(item.is_cold());
  Database& keys = keyspace_.database(database);
  Location location = item.location();
  if (!is_unreadable) {
    if (keys.key_index_) keys.key_index_->OnChange(item.key());
    const auto read = reads_.find(location.id());
    if (read != reads_.end() && read->second->has_arrived && !read->second->value)
      reads_.erase(read);
  }
  if (location.is_unreadable == is_unreadable) return;
  location.is_unreadable = is_unreadable;
  const HashedKey key = keyspace_.Hash(item.key());
  keys.MarkDirty(keys.table_.Find(key.hash, key.key), key.hash);
  keys.SetLocation(keys.LookUp(key).item, key.hash, location);
}

void ValueTier::Lose(int database, std::string_view key, bool keeps_deadline) {
  Database& keys = keyspace_.database(database);
  const HashedKey hashed = keyspace_.Hash(key);
  ItemFactory::Cold cold{Type::kString, nullptr, 0, kNoExpiry, Location::Lost()};
  std::string note;
  if (const ItemHead* old = keys.Find(hashed); old != nullptr && !old->hidden()) {
    if (old->type() != Type::kStream) cold.type = old->type();
    if (old->type() == Type::kFamily) cold.family = &old->family_type();
    if (keeps_deadline) cold.expire_at_ms = old->expire_at_ms();
    note = Note{.tags = old->note().tags}.Pack();  // An invalidation must still find the key.
  }
  keys.Delete(hashed);
  Suspect(*keys.Insert(hashed, ItemFactory::WithNote(ItemFactory::NewCold(key, cold), note)));
}

void ValueTier::Restore(const KeyName& key, ItemPtr item) {
  assert(!keyspace_.has_undo_log());
  Database& keys = keyspace_.database(key.first);
  const HashedKey hashed = keyspace_.Hash(key.second);
  if (keyspace_.IsForeign(hashed.key)) {
    keys.foreign().Subtract(KeyTally::Of(keys.Find(hashed)));
    keys.foreign().Add(KeyTally::Of(item.get()));
  }
  ChangeObserver* const observer = std::exchange(keyspace_.state_.observer, nullptr);
  keys.Delete(hashed);
  if (item) keys.Insert(hashed, item.release());
  keyspace_.state_.observer = observer;
  has_adopted_ = false;  // The log does not show this change.
}

std::set<uint32_t> ValueTier::TakeFailedFiles() {
  std::set<uint32_t> failed;
  std::map<uint32_t, uint64_t> before = std::exchange(taken_failures_, {});
  for (const auto& [number, file] : files_) {
    const uint64_t failures = file->failures();
    if (failures == 0) continue;
    taken_failures_[number] = failures;
    if (failures != before[number]) failed.insert(number);
  }
  return failed;
}

}  // namespace storage
