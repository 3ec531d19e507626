#include "server/transfer/changes/changed_keys.h"

#include <optional>

#include "base/parse_number.h"
#include "server/call/call.h"
#include "server/call/key_positions.h"
#include "server/call/staged_names.h"
#include "server/transfer/redis/load_errors.h"

namespace server {

ChangedKeys::Status ChangedKeys::Survey(const LoggedChange& change) {
  return ForEachEffectIn(change.effects, [&](const ChangeEffect& effect) -> Status {
    const Command& command = *effect.command;
    if (!IsFlush(command)) {
      has_unnamed_ = has_unnamed_ || UsesUnnamedKeys(command, effect.args);
      (void)ForEachKey(command, effect.args,
                       [this](std::string_view key) { hashes_.insert(keyspace_.Hash(key).hash); });
      return {};
    }
    const std::optional<discovery::KeySet> keys = discovery::KeySet::Parse(change.keys);
    if (!keys) return std::unexpected("a flush does not name its keys");
    const int database = command.verb() == Verb::kFlushAll ? kAllDatabases : effect.database;
    flushes_[{database, change.keys}] = *keys;
    return {};
  });
}

ChangedKeys::Fate ChangedKeys::FateOf(int database, std::string_view key) const {
  if (has_unnamed_ || hashes_.contains(keyspace_.Hash(key).hash)) return Fate::kChanged;
  for (const auto& [flush, keys] : flushes_) {
    if ((flush.first == kAllDatabases || flush.first == database) && keys.ContainsKey(key))
      return Fate::kFlushed;
  }
  return Fate::kUnchanged;
}

void ChangedKeys::Insert(int database, storage::ItemPtr item, storage::Tags tags) {
  const std::string name(item->key());  // A note moves the item.
  const storage::HashedKey key = keyspace_.Hash(name);
  storage::Database& keys = keyspace_.database(database);
  keys.Delete(key);
  storage::Item* inserted = keys.Insert(key, item.release());
  if (!tags.empty()) keys.Annotate(inserted, key, {.tags = tags});
}

ChangedKeys::Status ChangedKeys::AddStaged(const StagedRow& row) {
  staged_row_ += row.piece;
  if (row.continues) return {};
  const std::string name = commands::NameInPartition(row.key, row.partition);
  const std::string value = std::exchange(staged_row_, {});
  const std::string_view effect[] = {"staged.row", name, value};
  return Run(*CommandOf(effect), effect, /*database=*/0, /*now_ms=*/0);
}

ChangedKeys::Status ChangedKeys::Apply(const LoggedChange& change) {
  return ForEachPortableEffectOf(change, [&](const ChangeEffect& effect) {
    if (effect.command->verb() == Verb::kSwapDatabases && ConcernsSomeSlots(change))
      return SwapSome(effect.args, change.keys);
    return Run(*effect.command, effect.args, effect.database, effect.now_ms);
  });
}

// As on a follower, no key expires meanwhile: the log has the deletions.
ChangedKeys::Status ChangedKeys::Run(const Command& command, Effect effect, int database,
                                     int64_t now_ms) {
  static constexpr storage::Thresholds kThresholds;
  const Call::Environment environment{
      .applying = true, .thresholds = &kThresholds, .memory = base::kUnlimitedMemory};
  reply_.clear();
  resp::Writer writer(reply_, 2);
  Call call(effect, writer, environment,
            {.keyspace = keyspace_, .now_ms = now_ms, .database = database});
  command.handler(call);
  if (keyspace_.has_garbage()) keyspace_.TakeGarbage();
  if (writer.FailureAt(0).empty()) return {};
  return std::unexpected(std::string(command.name) + " of " +
                         QuotedExcerpt(effect[1 % effect.size()]) + " fails with " +
                         QuotedExcerpt(reply_.substr(1, reply_.find('\r') - 1), 200));
}

ChangedKeys::Status ChangedKeys::SwapSome(Effect effect, std::string_view text) {
  const std::optional<discovery::KeySet> keys = discovery::KeySet::Parse(text);
  if (!keys) return std::unexpected("a change is malformed");
  std::vector<std::pair<int, storage::ItemPtr>> taken;  // With their new databases.
  for (const size_t from : {1U, 2U}) {
    const int source = base::ParseNumber<uint16_t>(effect[from]).value_or(0) % storage::kDatabases;
    const int to = base::ParseNumber<uint16_t>(effect[3 - from]).value_or(0) % storage::kDatabases;
    for (const std::string& name : NamesIn(source, *keys)) {
      std::string value;
      storage::EncodeValue(*keyspace_.database(source).FindLoaded(keyspace_.Hash(name)), value);
      keyspace_.database(source).Delete(keyspace_.Hash(name));
      auto item = storage::DecodeValue(name, value, keyspace_.hash_seed());
      if (!item) return std::unexpected(item.error().what);
      taken.emplace_back(to, std::move(*item));
    }
  }
  for (auto& [target, item] : taken) Insert(target, std::move(item), {});
  return {};
}

std::vector<std::string> ChangedKeys::NamesIn(int database, const discovery::KeySet& keys) const {
  std::vector<std::string> names;
  keyspace_.database(database).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
    if (keys.ContainsKey(item.key())) names.emplace_back(item.key());
  });
  return names;
}

}  // namespace server
