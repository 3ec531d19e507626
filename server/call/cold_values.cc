#include "server/call/cold_values.h"

#include <algorithm>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

bool UsesValues(const Command& command, std::span<const std::string_view> args) {
  if (command.Has(kNeedsNoValue | kBlindWrite | kPubSub | kTransaction)) return false;
  switch (command.verb()) {
    case Verb::kSetString:  // The options GET, IFEQ, IFNE, IFDEQ and IFDNE read the old value.
      return std::ranges::any_of(args.subspan(std::min<size_t>(args.size(), 3)), [](auto option) {
        return base::EqualsIgnoreCase(option, "get") ||
               base::EqualsIgnoreCase(option.substr(0, 2), "if");
      });
    case Verb::kSetIfAllAbsent:
    case Verb::kHideKey:
    case Verb::kNoteKey:
    case Verb::kSparesValue:
    case Verb::kRestore:
    case Verb::kMoveKey:
    case Verb::kMeasure:
      return false;
    default:
      return true;
  }
}

bool KeepsDeadline(const KeyUse& use) {
  const auto is_option = [](std::string_view word) {
    return base::EqualsIgnoreCase(word, "keepttl");
  };
  return use.command.verb() == Verb::kSetString && use.args.size() > 3 &&
         std::ranges::any_of(use.args.subspan(3), is_option);
}

// Until the peers have answered, not even the key's existence is certain.
bool AwaitsPeers(const Command& command, const storage::ItemHead& cold) {
  return cold.location().is_lost() && !cold.location().is_unreadable &&
         !command.Has(kPubSub | kTransaction);
}

std::vector<std::string_view> KeysOfEffect(const KeyUse& effect) {
  std::vector<std::string_view> keys;
  (void)ForEachKey(effect.command, effect.args, [&](std::string_view key) { keys.push_back(key); });
  return keys;
}

// The keys that an effect replaces, or has found absent.
std::span<const std::string_view> TargetsAmong(std::span<const std::string_view> keys,
                                               const Command& command) {
  const Verb verb = command.verb();
  if (verb == Verb::kMoveKey || command.Has(kNamesDatabase)) return keys.last(1);
  const bool are_all =
      verb == Verb::kSparesValue || verb == Verb::kRestore || verb == Verb::kSetIfAllAbsent;
  return keys.first(are_all ? keys.size() : 0);
}

// PERSIST may change nothing here. A repair under way must still see that the key has changed.
void NoteChangeIfLost(storage::Database& database, const storage::HashedKey& key) {
  storage::Item* item = database.LookUp(key).item;
  if (item != nullptr && item->location().is_lost() && !item->expires())
    database.SetExpiry(item, key, storage::kNoExpiry);
}

}  // namespace

int TargetDatabaseOf(const KeyUse& effect) {
  if (!effect.command.Has(kNamesDatabase)) return effect.database;
  if (effect.command.verb() == Verb::kMoveKey)
    return base::ParseNumber<int>(effect.args[2]).value_or(effect.database);
  int database = effect.database;
  for (size_t i = 3; i + 1 < effect.args.size(); ++i) {
    if (base::EqualsIgnoreCase(effect.args[i], "db"))
      database = base::ParseNumber<int>(effect.args[i + 1]).value_or(database);
  }
  return database;
}

// The head of a lost value is a guess, so no other key or value may inherit it.
bool NeedsValue(const KeyUse& use, const storage::ItemHead& cold) {
  const Verb verb = use.command.verb();
  if (verb == Verb::kMeasure) return cold.known_length() == 0;
  if (UsesValues(use.command, use.args)) return true;
  return cold.location().is_lost() &&
         (KeepsDeadline(use) || (verb == Verb::kMoveKey && cold.key() == use.args[1]));
}

