#include "server/partition/host/slot_moves/slot_copier.h"

#include "server/call/key_positions.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_codec.h"

namespace server {

SlotCopier::SlotCopier(Partition& partition, discovery::KeySet moving, const Options& options)
    : partition_(partition), moving_(std::move(moving)), options_(options) {
  partition.entry().set_listener(this);
}

void SlotCopier::OnChange(int database, const storage::HashedKey& key) {
  ++recent_changes_;
  broken_ = broken_ || changed_.size() > options_.changed_keys_max;
  if (broken_ || !moving_.ContainsKey(key.key)) return;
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

void SlotCopier::AddFlushes(std::vector<KeyChange>& unconfirmed) {
  constexpr size_t kKeysLeftMax = 16'384;
  partition_.Seal();
  for (const int index : std::exchange(flushed_, {})) {
    std::set<std::string> names;
    const auto add = [&](const KeyChange& change) {
      if (change.database == index && change.kind != KeyChange::Kind::kFlushed)
        names.insert(change.key);
    };
    std::ranges::for_each(unconfirmed, add);
    std::ranges::for_each(ready_, add);
    for (const auto& [name, its] : followed_) {
      if (its == index) names.insert(name);
    }
    // The flush may have been undone.
    const storage::Database& database = partition_.keyspace().database(index);
    broken_ = broken_ || database.size() > kKeysLeftMax;
    if (broken_) return;
    database.Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (moving_.ContainsKey(item.key()) &&
          walk_.HasPassed(index, partition_.keyspace().Hash(item.key())))
        names.emplace(item.key());
    });
    for (const std::string& name : names) {
      StopFollowing(name);
      changed_.emplace(name, index);
    }
    unconfirmed.push_back({.kind = KeyChange::Kind::kFlushed, .database = index});
  }
}

void SlotCopier::StopFollowing(std::string_view name) {
  if (followed_.empty()) return;
  if (frozen_ && frozen_->key.first == name) frozen_.reset();
  auto each = followed_.lower_bound(Key(name, 0));
  while (each != followed_.end() && each->first == name) {
    if (huge_copies_.contains(*each)) changed_large_.insert(*each);  // It must delay the lock.
    changed_.insert(followed_.extract(each++));
  }
}

void SlotCopier::OnSealed(std::string_view payload) {
  if (followed_.empty()) return;
  EffectBatchReader reader(payload);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    if (database != kMarkerDatabase) OnEffect(database, effect.args, reader.now_ms());
  }
  changed_jointly_.clear();
  if (frozen_ && (frozen_->value->lost() || frozen_->kept_bytes() > options_.effect_bytes_max))
    StopFollowing(std::string(frozen_->key.first));
}

void SlotCopier::OnEffect(int database, std::span<const std::string_view> effect, int64_t now_ms) {
  const Command* row = CommandOf(effect);
  if (row == nullptr || effect.size() < 2) return;
  // A lease that arrived as an effect would miss the invalidations that it has met here.
  if (row->Has(kInternal)) StopFollowing(effect[1]);
  std::vector<std::string_view> keys;
  (void)ForEachKey(*row, effect, [&keys](std::string_view key) { keys.push_back(key); });
  // keys.flush deletes single keys, but does not name them.
  if (row->Has(kAllKeys)) keys.assign(changed_jointly_.begin(), changed_jointly_.end());
  if (row->verb() == Verb::kListMove && effect[1] == effect[2]) keys.resize(1);  // A rotation.
  if (effect_bytes_ > options_.effect_bytes_max) {
    for (const std::string_view key : keys) StopFollowing(key);
  } else if (keys.size() != 1 || row->Has(kNamesDatabase | kAllKeys)) {
    // The target counts an effect as a change of one key in one database, so it cannot apply this
    // one. The keys that the effect has only read need no new copy.
    for (const std::string_view key : keys) {
      if (changed_jointly_.contains(key)) StopFollowing(key);
    }
  } else if (followed_.contains(Key(keys[0], database))) {
    ++recent_changes_;
    Add({.kind = KeyChange::Kind::kEffect,
         .database = database,
         .key = std::string(keys[0]),
         .data = {effect.begin(), effect.end()},
         .now_ms = now_ms});
  }
}

void SlotCopier::Add(KeyChange change) {
  if (change.kind == KeyChange::Kind::kEffect && frozen_ &&
      frozen_->key == Key(change.key, change.database)) {
    frozen_->effect_bytes +=
        sizeof change + change.bytes() + change.data.size() * sizeof(std::string);
    return frozen_->effects.push_back(std::move(change));
  }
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

void SlotCopier::CopyOrPostpone(int database, const storage::ItemHead& item, bool is_walked) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  if (item.is_compressed()) return Copy(database, *tier.Read(item, storage::kGrantedLoad)->item);
  if (!item.is_cold() && item.memory_bytes() < 2 * piece_bytes())
    return Copy(database, item.loaded());
  Key key(item.key(), database);
  if (item.is_cold() && !item.location().has_blocks) {
    if (!tier.IsAtHand(item))
      return Await({key, tier.Fetch(item, storage::Urgency::kScan), is_walked});
    const auto copy = tier.Read(item, {partition_.options().memory, base::MemoryUse::kReplica});
    return copy ? Copy(database, *copy->item) : Await({key, tier.Suspect(item), is_walked});
  }
  if (!walked_large_.contains(key))
    (walk_.done() ? changed_large_ : walked_large_).insert(std::move(key));
}

