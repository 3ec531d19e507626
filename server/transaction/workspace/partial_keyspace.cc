#include "server/transaction/workspace/partial_keyspace.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/family.h"
#include "server/call/key_positions.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/keys/generic.h"
#include "server/commands/keys/whole_keyspace.h"
#include "server/transaction/coordinator/rewrites.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/family_value.h"

namespace server {

bool ScansForFamily(const Command& command, std::span<const std::string_view> args) {
  if (command.handler != commands::Scan) return false;
  for (const Family* family : AllFamilies()) {
    for (const storage::FamilyType* type : family->types) {
      const auto names_type = [type](std::string_view arg) {
        return base::ToLower(arg) == base::ToLower(type->name);
      };
      if (std::ranges::any_of(args, names_type)) return true;
    }
  }
  return false;
}

Way WayOf(const Command& command, std::span<const std::string_view> args) {
  // After a SWAPDB in the script, the number of a database means another one at the partition.
  if (command.Has(kKeyPatterns | kNamesDatabase)) return Way::kHere;
  std::optional<std::string_view> last;
  bool several = false;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    several = several || std::exchange(last, key).value_or(key) != key;
  });
  if (!several) return Way::kOperation;
  return RewriteRuleOf(command) != nullptr ? Way::kRewritten : Way::kHere;
}

void ForEachSource(const Command& command, std::span<const std::string_view> args,
                   base::FunctionRef<void(std::string_view key)> visit) {
  if (command.Has(kNeedsNoValue)) return;
  std::span<const commands::KeyDoc> specs;
  if (command.Has(kWrite) && !IsInternal(command))
    specs = commands::DocOf(command.name).key_specs();
  size_t count = 0;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    // Only the last specification covers several keys. SORT's has its patterns in between.
    const size_t at = command.Has(kKeyPatterns) && count > 0 ? SIZE_MAX : count;
    ++count;
    if (specs.empty() || !specs[std::min(at, specs.size() - 1)].flags.starts_with("OW")) visit(key);
  });
}

PartialKeyspace::PartialKeyspace(const Copies& copies, const WorkspaceOptions& options,
                                 int64_t now_ms, storage::ChangeObserver& observer)
    : copies_(copies), now_ms_(now_ms), observer_(observer), keyspace_(options.hash_seed) {
  keyspace_.set_access_clock(options.access_clock);
  keyspace_.set_observer(&observer);
}

void PartialKeyspace::ForgetMissing() {
  for (const auto& [name, whole] : missing_.keys) loaded_.erase(name);
  for (const int database : missing_.listed) listed_.erase(database);
  missing_ = {};
}

// The stub of a family's value does not tell which type it has. So TYPE runs at the key's
// partition, and a SCAN for such a type needs the values.
Way PartialKeyspace::Provide(const Command& command, std::span<const std::string_view> args,
                             int database) {
  if (IsScript(command) || command.Has(kPubSub)) return Way::kHere;
  if (command.Has(kAllKeys)) {
    LockAll();
    if (command.Has(kRead)) LoadNames(database);
  }
  if (ScansForFamily(command, args)) {
    for (const auto& [name, copy] : copies_.keys) {
      if (name.first == OriginOf(database) && copy && copy->type == storage::Type::kFamily)
        Provide(database, name.second, /*needs_value=*/true);
    }
  }
  bool has_stub = false;
  bool lacks_key = false;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    // Its partition does not have a carried value yet, so no operation can use it.
    if (!carried_.empty() && carried_.contains(OriginalName(database, key)))
      Provide(database, key, !command.Has(kNeedsNoValue) || command.handler == commands::Type);
    const State state = Load(database, key);
    has_stub = has_stub || state == State::kStub;
    lacks_key = lacks_key || state == State::kMissing;
  });
  if (!has_stub && !lacks_key) return Way::kHere;
  if (has_stub && command.handler == commands::Type &&
      keyspace_.database(database).FindLoaded(keyspace_.Hash(args[1]))->type() ==
          storage::Type::kFamily) {
    return Way::kOperation;
  }
  const Way way = WayOf(command, args);
  if (way == Way::kHere) ProvideValues(command, args, database);
  if (way == Way::kHere || !has_stub) return Way::kHere;
  bool uses_stub = false;
  ForEachSource(command, args, [&](std::string_view key) {
    uses_stub = uses_stub || Load(database, key) == State::kStub;
  });
  return uses_stub ? way : Way::kHere;
}