void ForEachValueToLoad(storage::Keyspace& keyspace, const KeyUse& use,
                        base::FunctionRef<void(storage::ItemHead&)> visit) {
  if (!keyspace.has_values_to_load()) return;
  const bool uses_values = UsesValues(use.command, use.args);
  if (!uses_values && use.command.verb() != Verb::kMeasure && keyspace.tally().unreadable_keys == 0)
    return;
  const bool skips_expired = use.command.Has(kFast) && use.command.Has(kRead);
  storage::Database& database = keyspace.database(use.database);
  (void)ForEachKey(use.command, use.args, [&](std::string_view key) {
    const bool is_hashed = use.first_key != nullptr && use.first_key->key.data() == key.data();
    storage::ItemHead* item = database.Find(is_hashed ? *use.first_key : keyspace.Hash(key));
    if (item == nullptr || !item->needs_load()) return;
    if (!uses_values && !NeedsValue(use, *item) && !AwaitsPeers(use.command, *item)) return;
    const bool has_expired = item->expires() && item->discard_at_ms() < use.expiry_ms;
    if (!skips_expired || !has_expired) visit(*item);
  });
}

void ForEachColdValue(storage::Keyspace& keyspace, const KeyUse& use,
                      base::FunctionRef<void(storage::ItemHead&)> visit) {
  if (!keyspace.has_cold_values()) return;
  ForEachValueToLoad(keyspace, use, [visit](storage::ItemHead& item) {
    if (item.is_cold()) visit(item);
  });
}

bool HasColdValue(storage::Keyspace& keyspace, const KeyUse& use) {
  bool has_cold = false;
  ForEachColdValue(keyspace, use, [&has_cold](storage::ItemHead&) { has_cold = true; });
  return has_cold;
}

storage::Status LoadValuesOf(const KeyUse& effect, storage::Keyspace& keyspace,
                             const storage::LoadBudget& memory) {
  storage::Status status;
  if (effect.command.verb() == Verb::kMoveKey) return status;  // The key has existed.

  ForEachValueToLoad(keyspace, effect, [&](storage::ItemHead& item) {
    if (status && NeedsValue(effect, item))
      status = keyspace.tier().Load(effect.database, item, memory, storage::Urgency::kScan);
  });
  return status;
}

bool HasUnreadableFile(const KeyUse& effect, storage::Keyspace& keyspace) {
  bool has_unreadable = false;
  ForEachColdValue(keyspace, effect, [&](const storage::ItemHead& item) {
    if (item.location().is_lost()) return;
    storage::ValueFile& file = *keyspace.tier().files().at(item.location().file);
    has_unreadable = has_unreadable || !(file.Read(0, 1) || file.Read(file.size() / 2, 1));
  });
  return has_unreadable;
}

void PrepareLostKeys(const KeyUse& effect, storage::Keyspace& keyspace) {
  if (keyspace.tally().unreadable_keys == 0) return;
  const std::vector<std::string_view> keys = KeysOfEffect(effect);
  if (keys.size() == 1)
    NoteChangeIfLost(keyspace.database(effect.database), keyspace.Hash(keys[0]));
  storage::Database& database = keyspace.database(TargetDatabaseOf(effect));
  for (const std::string_view key : TargetsAmong(keys, effect.command)) {
    const storage::ItemHead* item = database.Find(keyspace.Hash(key));
    if (item != nullptr && item->location().is_lost()) database.Delete(keyspace.Hash(key));
  }
}

bool CombinesValues(const KeyUse& effect) {
  return !HasOneKey(effect.command) && UsesValues(effect.command, effect.args) &&
         KeysOfEffect(effect).size() > 1;
}

void ForEachResultOf(const KeyUse& effect,
                     base::FunctionRef<void(int database, std::string_view key)> visit) {
  const std::vector<std::string_view> keys = KeysOfEffect(effect);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (keys.size() == 1 || MayChangeKey(effect.command, i))
      visit(TargetDatabaseOf(effect), keys[i]);
  }
}

void LoseResultsOf(const KeyUse& effect, storage::Keyspace& keyspace) {
  // Any other effect may delete or replace a key. The old deadline would then expire its successor.
  const bool keeps_deadline = KeysOfEffect(effect).size() == 1 && effect.command.Has(kGrows) &&
                              !effect.command.Has(kReturnsValues);
  ForEachResultOf(effect, [&](int database, std::string_view key) {
    keyspace.tier().Lose(database, key, keeps_deadline);
  });
}

std::string LoadError(const storage::Error& error) {
  if (error.code == storage::Code::kNoMemory) return std::string(commands::kNoMemoryForCommand);
  return error.code == storage::Code::kCorrupt
             ? "ERR The value is damaged on disk: write the key again, or delete it"
             : "TRYAGAIN The value cannot be read from disk now";
}

}  // namespace server
