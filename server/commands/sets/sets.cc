// Commands on a single set. Commands on several are in set_operations.cc.
#include "server/commands/sets/sets.h"

#include <optional>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/random_sample.h"
#include "server/commands/scan_options.h"
#include "server/commands/undo_memory.h"

namespace server::commands {
namespace {

// Popped members are copied for the effect and the reply.
MemoryNeed NeedToPop(size_t logged_bytes) {
  return {.used = 4 * logged_bytes, .logged = logged_bytes};
}

// Pops random members and logs them by name. Stops early at the log entry's size limit.
void PopMany(Call& call, const storage::HashedKey& key, storage::Item* item, size_t count) {
  storage::Set& set = item->set();
  const size_t bytes_max = call.LogBytesLeft();
  size_t bytes = LoggedBytes(key.key);
  CommandMemory memory(call);
  std::vector<std::string> members;
  storage::IntegerBuffer digits;
  TakeSample(
      call, {.count = count}, set.size(),
      [&](uint64_t random, const auto& emit) { emit(set.Random(random, digits), 0); },
      [&](const auto& emit) { set.ForEach([&](std::string_view member) { emit(member, 0); }); },
      [&](std::string_view member, int) {
        bytes += LoggedBytes(member);
        if (bytes <= bytes_max && memory.AddTo(members, member)) members.emplace_back(member);
      });
  bytes = std::min(bytes, bytes_max);
  const size_t preserved = BytesToPreserve(call.keyspace(), set.address(), members.size());
  if (!MayRemove(call, set.address(), [&] { return bytes; })) return;
  if (!memory.Check({.used = 2 * bytes + preserved, .logged = bytes})) return;
  if (members.empty()) return call.reply.Error(kTooMuchAtOnce);
  if (!MayReply(call, bytes)) return;
  // A large sample comes in the set's own order.
  for (size_t i = 1; i < members.size(); ++i) members[i].swap(members[call.Random() % (i + 1)]);
  {
    const Change change(call, item, key);
    for (const std::string& member : members) set.Remove(member);
  }
  std::vector<std::string_view> effect = {"srem", key.key};
  effect.insert(effect.end(), members.begin(), members.end());
  call.LogEffect(effect);
  CountAs(call, count);
  call.Notify(KeyEvent::kSet, "spop", key.key);
  call.reply.Set(members.size());
  for (const std::string& member : members) call.reply.Bulk(member);
}

void PopAll(Call& call, const storage::HashedKey& key, const storage::Set& set) {
  size_t bytes = 0;
  set.ForEach([&bytes](std::string_view member) { bytes += BulkBytesOf(member); });
  if (!MayReply(call, bytes)) return;
  CountAs(call, set.size());
  call.reply.Set(set.size());
  set.ForEach([&call](std::string_view member) { call.reply.Bulk(member); });
  call.db().Delete(key);
  call.LogEffect({"del", key.key});
  NotifyRemoved(call, KeyEvent::kSet, "spop", key.key, /*emptied=*/true);
}

}  // namespace

void SAdd(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindSet(key);
  if (!found.ok) return;
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kSet);
  int64_t added = 0;
  {
    // The change starts at the first new member, so a set that has them all stays untouched.
    std::optional<Change> change;
    storage::Set& set = item->set();
    for (const std::string_view member : call.args.subspan(2)) {
      if (!change) {
        if (set.Contains(member)) continue;
        change.emplace(call, item, key);
        set.Expect(member, call.args.size() - 2, call.thresholds());
      }
      if (set.Add(member, call.thresholds())) ++added;
    }
  }
  if (added > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(added));
    call.Notify(KeyEvent::kSet, "sadd", key.key);
  }
  call.reply.Integer(added);
}

void SRem(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto contains = [](const storage::Set& set, std::string_view member) {
    return set.Contains(member);
  };
  const auto remove = [](storage::Set& set, std::string_view member) { set.Remove(member); };
  const auto found = call.FindSet(key);
  if (!found.ok || !MayRemoveMembers(call, found.item)) return;
  RemoveMembers(call, key, found, KeyEvent::kSet, "srem", contains, remove);
}

void SIsMember(Call& call) {
  const auto found = call.FindSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Integer(found.value != nullptr && found.value->Contains(call.args[2]) ? 1 : 0);
}

void SMIsMember(Call& call) {
  const auto found = call.FindSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    call.reply.Integer(found.value != nullptr && found.value->Contains(member) ? 1 : 0);
  }
}

void SCard(Call& call) { ReplyLength(call, storage::Type::kSet); }

void SMembers(Call& call) {
  const auto found = call.FindSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Set(0);
  call.reply.Set(found.value->size());
  if (call.reply.LeavesElements(found.value->size(), found.value->memory_bytes())) return;
  found.value->ForEach([&call](std::string_view member) { call.reply.Bulk(member); });
}

void SPop(Call& call) {
  // Masters send SREM instead. Another random choice would silently differ from theirs.
  if (call.applying()) return call.reply.Error("ERR SPOP is random and cannot be replayed");
  const bool has_count = call.args.size() == 3;
  if (call.args.size() > 3) return call.reply.Error(kSyntaxError);
  int64_t wanted = 1;
  if (has_count) {
    const std::optional<int64_t> count = ParseInteger(call.args[2]);
    if (!count || *count < 0) return call.reply.Error(kMustBePositive);
    wanted = *count;
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindSet(key);
  if (!found.ok) return;
  if (found.item == nullptr) return has_count ? call.reply.Set(0) : call.reply.Null();
  if (has_count) {
    if (wanted == 0) return call.reply.Set(0);
    if (static_cast<size_t>(wanted) >= found.value->size()) return PopAll(call, key, *found.value);
    return PopMany(call, key, found.item, static_cast<size_t>(wanted));
  }

  storage::IntegerBuffer digits;
  const std::string_view chosen = found.value->Random(call.Random(), digits);
  if (!CommandMemory(call).Check(NeedToPop(chosen.size())) || !MayReply(call, chosen.size()))
    return;
  const std::string member(chosen);
  if (LoggedBytes(key.key) + LoggedBytes(member) > call.LogBytesLeft()) {
    return call.reply.Error(kTooMuchAtOnce);
  }
  const bool emptied = found.value->size() == 1;
  {
    const Change change(call, found.item, key);
    found.value->Remove(member);
  }
  call.LogEffect({"srem", key.key, member});
  NotifyRemoved(call, KeyEvent::kSet, "spop", key.key, emptied);
  call.reply.Bulk(member);
}

void SRandMember(Call& call) {
  const bool has_count = call.args.size() > 2;
  if (call.args.size() > 3) return call.reply.Error(kSyntaxError);
  const std::optional<SampleRequest> request = ParseSampleRequest(call, {});
  if (!request) return;
  const auto found = call.FindSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return has_count ? call.reply.Array(0) : call.reply.Null();
  const storage::Set& set = *found.value;
  const std::optional<size_t> size = SampleSize(call, *request, set.size());
  if (!size) return;
  if (has_count) call.reply.Array(*size);
  TakeSample(
      call, *request, set.size(),
      [&set](uint64_t random, const auto& take) {
        storage::IntegerBuffer digits;
        take(set.Random(random, digits), nullptr);
      },
      [&set](const auto& take) {
        set.ForEach([&take](std::string_view member) { take(member, nullptr); });
      },
      [&call](std::string_view member, std::nullptr_t) { call.reply.Bulk(member); });
}

void SScan(Call& call) {
  ScanCollection(call, Scanned::kSet, &Call::FindSet, [](CountedBulks&, const auto&) {});
}

}  // namespace server::commands
