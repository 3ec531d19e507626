#include "server/partition/host/slot_moves/slot_copier.h"

#include "server/call/key_positions.h"
#include "storage/keyspace/value_codec.h"

namespace server {

SlotCopier::SlotCopier(Partition& partition, discovery::SlotSet slots, const Options& options)
    : partition_(partition), slots_(std::move(slots)), options_(options) {
  partition.entry().set_listener(this);
}

void SlotCopier::OnChange(int database, const storage::HashedKey& key) {
  broken_ = broken_ || changed_.size() > options_.changed_keys_max;
  if (broken_ || !slots_.ContainsKey(key.key)) return;
  Key changed(key.key, database);
  if (!followed_.contains(changed)) {
    if (walk_.HasPassed(database, key)) changed_.insert(std::move(changed));
    return;
  }
  const Request* running = partition_.execution().running();
  const Command* row = running != nullptr ? running->command : nullptr;
  if (row == nullptr || !HasOneKey(*row) || row->Has(kNamesDatabase))
    changed_jointly_.emplace(key.key);
}

void SlotCopier::StopFollowing(std::string_view name) {
  if (followed_.empty()) return;
  auto each = followed_.lower_bound(Key(name, 0));
  while (each != followed_.end() && each->first == name) changed_.insert(followed_.extract(each++));
}

void SlotCopier::OnSealed(std::string_view payload) {
  if (followed_.empty()) return;
  EffectBatchReader reader(payload);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    if (database != kMarkerDatabase) OnEffect(database, effect.args, reader.now_ms());
  }
  changed_jointly_.clear();
}

void SlotCopier::OnEffect(int database, std::span<const std::string_view> effect, int64_t now_ms) {
  const Command* row = CommandOf(effect);
  if (row == nullptr || effect.size() < 2) return;
  // A lease that arrived as an effect would miss the invalidations that it has met here.
  if (row->Has(kInternal)) StopFollowing(effect[1]);
  std::vector<std::string_view> keys;
  (void)ForEachKey(*row, effect, [&keys](std::string_view key) { keys.push_back(key); });
  if (row->verb() == Verb::kListMove && effect[1] == effect[2]) keys.resize(1);  // A rotation.
  if (effect_bytes_ > options_.effect_bytes_max) {
    for (const std::string_view key : keys) StopFollowing(key);
  } else if (keys.size() != 1 || row->Has(kNamesDatabase)) {
    // The target counts an effect as a change of one key in one database, so it cannot apply this
    // one. The keys that the effect has only read need no new copy.
    for (const std::string_view key : keys) {
      if (changed_jointly_.contains(key)) StopFollowing(key);
    }
  } else if (followed_.contains(Key(keys[0], database))) {
    Add({.kind = KeyChange::Kind::kEffect,
         .database = database,
         .key = std::string(keys[0]),
         .data = {effect.begin(), effect.end()},
         .now_ms = now_ms});
  }
}

void SlotCopier::Add(KeyChange change) {
  ready_bytes_ += change.bytes();
  if (change.kind == KeyChange::Kind::kEffect) effect_bytes_ += change.bytes();
  ready_.push_back(std::move(change));
}

void SlotCopier::Copy(int database, const storage::Item& item) {
  databases_.insert(database);
  KeyChange change{.kind = KeyChange::Kind::kPiece,
                   .database = database,
                   .key = std::string(item.key()),
                   .data = {std::string()},
                   .access = item.access()};
  size_t bytes = 0;
  for (uint64_t cursor = 0;
       (cursor = storage::EncodeValuePart(item, cursor, change.data[0])) != 0;) {
    if (change.data[0].size() < options_.slice_bytes) continue;
    bytes += change.data[0].size();
    Add(change);
    change.data[0].clear();
  }
  if (bytes + change.data[0].size() >= options_.large_bytes)
    followed_.emplace(change.key, database);
  change.kind = KeyChange::Kind::kPut;
  Add(std::move(change));
}

std::vector<KeyChange> SlotCopier::Next(bool walks) {
  // The changes of clients get more room than the walk, so that they cannot outrun the copy.
  const size_t bytes_max = 8 * options_.slice_bytes;
  partition_.Seal();  // A value must be copied after all of its effects, or before.
  const storage::Keyspace& keyspace = partition_.keyspace();
  while (!changed_.empty() && ready_bytes_ < bytes_max) {
    auto [name, database] = std::move(changed_.extract(changed_.begin()).value());
    const storage::Item* item = keyspace.database(database).Find(keyspace.Hash(name));
    item != nullptr ? Copy(database, *item) : Add({.database = database, .key = std::move(name)});
  }
  constexpr size_t kKeysAtOnce = 8;
  constexpr size_t kBytesPerKey = 32;  // Stands for the time that a key of another slot takes.
  const size_t begin = ready_bytes_;
  for (size_t passed = 0; walks && !walk_.done() && begin < 2 * bytes_max &&
                          ready_bytes_ - begin + passed < options_.slice_bytes;) {
    passed += kBytesPerKey;
    walk_.Next(keyspace, kKeysAtOnce, [&](int database, const storage::Item& item) {
      passed += kBytesPerKey;
      if (slots_.ContainsKey(item.key())) Copy(database, item);
    });
  }

  std::vector<KeyChange> changes;
  for (size_t bytes = 0; !ready_.empty() && bytes < 2 * bytes_max; ready_.pop_front()) {
    bytes += ready_.front().bytes();
    ready_bytes_ -= ready_.front().bytes();
    if (ready_.front().kind == KeyChange::Kind::kEffect) effect_bytes_ -= ready_.front().bytes();
    changes.push_back(std::move(ready_.front()));
  }
  return changes;
}

}  // namespace server
