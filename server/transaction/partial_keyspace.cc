#include "server/transaction/partial_keyspace.h"

#include <algorithm>
#include <numeric>

#include "base/parse_number.h"
#include "server/call/key_positions.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {}  // namespace

PartialKeyspace::PartialKeyspace(const Copies& copies, const WorkspaceOptions& options,
                                 storage::ChangeObserver& observer)
    : copies_(copies), observer_(observer), keyspace_(options.hash_seed) {
  std::iota(origins_.begin(), origins_.end(), 0);
  keyspace_.set_access_clock(options.access_clock);
  keyspace_.set_observer(&observer);
}

void PartialKeyspace::Provide(const Command& command, std::span<const std::string_view> args,
                              int database) {
  if (IsScript(command) || (command.flags & kPubSub) != 0) return;
  (void)ForEachKey(command, args, [&](std::string_view key) { Provide(command, database, key); });
  if ((command.flags & kAllKeys) == 0) return;
  missing_.locks_all = !copies_.locks_all;
  if ((command.flags & kRead) != 0) LoadNames(database);
}

void PartialKeyspace::Provide(const Command& command, int database, std::string_view key) {
  Load(database, key, !command.Has(kNeedsNoValue));
}

void PartialKeyspace::Load(int database, std::string_view key, bool needs_value) {
  if (OriginOf(database) == kFlushed) return;
  const auto [entry, is_first] = loaded_.try_emplace({OriginOf(database), std::string(key)}, true);
  auto& [name, has_value] = *entry;
  keyspace_.set_observer(nullptr);
  if (is_first) {
    const auto copy = copies_.keys.find(name);
    if (copy == copies_.keys.end()) {
      missing_.keys[name] = needs_value;
    } else if (copy->second) {
      Insert(database, *copy->second);
      has_value = !copy->second->value.empty();
    }
  }
  if (needs_value && !std::exchange(has_value, true) &&
      keyspace_.database(database).Delete(keyspace_.Hash(key)))
    missing_.keys[name] = true;
  keyspace_.set_observer(&observer_);
}

void PartialKeyspace::LoadNames(int database) {
  const int origin = OriginOf(database);
  if (origin == kFlushed || !listed_.insert(origin).second) return;
  if (!copies_.listed.contains(origin)) missing_.listed.insert(origin);
  for (const auto& [name, copy] : copies_.keys) {
    if (name.first == origin) Load(database, name.second, /*needs_value=*/false);
  }
}

void PartialKeyspace::Insert(int database, const KeyCopy& copy) {
  storage::Database& into = keyspace_.database(database);
  const storage::HashedKey key = keyspace_.Hash(copy.key);
  if (copy.value.empty()) {
    storage::Item* item =
        copy.type == storage::Type::kString ? into.PutString(key, "") : into.Create(key, copy.type);
    into.SetExpiry(item, key, copy.expire_at_ms)->set_access(copy.access);
  } else if (auto item = storage::DecodeValue(copy.key, copy.value, keyspace_.hash_seed())) {
    into.Insert(key, item->release())->set_access(copy.access);
  } else {
    missing_.keys[{copy.database, copy.key}] = true;
  }
}

void PartialKeyspace::OnDatabasesChanged(const StoredCommand& effect) {
  const Verb verb = effect.row()->verb();
  if (verb == Verb::kFlushAll) origins_.fill(kFlushed);
  if (verb == Verb::kFlushDatabase) OriginOf(effect.database) = kFlushed;
  if (verb == Verb::kSwapDatabases)
    std::swap(OriginOf(*base::ParseNumber<int>(effect.args[1])),
              OriginOf(*base::ParseNumber<int>(effect.args[2])));
}

}  // namespace server