void SlotCopier::Await(Cold cold) {
  broken_ = broken_ || !cold.handle;
  if (broken_) return;
  cold_bytes_ += cold.handle->location.value_bytes();
  cold_walked_ += cold.is_walked ? 1 : 0;
  cold_.push_back(std::move(cold));
}

// The source's replicas delete the key after the move, so none of them may still have its value.
void SlotCopier::CopyLost(int database, const storage::ItemHead& item) {
  databases_.insert(database);
  Add({.kind = KeyChange::Kind::kPut,
       .database = database,
       .key = std::string(item.key()),
       .data = {storage::EncodeAsLost(item)}});
}

// A value in blocks is frozen like any other large one. Returns false while it is being read.
bool SlotCopier::LoadHuge(const Key& key) {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ItemHead* item = keyspace.database(key.second).Find(keyspace.Hash(key.first));
  if (item != nullptr && item->is_cold() && item->location().has_blocks) {
    awaited_huge_ = keyspace.tier().Fetch(*item, storage::Urgency::kScan);
    if (!awaited_huge_->has_arrived) return false;
    // After a failure the item is still cold.
    (void)keyspace.tier().Load(key.second, *item, storage::kGrantedLoad, storage::Urgency::kScan);
  }
  awaited_huge_.reset();
  return true;
}

// Takes each key as it is now. It may have changed, and that is passed on like any other change.
void SlotCopier::CopyCold(size_t bytes_max) {
  const storage::Keyspace& keyspace = partition_.keyspace();
  while (!cold_.empty() && !awaits_cold() && ready_bytes_ < bytes_max) {
    const Cold cold = std::move(cold_.front());
    cold_.pop_front();
    cold_bytes_ -= cold.handle->location.value_bytes();
    cold_walked_ -= cold.is_walked ? 1 : 0;
    const auto& [name, database] = cold.key;
    if (const storage::ItemHead* item = keyspace.database(database).Find(keyspace.Hash(name))) {
      if (storage::ValueTier::IsHopeless(*cold.handle) && item->lacks_value()) {
        CopyLost(database, *item);
      } else {
        CopyOrPostpone(database, *item, cold.is_walked);
      }
    } else {
      Add({.database = database, .key = name});
    }
  }
}

// Returns false if the next value cannot be read now.
bool SlotCopier::FreezeNext() {
  const bool is_walked = !walked_large_.empty();
  std::set<Key>& waiting = is_walked ? walked_large_ : changed_large_;
  if (waiting.empty()) return false;
  const Key key = *waiting.begin();
  if (!LoadHuge(key)) return false;
  storage::Keyspace& keyspace = partition_.keyspace();
  const storage::ItemHead* item = keyspace.database(key.second).Find(keyspace.Hash(key.first));
  base::Reservation record_memory(partition_.options().memory, base::MemoryUse::kUpkeep);
  const size_t record_bytes = item != nullptr && !item->needs_load()
                                  ? storage::RecordMemoryOf(item->loaded()).to_encode
                                  : 0;
  is_blocked_ = record_bytes != 0 && record_memory.GrowOrWait(record_bytes) != base::Grant::kYes;
  if (is_blocked_) return false;
  waiting.erase(key);
  // A change has deleted or shrunk the value, and is passed on like any other.
  if (item == nullptr || (followed_.contains(key) && !changed_.contains(key))) return true;
  changed_.erase(key);
  if (item->is_cold() && item->location().has_blocks) {
    Await({key, keyspace.tier().Suspect(*item), is_walked});
    return true;
  }
  if (item->needs_load()) {
    CopyOrPostpone(key.second, *item, is_walked);
    return true;
  }
  databases_.insert(key.second);
  followed_.insert(key);
  Add({.kind = KeyChange::Kind::kBegin,
       .database = key.second,
       .key = key.first,
       .data = {std::to_string(storage::EncodedSizeIfKnown(item->loaded()))}});
  const bool is_flat =
      item->type() == storage::Type::kString || item->type() == storage::Type::kList;
  frozen_ = Frozen{.key = key,
                   .value = storage::FrozenValue::Freeze(keyspace, item->loaded()),
                   .is_walked = is_walked,
                   .access = item->access(),
                   .memory_bytes = item->memory_bytes(),
                   .bytes_per_effort = is_flat ? 4U : 1U,
                   .record_memory = std::move(record_memory)};
  if (reads_huge_value()) ++huge_copies_[key];
  return true;
}

