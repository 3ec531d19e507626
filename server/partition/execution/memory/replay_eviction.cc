#include "server/partition/execution/memory/replay_eviction.h"

#include <algorithm>

#include "base/ascii.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/omissions.h"

namespace server {
namespace {

// Whether the keys end up the same, whatever they have held.
bool ReplacesItsKeys(const KeyUse& effect) {
  if (effect.command.verb() != Verb::kSetString)
    return effect.command.Has(kBlindWrite) || ChangesStagedValue(effect.command);
  return std::ranges::none_of(effect.args.subspan(3), [](std::string_view option) {
    return base::EqualsIgnoreCase(option, "keepttl");
  });
}

}  // namespace

void ReplayEviction::End() {
  is_allowed_ = false;
  state_.set_has_unlogged_evictions(false);
}

bool ReplayEviction::MakeRoom(size_t bytes) {
  storage::Keyspace& keyspace = state_.keyspace();
  // A Redis master would continue its stream on keys that are gone.
  if (!is_allowed_ || state_.follows_master()) return false;
  const size_t before = keyspace.memory_bytes();
  const size_t bytes_max =
      std::min(before - std::min(before, bytes), eviction_.allowance().bytes_max);
  // Values that are on disk leave memory without an eviction.
  while (keyspace.memory_bytes() - keyspace.tally().placed_bytes > bytes_max) {
    const auto victim = evictor_.Next(keyspace, eviction_.policy(), state_.random_state());
    if (!victim) return false;
    state_.set_has_unlogged_evictions(true);
    Evict(victim->database, victim->key);
  }
  return true;
}

bool ReplayEviction::Omits(const KeyUse& effect) {
  if (effect.command.Has(kAllKeys) || ReplacesItsKeys(effect)) return false;
  storage::Keyspace& keyspace = state_.keyspace();
  bool lacks_key = UsesUnnamedKeys(effect.command, effect.args);
  (void)ForEachKey(effect.command, effect.args, [&](std::string_view key) {
    lacks_key = lacks_key || keyspace.database(effect.database).Find(keyspace.Hash(key)) == nullptr;
  });
  if (!lacks_key) return false;
  (void)ForEachKey(effect.command, effect.args, [&](std::string_view key) {
    for (const int database : keyspace.databases_in_use()) {
      if (database == effect.database || effect.command.Has(kNamesDatabase))
        Evict(database, keyspace.Hash(key));
    }
  });
  return true;
}

void ReplayEviction::Evict(int database, const storage::HashedKey& key) {
  if (state_.keyspace().database(database).Delete(key)) ++state_.key_counts().evicted;
}

}  // namespace server
