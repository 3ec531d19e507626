#include "server/commands/keys/generic.h"

#include <cassert>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/type_name.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/value_builder.h"

namespace server::commands {
namespace {

int64_t CountPresent(Call& call) {
  int64_t present = 0;
  for (const std::string_view name : call.args.subspan(1)) {
    if (call.Find(name) != nullptr) ++present;
  }
  return present;
}

void RenameKey(Call& call, const storage::HashedKey& from, const storage::HashedKey& to) {
  call.db().Rename(from, to);
  call.LogAsIs();
  call.Notify(KeyEvent::kGeneric, "rename_from", from.key);
  call.Notify(KeyEvent::kGeneric, "rename_to", to.key);
}

}  // namespace

void Del(Call& call) {
  int64_t deleted = 0;
  for (const std::string_view name : call.args.subspan(1)) {
    const storage::HashedKey key = call.Hash(name);
    if (call.Find(key) == nullptr) continue;
    call.db().Delete(key);
    call.Notify(KeyEvent::kGeneric, "del", name);
    ++deleted;
  }
  if (deleted > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(deleted));
  }
  call.reply.Integer(deleted);
}

void Unlink(Call& call) { Del(call); }

void Exists(Call& call) { call.reply.Integer(CountPresent(call)); }

void Touch(Call& call) { call.reply.Integer(CountPresent(call)); }

void Type(Call& call) {
  const storage::Item* item = call.Find(call.args[1]);
  call.reply.Simple(item == nullptr ? "none" : TypeName(*item));
}

void Rename(Call& call) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  if (call.Find(from) == nullptr) return call.reply.Error(kNoSuchKey);
  const storage::HashedKey to = call.Hash(call.args[2]);
  if (from.key != to.key) {
    // Delete the target first, so that notifications report a new key.
    if (call.Find(to) != nullptr) call.db().Delete(to);
    RenameKey(call, from, to);
  }
  call.reply.Ok();
}

void RenameNx(Call& call) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  if (call.Find(from) == nullptr) return call.reply.Error(kNoSuchKey);
  const storage::HashedKey to = call.Hash(call.args[2]);
  if (from.key == to.key || call.Find(to) != nullptr) return call.reply.Integer(0);
  RenameKey(call, from, to);
  call.reply.Integer(1);
}

void Copy(Call& call) {
  bool replace = false;
  int64_t to_database = call.database();
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "replace")) {
      replace = true;
    } else if (EqualsIgnoreCase(call.args[i], "db") && i + 1 < call.args.size()) {
      const std::optional<int64_t> index = ParseInteger(call.args[++i]);
      if (!index) return call.reply.Error(kNotAnInteger);
      if (!FitsInt32(*index)) return call.reply.Error(kNotA32BitInteger);
      if (!call.has_database(*index)) return call.reply.Error(kNoSuchDatabase);
      to_database = *index;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }

  const storage::HashedKey from = call.Hash(call.args[1]);
  const storage::HashedKey to = call.Hash(call.args[2]);
  const auto target = static_cast<int>(to_database);
  if (from.key == to.key && target == call.database()) return call.reply.Error(kSameObject);
  call.set_reads(true);
  if (call.Find(from) == nullptr) return call.reply.Integer(0);
  call.set_reads(false);
  const bool exists = call.FindIn(target, to) != nullptr;
  if (exists && !replace) return call.reply.Integer(0);
  // The second lookup may have deleted an expired key, which invalidates pointers.
  const storage::Item& source = *call.db().FindLoaded(from);
  if (!CommandMemory(call).Check(
          {.used = storage::RecordMemoryOf(source).to_read, .stored = source.memory_bytes()}))
    return;
  storage::ItemPtr clone = storage::CloneItem(source, to.key, call.keyspace().hash_seed());
  if (exists) call.db(target).Delete(to);
  const storage::Item& copy = *call.db(target).Insert(to, clone.release());
  if (copy.has_note()) {
    call.db().notes().CountMove(copy.note().tags);
    call.db(target).notes().CountMove(copy.note().tags);
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kGeneric, "copy_to", to.key, target);
  call.reply.Integer(1);
}

// OBJECT does not read the value, so it reports no key miss.
void ObjectEncoding(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  call.reply.Bulk(item->encoding());
}

// Values are never shared, so the count is always 1.
void ObjectRefCount(Call& call) {
  call.set_reads(false);
  if (call.Find(call.args[2]) == nullptr) return call.reply.Null();
  call.reply.Integer(1);
}

void ObjectFreq(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  const storage::AccessClock* clock = call.keyspace().access_clock();
  if (clock == nullptr || !clock->counts()) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
        "that when switching between policies at runtime LRU and LFU data will take some time to "
        "adjust.");
  }
  uint32_t frequency = clock->Frequency(item->access());
  // LHD counts a burst of hits as one use, so the hottest key would look like any other.
  if (clock->kind == storage::AccessClock::Kind::kDensity && call.tap() != nullptr) {
    constexpr double kUsesOfSample = 1024;  // One sampled command can stand for so many.
    const double uses =
        std::max(call.tap()->RecentUses(call.database(), call.args[2]) - kUsesOfSample, 0.0);
    frequency = static_cast<uint32_t>(std::min(frequency + std::sqrt(uses / 5), 255.0));
  }
  call.reply.Integer(frequency);
}

void ObjectIdleTime(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  const storage::AccessClock* clock = call.keyspace().access_clock();
  if (clock != nullptr && clock->kind == storage::AccessClock::Kind::kDensity) {
    return call.reply.Error(
        "ERR An LHD maxmemory policy is selected, idle time not tracked. Use OBJECT FREQ.");
  }
  if (clock != nullptr && clock->counts()) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
        "switching between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  call.reply.Integer(clock == nullptr ? 0 : clock->IdleSeconds(item->access()));
}

}  // namespace server::commands
