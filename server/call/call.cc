#include "server/call/call.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/notes.h"
#include "storage/keyspace/change_count.h"
#include "storage/types/field_deadlines.h"

namespace server {
namespace {

template <typename Value>
Call::Found<Value> FindCollection(Call& call, const storage::HashedKey& key, storage::Type type,
                                  Value& (storage::Item::*value_of)()) {
  storage::Item* item = call.Find(key);
  if (item == nullptr) return {};
  if (item->type() == type) return {.item = item, .value = &(item->*value_of)()};
  call.reply.Error(commands::kWrongType);
  return {.ok = false};
}

// A follower keeps expired fields until the leader logs their deletion.
bool HasFieldsToExpire(const Call& call, storage::Item& item) {
  return item.fields_expire() && !call.applying() && call.may_tidy() &&
         item.hash().deadlines()->first() <= call.now_ms;
}

void ReportExpiredFields(Call& call, const Call::Environment& environment, int database,
                         std::span<const std::string_view> effect, size_t count) {
  if (environment.log != nullptr) environment.log->Log(database, effect);
  if (environment.counts != nullptr) environment.counts->expired_fields += count;
  call.Notify(KeyEvent::kHash, "hexpired", effect[1], database);
}

// Returns null if no field is left.
storage::Item* ExpireFields(Call& call, const Call::Environment& environment, int database,
                            storage::Item* item, const storage::HashedKey& key,
                            std::span<const std::string> fields) {
  const bool emptied = fields.size() == item->hash().size();
  call.db(database).BeginChange(item, key);
  for (const std::string& field : fields) item->hash().Delete(field);
  call.db(database).EndChange(item, key);
  std::vector<std::string_view> effect = {"hdel", key.key};
  effect.insert(effect.end(), fields.begin(), fields.end());
  ReportExpiredFields(call, environment, database, effect, fields.size());
  if (emptied) call.Notify(KeyEvent::kGeneric, "del", key.key, database);
  return emptied ? nullptr : item;
}

// Returns null if no field is left. Fields that would take too long, or exceed the log entry or the
// memory, are deleted later.
storage::Item* ExpireDueFields(Call& call, const Call::Environment& environment, int database,
                               storage::Item* item, const storage::HashedKey& key) {
  constexpr size_t kFieldsMax = 4096;
  const storage::Hash& hash = item->hash();
  const size_t bytes_left = call.LogBytesLeft();
  size_t bytes = LoggedBytes(key.key);
  size_t count = 0;
  CommandMemory memory(call);
  const std::vector<std::string> due =
      hash.deadlines()->DueBy(call.now_ms, [&](std::string_view field) {
        bytes += LoggedBytes(field);
        return ++count <= kFieldsMax && bytes <= bytes_left &&
               memory.AllowsGrowing({.used = 3 * bytes, .logged = bytes});
      });
  // Deleting the whole key needs no memory.
  const size_t size = hash.size();
  if (due.size() < size && hash.deadlines()->CountDue(call.now_ms) == size &&
      LoggedBytes(key.key) <= bytes_left) {
    call.db(database).Delete(key);
    const std::string_view effect[] = {"del", key.key};
    ReportExpiredFields(call, environment, database, effect, size);
    call.Notify(KeyEvent::kGeneric, "del", key.key, database);
    return nullptr;
  }
  return due.empty() ? item : ExpireFields(call, environment, database, item, key, due);
}

}  // namespace

uint64_t Call::Random() {
  assert(environment_.random != nullptr);
  return base::NextRandom(*environment_.random);
}

bool Call::IsExpired(const storage::ItemHead& item) const {
  if (environment_.applying) return item.hidden();  // A key lives until the log says otherwise.
  if (context_.keyspace.IsForeign(item.key())) return true;
  const int64_t deadline_ms = item.expire_at_ms();
  return deadline_ms != storage::kNoExpiry && deadline_ms <= now_ms;
}

storage::Item* Call::ExpireIfDue(int database, storage::Item* item, const storage::HashedKey& key) {
  if (!IsExpired(*item)) {
    return HasFieldsToExpire(*this, *item)
               ? ExpireDueFields(*this, environment_, database, item, key)
               : item;
  }
  // A stale read on a follower hides the key, and leaves it for the leader to delete.
  if (!context_.may_expire && !applying()) return nullptr;
  // A stale value and a lease outlast reads. A write deletes them, and so overtakes the lease.
  const bool was_hidden = item->hidden();
  if (!context_.reads || item->discard_at_ms() <= now_ms) {
    db(database).Delete(key);
    const std::string_view effect[] = {"del", key.key};
    if (environment_.log != nullptr) environment_.log->Log(database, effect);
  } else if (!was_hidden) {
    storage::Note note = item->note();
    note.stale_ms = item->stale_until_ms() > now_ms ? item->stale_until_ms() : 0;
    Hide(*this, database, key, note);
  }
  if (was_hidden) return nullptr;
  if (environment_.counts != nullptr) ++environment_.counts->expired;
  Notify(KeyEvent::kExpired, "expired", key.key, database);
  return nullptr;
}

storage::Item* Call::FindEvenHidden(const storage::HashedKey& key) {
  const bool reads = std::exchange(context_.reads, true);
  storage::Item* item = Find(key);
  context_.reads = reads;
  if (item != nullptr) return item;
  item = db().LookUp(key).item;
  if (item == nullptr || !item->hidden()) return nullptr;
  // A lease without a value is no hit. Otherwise storing the value would count as a second use.
  if (context_.touches && item->value_size() != 0)
    context_.keyspace.Touch(*item, context_.database);
  return item;
}

Call::FoundString Call::FindString(const storage::HashedKey& key) {
  storage::Item* item = Find(key);
  if (item == nullptr) return {};
  if (item->type() != storage::Type::kString) {
    reply.Error(commands::kWrongType);
    return {.ok = false, .item = nullptr, .value = {}};
  }
  return {.ok = true, .item = item, .value = item->string()};
}

Call::Found<storage::Hash> Call::FindHash(const storage::HashedKey& key) {
  const auto found =
      FindCollection<storage::Hash>(*this, key, storage::Type::kHash, &storage::Item::hash);
  if (found.item == nullptr || !HasFieldsToExpire(*this, *found.item)) return found;
  // Replicas repeat a write without a clock, so it must not meet an expired field.
  std::set<std::string_view> named;
  size_t bytes = LoggedBytes(key.key);
  for (const std::string_view arg : args) {
    if (found.value->Deadline(arg).value_or(INT64_MAX) <= now_ms) named.insert(arg);
    bytes += 2 * LoggedBytes(arg);  // For the deletion, and for the command itself.
  }
  if (named.empty()) return found;
  if (bytes > LogBytesLeft()) {
    reply.Error(commands::kTooMuchAtOnce);
    return {.ok = false};
  }
  const std::vector<std::string> fields(named.begin(), named.end());
  if (ExpireFields(*this, environment_, database(), found.item, key, fields) == nullptr) return {};
  return found;
}

Call::Found<storage::List> Call::FindList(const storage::HashedKey& key) {
  return FindCollection<storage::List>(*this, key, storage::Type::kList, &storage::Item::list);
}

Call::Found<storage::Set> Call::FindSet(const storage::HashedKey& key) {
  return FindCollection<storage::Set>(*this, key, storage::Type::kSet, &storage::Item::set);
}

Call::Found<storage::Stream> Call::FindStream(const storage::HashedKey& key) {
  return FindCollection<storage::Stream>(*this, key, storage::Type::kStream,
                                         &storage::Item::stream);
}

Call::Found<storage::SortedSet> Call::FindSortedSet(const storage::HashedKey& key) {
  return FindCollection<storage::SortedSet>(*this, key, storage::Type::kSortedSet,
                                            &storage::Item::sorted_set);
}

void Call::LogEffect(std::initializer_list<std::string_view> command) {
  LogEffect(std::span<const std::string_view>(command.begin(), command.size()));
}

void Call::LogEffectIn(int database, std::span<const std::string_view> command) {
  if (environment_.log == nullptr) return;
  storage::CountChanges(context_.keyspace, 1);  // Expiry and eviction are not counted.
  environment_.log->Log(database, command);
}

base::BudgetRef Call::memory() const {
  const bool is_decided = environment_.log != nullptr && environment_.log->IsDecided();
  const bool is_from_own_log = applying() && !may_tidy();
  return is_from_own_log || is_decided ? base::kUnlimitedMemory : environment_.memory;
}

bool Call::MayUse(size_t bytes) { return CommandMemory(*this).Check({.used = bytes}); }
bool Call::MayStore(size_t bytes) { return CommandMemory(*this).Check({.stored = bytes}); }

BlockRequest& Call::Block(std::span<const std::string_view> keys, int64_t timeout_ms,
                          std::span<const std::string_view> as_args) {
  assert(may_block() && !keys.empty());
  context_.block->keys.assign(keys.begin(), keys.end());
  context_.block->timeout_ms = timeout_ms;
  if (!as_args.empty()) context_.block->args.assign(as_args.begin(), as_args.end());
  return *context_.block;
}

void Call::ReadsWholeKeyspace() {
  if (environment_.gate != nullptr) environment_.gate->OnReadAll();
}

}  // namespace server