void PartialKeyspace::ProvideValues(const Command& command, std::span<const std::string_view> args,
                                    int database) {
  ForEachSource(command, args,
                [&](std::string_view key) { Provide(database, key, /*needs_value=*/true); });
}

void PartialKeyspace::Provide(int database, std::string_view key, bool needs_value) {
  if (Load(database, key) == State::kHere || !needs_value) return;
  const KeyName name = OriginalName(database, key);
  missing_.keys[HolderOf(name)] = true;
  if (std::exchange(loaded_[name], State::kMissing) == State::kMissing) return;
  keyspace_.set_observer(nullptr);
  keyspace_.database(database).Delete(keyspace_.Hash(key));
  keyspace_.set_observer(&observer_);
}

const ScanPage* PartialKeyspace::FindPage(const PageName& name) {
  const auto page = copies_.pages.find(name);
  if (page != copies_.pages.end()) return &page->second;
  missing_.pages.insert(name);
  return nullptr;
}

std::optional<uint64_t> PartialKeyspace::FindKeyCount(int origin) {
  const auto count = copies_.key_counts.find(origin);
  if (count != copies_.key_counts.end()) return count->second;
  missing_.counted.insert(origin);
  return std::nullopt;
}

const KeyName& PartialKeyspace::HolderOf(const KeyName& name) const {
  const auto carried = carried_.find(name);
  return carried != carried_.end() ? carried->second : name;
}

std::optional<Carry> PartialKeyspace::FindCarry(const Command& command,
                                                std::span<const std::string_view> args,
                                                int database) {
  const bool carries = command.handler == commands::Rename ||
                       command.handler == commands::RenameNx || command.handler == commands::Copy;
  if (!carries || !origins_.empty() || Load(database, args[1]) != State::kStub) return std::nullopt;
  Load(database, args[2]);
  const KeyName from(database, args[1]);
  const KeyName& origin = HolderOf(from);
  const storage::Item& stub = *keyspace_.database(database).FindLoaded(keyspace_.Hash(args[1]));
  const bool is_stale = stub.hidden() || (stub.expires() && stub.expire_at_ms() <= now_ms_);
  if (is_stale || !copies_.huge.contains(origin) || operated_.contains(origin)) return std::nullopt;
  return Carry{from, origin, stub.type()};
}

void PartialKeyspace::EndCarry(const Carry& carry, const std::set<KeyName>& changed) {
  SetStubType(carry.from, carry.type);
  for (const KeyName& name : changed) {
    if (!SetStubType(name, carry.type)) continue;
    loaded_[name] = State::kStub;
    carried_[name] = carry.origin;
  }
}

// Returns false if the key is absent.
bool PartialKeyspace::SetStubType(const KeyName& name, storage::Type type) {
  const storage::Item* stub =
      keyspace_.database(name.first).FindLoaded(keyspace_.Hash(name.second));
  if (stub == nullptr) return false;
  Insert(name.first, {.database = name.first,
                      .key = name.second,
                      .type = type,
                      .expire_at_ms = stub->expire_at_ms(),
                      .access = stub->access(),
                      .note = stub->note().Encode()});
  return true;
}

PartialKeyspace::State PartialKeyspace::Load(int database, std::string_view key) {
  if (OriginOf(database) == kFlushed) return State::kHere;
  const auto [entry, is_first] = loaded_.try_emplace(OriginalName(database, key), State::kHere);
  auto& [name, state] = *entry;
  if (is_first) {
    const auto copy = copies_.keys.find(name);
    if (copy == copies_.keys.end()) {
      state = State::kMissing;
    } else if (copy->second) {
      state = Insert(database, *copy->second);
      const storage::ItemHead* item = keyspace_.database(database).Find(keyspace_.Hash(key));
      if (item != nullptr && !item->hidden()) copied_[name.first].insert(copy->first.second);
    }
    if (state == State::kMissing) missing_.keys[name] = copy != copies_.keys.end();
  }
  if (state != State::kStub) return state;
  // Commands take an expired stub for absent, and a deleted one has no value elsewhere.
  const storage::Item* stub = keyspace_.database(database).FindLoaded(keyspace_.Hash(key));
  if (stub == nullptr || (stub->expires() && stub->discard_at_ms() <= now_ms_))
    state = State::kHere;
  return state;
}

