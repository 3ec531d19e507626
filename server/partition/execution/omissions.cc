#include "server/partition/execution/omissions.h"

#include <algorithm>
#include <functional>

#include "server/call/key_positions.h"
#include "server/partition/execution/effect_batch.h"
#include "storage/keyspace/database_numbers.h"

namespace server {
namespace {

bool ChangesOnlyOneKey(const Command& command, std::span<const std::string_view> effect) {
  return HasOneKey(command) && !command.Has(kNamesDatabase) && !UsesUnnamedKeys(command, effect);
}

}  // namespace

void NoteLargeKey(std::vector<LargeKey>& keys, int database, std::string_view name,
                  uint64_t bytes) {
  constexpr size_t kKeysMax = 16;
  constexpr size_t kLargeBytes = 64 << 10;
  if (bytes < kLargeBytes || name.size() > kLargeBytes || database >= storage::kDatabases) return;
  const auto is_same = [&](const LargeKey& key) {
    return key.database == database && key.name == name;
  };
  if (std::ranges::any_of(keys, is_same)) return;
  keys.insert(std::ranges::upper_bound(keys, bytes, std::greater(), &LargeKey::bytes),
              {database, std::string(name), bytes});
  if (keys.size() > kKeysMax) keys.pop_back();
}

bool Omissions::Read(const raft::Entry& entry, std::span<LargeKey> keys) {
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return false;
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  int database = 0;
  bool has_found = false;
  for (size_t number = 1; reader.Next(database, effect); ++number) {
    if (database != kMarkerDatabase &&
        ReadEffect({entry.index, number}, database, effect.args, keys))
      has_found = true;
  }
  return has_found;
}

bool Omissions::ReadEffect(EffectPosition at, int database,
                           std::span<const std::string_view> effect, std::span<LargeKey> keys) {
  const Command* command = CommandOf(effect);
  if (command == nullptr || !command->Has(kWrite)) return false;  // Such as a receipt.
  if (command->verb() == Verb::kFlushAll) {
    for (LargeKey& key : keys) {
      key.is_deleted = true;
      key.is_needed = false;
    }
    return Extend(flushed_, at);
  }
  const bool flushes = command->verb() == Verb::kFlushDatabase;
  const bool deletes = flushes || DeletesKeys(*command);
  const bool is_independent = deletes || ChangesOnlyOneKey(*command, effect);
  const bool uses_all = flushes || UsesUnnamedKeys(*command, effect);
  bool has_found = false;
  for (LargeKey& key : keys) {
    bool is_used = uses_all;
    (void)ForEachKey(*command, effect,
                     [&](std::string_view name) { is_used = is_used || name == key.name; });
    if (!is_used || (is_independent && database != key.database)) continue;
    key.is_deleted = deletes;
    key.is_needed = key.is_needed || !is_independent;
    if (deletes && !key.is_needed && Extend(DeletionOf(key), at)) has_found = true;
  }
  return has_found;
}

EffectPosition& Omissions::DeletionOf(const LargeKey& key) {
  for (Deletion& each : deletions_) {
    if (each.database == key.database && each.key == key.name) return each.at;
  }
  deletions_.push_back({key.database, key.name, {}});
  return deletions_.back().at;
}

bool Omissions::Extend(EffectPosition& omitted_until, EffectPosition at) {
  if (at <= omitted_until) return false;
  omitted_until = at;
  last_index_ = std::max(last_index_, at.index);
  return true;
}

void Omissions::ForgetUpTo(raft::Index checkpoint) {
  std::erase_if(deletions_, [=](const Deletion& each) { return each.at.index <= checkpoint; });
}

bool Omissions::OmitsKey(EffectPosition at, int database, std::string_view key) const {
  if (at < flushed_) return database != storage::kLedgerDatabase;
  return std::ranges::any_of(deletions_, [&](const Deletion& each) {
    return at < each.at && each.database == database && each.key == key;
  });
}

bool Omissions::OmitsEffect(EffectPosition at, int database,
                            std::span<const std::string_view> effect) const {
  const Command* command = database == kMarkerDatabase ? nullptr : CommandOf(effect);
  if (command == nullptr || ChangesStagedValue(*command)) return false;
  if (at < flushed_) return true;
  return ChangesOnlyOneKey(*command, effect) &&
         OmitsKey(at, database, effect[static_cast<size_t>(command->keys.first)]);
}

}  // namespace server
