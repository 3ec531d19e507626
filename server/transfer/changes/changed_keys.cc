#include "server/transfer/changes/changed_keys.h"

#include <optional>

#include "base/function_ref.h"
#include "base/parse_number.h"
#include "server/call/call.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/effect_batch.h"
#include "server/transfer/redis/load_errors.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

struct ParsedEffect {
  const Command& command;
  std::vector<std::string_view>& args;
  int database;
  int64_t now_ms;
};

ChangedKeys::Status ForEachEffectOf(const LoggedChange& change,
                                    base::FunctionRef<ChangedKeys::Status(ParsedEffect)> visit) {
  EffectBatchReader reader(change.effects);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    const Command* command = CommandOf(effect.args);
    if (command == nullptr || command->handler == nullptr || database >= storage::kDatabases ||
        !ArityFits(*command, effect.args.size()))
      return std::unexpected("only a newer release can apply " + QuotedExcerpt(effect.args[0]));
    if (auto status = visit({*command, effect.args, database, reader.now_ms()}); !status)
      return status;
  }
  if (!reader.valid()) return std::unexpected("a change is malformed");
  return {};
}

bool IsFlush(const Command& command) {
  return command.verb() == Verb::kFlushAll || command.verb() == Verb::kFlushDatabase;
}

// Two partitions may stage a value of the same name while its key moves.
std::string NameInPartition(std::string_view staged, uint32_t partition) {
  return std::string(staged) + "@" + std::to_string(partition);
}

}  // namespace

ChangedKeys::Status ChangedKeys::Survey(const LoggedChange& change) {
  return ForEachEffectOf(change, [&](ParsedEffect effect) -> Status {
    const Command& command = effect.command;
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
  auto item = storage::DecodeValue(NameInPartition(row.key, row.partition),
                                   std::exchange(staged_row_, {}), keyspace_.hash_seed());
  if (!item) return std::unexpected(item.error().what);
  Insert(storage::kLedgerDatabase, std::move(*item), {});
  return {};
}

ChangedKeys::Status ChangedKeys::Apply(const LoggedChange& change) {
  return ForEachEffectOf(change, [&](ParsedEffect effect) {
    const Command& command = effect.command;
    if (!change.keys.empty())
      return ApplyToSome(command, effect.args, effect.database, change.keys);
    std::string staged;
    if (command.verb() == Verb::kStage || command.verb() == Verb::kStoreStaged) {
      std::string_view& name = effect.args[command.verb() == Verb::kStage ? 1 : 2];
      name = staged = NameInPartition(name, change.partition);
    }
    return Run(command, effect.args, effect.database, effect.now_ms);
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

ChangedKeys::Status ChangedKeys::ApplyToSome(const Command& command, Effect effect, int database,
                                             std::string_view text) {
  const std::optional<discovery::KeySet> keys = discovery::KeySet::Parse(text);
  if (!keys) return std::unexpected("a change is malformed");
  if (keys->slots == discovery::SlotSet::All()) return Run(command, effect, database, /*now_ms=*/0);
  if (IsFlush(command)) {
    const std::vector<int> in_use(std::from_range, keyspace_.databases_in_use());
    for (const int each : command.verb() == Verb::kFlushAll ? in_use : std::vector{database}) {
      for (const std::string& name : NamesIn(each, *keys))
        keyspace_.database(each).Delete(keyspace_.Hash(name));
    }
    return {};
  }
  if (command.verb() != Verb::kSwapDatabases) return std::unexpected("a change is malformed");
  std::vector<std::pair<int, storage::ItemPtr>> taken;  // With their new databases.
  for (const size_t from : {1U, 2U}) {
    const int source = base::ParseNumber<uint16_t>(effect[from]).value_or(0) % storage::kDatabases;
    const int to = base::ParseNumber<uint16_t>(effect[3 - from]).value_or(0) % storage::kDatabases;
    for (const std::string& name : NamesIn(source, *keys))
      taken.emplace_back(to, keyspace_.database(source).Take(keyspace_.Hash(name)));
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