void PartialKeyspace::LoadNames(int database) {
  const int origin = OriginOf(database);
  if (origin == kFlushed || !listed_.insert(origin).second) return;
  if (!copies_.listed.contains(origin)) missing_.listed.insert(origin);
  for (const auto& [name, copy] : copies_.keys) {
    if (name.first == origin) Load(database, name.second);
  }
}

PartialKeyspace::State PartialKeyspace::Insert(int database, const KeyCopy& copy) {
  storage::Database& into = keyspace_.database(database);
  const storage::HashedKey key = keyspace_.Hash(copy.key);
  const uint64_t seed = copy.hash_seed;
  const storage::Note note = storage::Note::Decode(copy.note).value_or(storage::Note());
  State state = State::kMissing;
  keyspace_.set_observer(nullptr);
  if (copy.value.empty()) {
    storage::Item* item = copy.type == storage::Type::kString ? into.PutString(key, "")
                                                              : into.Replace(key, copy.type);
    item = into.SetExpiry(item, key, copy.expire_at_ms);
    into.Annotate(item, key, note)->set_access(copy.access);
    state = State::kStub;
  } else if (auto item = storage::DecodeValue(copy.key, copy.value, seed)) {
    storage::Item* whole = into.Insert(key, item->release());
    // A decoded lease stores no tags. One that is granted anew does.
    if (note.lease.token != 0 && !copy.is_fenced)
      whole = into.Annotate(into.Annotate(whole, key, {}), key, note);
    whole->set_access(copy.access);
    state = State::kHere;
  }
  keyspace_.set_observer(&observer_);
  return state;
}

void PartialKeyspace::OnOverwritten(const KeyName& name) {
  const auto found = loaded_.find(OriginalName(name.first, name.second));
  if (found != loaded_.end() && found->second == State::kStub) found->second = State::kHere;
}

void PartialKeyspace::OnOperated(int database, std::string_view key,
                                 const OperationResult& result) {
  storage::Database& in = keyspace_.database(database);
  const storage::HashedKey hashed = keyspace_.Hash(key);
  const storage::Item* stub = in.FindLoaded(hashed);
  if (!result.effects.empty()) operated_.insert(OriginalName(database, key));
  if (!result.exists) {
    keyspace_.set_observer(nullptr);
    in.Delete(hashed);
    keyspace_.set_observer(&observer_);
  } else if (stub->type() != result.type || stub->expire_at_ms() != result.expire_at_ms ||
             stub->note().Encode() != result.note) {
    Insert(database, {.database = database,
                      .key = std::string(key),
                      .type = result.type,
                      .expire_at_ms = result.expire_at_ms,
                      .access = result.access,
                      .note = result.note});
  }
}

void PartialKeyspace::OnDatabasesChanged(const StoredCommand& effect) {
  const Verb verb = effect.row()->verb();
  flushed_all_ = flushed_all_ || verb == Verb::kFlushAll;
  if (verb == Verb::kFlushDatabase) origins_[effect.database] = kFlushed;
  if (verb != Verb::kSwapDatabases) return;
  const int first = *base::ParseNumber<int>(effect.args[1]);
  const int second = *base::ParseNumber<int>(effect.args[2]);
  const int of_first = OriginOf(first);
  const int of_second = OriginOf(second);
  origins_[first] = of_second;
  origins_[second] = of_first;
}

int PartialKeyspace::OriginOf(int database) const {
  if (flushed_all_) return kFlushed;
  const auto found = origins_.find(database);
  return found == origins_.end() ? database : found->second;
}

}  // namespace server