void SlotCopier::ReadLarge(bool walks) {
  for (size_t effort = 0; effort < piece_bytes() && (walks || has_walked());) {
    if (!frozen_ && !FreezeNext()) return;
    if (!frozen_) continue;
    broken_ = broken_ || frozen_->value->lost();
    if (broken_) return;
    KeyChange piece{.database = frozen_->key.second,
                    .key = frozen_->key.first,
                    .data = {std::string()},
                    .access = frozen_->access};
    const bool is_last =
        frozen_->value->Encode((piece_bytes() - effort) * frozen_->bytes_per_effort, piece.data[0]);
    frozen_->record_memory.Settle();  // Counted twice, it could block a target on this node.
    piece.kind = is_last ? KeyChange::Kind::kPublish : KeyChange::Kind::kAdd;
    frozen_->read_bytes += piece.data[0].size();
    effort += piece.bytes() / frozen_->bytes_per_effort;
    Add(std::move(piece));
    if (!is_last) return;
    std::vector<KeyChange> effects = std::move(frozen_->effects);
    frozen_.reset();
    for (KeyChange& effect : effects) Add(std::move(effect));
  }
}

std::vector<std::string> SlotCopier::KeysToHold() const {
  constexpr int kFreeCopies = 2;
  std::vector<std::string> keys;
  for (const auto& [key, copies] : huge_copies_) {
    if (copies > kFreeCopies) keys.push_back(key.first);
  }
  if (!frozen_ || frozen_->value->lost()) return keys;
  // The allowance grows with each piece, so writers are slowed and not stopped.
  const double progress = std::min(
      1.0, static_cast<double>(frozen_->read_bytes) / static_cast<double>(frozen_->memory_bytes));
  const double allowed = static_cast<double>(options_.effect_bytes_max) * (0.125 + progress / 2);
  if (static_cast<double>(frozen_->kept_bytes()) > allowed) keys.push_back(frozen_->key.first);
  return keys;
}

std::vector<KeyChange> SlotCopier::Next(bool walks) {
  // The changes of clients get more room than the walk, so that they cannot outrun the copy.
  const size_t bytes_max = 8 * options_.slice_bytes;
  partition_.Seal();  // A value must be copied after all of its effects, or before.
  const storage::Keyspace& keyspace = partition_.keyspace();
  CopyCold(bytes_max);
  while (!changed_.empty() && ready_bytes_ + cold_bytes_ < bytes_max) {
    auto [name, database] = std::move(changed_.extract(changed_.begin()).value());
    const storage::ItemHead* item = keyspace.database(database).Find(keyspace.Hash(name));
    item != nullptr ? CopyOrPostpone(database, *item, /*is_walked=*/false)
                    : Add({.database = database, .key = std::move(name)});
  }
  constexpr size_t kKeysAtOnce = 8;
  constexpr size_t kBytesPerKey = 32;  // Stands for the time that a key of another slot takes.
  const size_t begin = ready_bytes_;
  for (size_t passed = 0; walks && !walk_.done() && begin < 2 * bytes_max &&
                          cold_bytes_ < bytes_max / 2 &&
                          ready_bytes_ - begin + passed < options_.slice_bytes;) {
    passed += kBytesPerKey;
    walk_.Next(keyspace, kKeysAtOnce, [&](int database, const storage::ItemHead& item) {
      passed += kBytesPerKey;
      if (moving_.ContainsKey(item.key())) CopyOrPostpone(database, item, /*is_walked=*/true);
    });
  }
  if (walk_.done() && begin < 2 * bytes_max) ReadLarge(walks);
  return TakeReady(2 * bytes_max);
}

// The target applies a chunk in one piece, and an effect on a large value may be slow. So those
// that have waited for a value follow a few at a time, but always faster than new changes come.
std::vector<KeyChange> SlotCopier::TakeReady(size_t bytes_max) {
  constexpr size_t kOldEffectsMax = 16;
  const size_t effects_max = kOldEffectsMax + std::exchange(recent_changes_, 0);
  std::vector<KeyChange> changes;
  is_paced_ = false;
  for (size_t bytes = 0, effects = 0; !ready_.empty() && bytes < bytes_max; ready_.pop_front()) {
    is_paced_ = ready_.front().kind == KeyChange::Kind::kEffect && ++effects > effects_max;
    if (is_paced_) break;
    bytes += ready_.front().bytes();
    ready_bytes_ -= ready_.front().bytes();
    if (ready_.front().kind == KeyChange::Kind::kEffect) effect_bytes_ -= ready_.front().bytes();
    changes.push_back(std::move(ready_.front()));
  }
  return changes;
}

}  // namespace server
