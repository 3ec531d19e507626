// Commands over several sets: SMOVE, and intersections, unions and differences.
#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/sets/sets.h"

namespace server::commands {
namespace {

enum class Operation { kInter, kUnion, kDiff };

using Members = std::vector<std::string>;

// Returns the sets, with null for missing keys, or nullopt after an error reply. A lookup may
// delete an expired key and move others, so all keys are looked up before any pointer is kept.
std::optional<std::vector<const storage::Set*>> FindSets(Call& call,
                                                         std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    if (!call.FindSet(call.Hash(name)).ok) return std::nullopt;
  }
  std::vector<const storage::Set*> sets;
  std::unordered_set<const storage::Set*> later;
  for (const std::string_view name : names) {
    storage::Item* item = call.db().FindLoaded(call.Hash(name));
    const storage::Set* set = item != nullptr && !call.IsExpired(*item) ? &item->set() : nullptr;
    // Repeating a set after the first two changes no result, but would multiply the work.
    if (sets.size() < 2 || later.insert(set).second) sets.push_back(set);
  }
  return sets;
}

// Visits the members of the intersection while `visit` returns true.
template <typename Visit>
void ForEachCommon(std::vector<const storage::Set*> sets, const Visit& visit) {
  if (std::find(sets.begin(), sets.end(), nullptr) != sets.end()) return;
  // Iterate over the smallest set, which bounds the work.
  std::sort(sets.begin(), sets.end(),
            [](const auto* a, const auto* b) { return a->size() < b->size(); });
  const std::span others = std::span(sets).subspan(1);
  constexpr size_t kMembersAtOnce = 1024;
  bool more = true;
  uint64_t cursor = 0;
  do {
    cursor = sets[0]->Scan(cursor, kMembersAtOnce, [&](std::string_view member) {
      const bool common = std::all_of(others.begin(), others.end(), [&](const storage::Set* set) {
        return set->Contains(member);
      });
      if (common) more = more && visit(member);
    });
  } while (more && cursor != 0);
}

Members Intersect(const std::vector<const storage::Set*>& sets, CommandMemory& memory) {
  Members members;
  ForEachCommon(sets, [&](std::string_view member) {
    if (!memory.AddTo(members, member)) return false;
    members.emplace_back(member);
    return true;
  });
  return members;
}

Members Unite(Call& call, const std::vector<const storage::Set*>& sets, CommandMemory& memory) {
  size_t size_max = 0;
  for (const storage::Set* set : sets) size_max += set != nullptr ? set->size() : 0;
  if (!memory.Add(size_max * sizeof(void*))) return {};
  // Size the table up front, because rehashing would cause long pauses.
  std::unordered_set<std::string, SecretHash> members(size_max, SecretHash{&call});
  for (const storage::Set* set : sets) {
    if (set == nullptr) continue;
    set->ForEach([&](std::string_view member) {
      const size_t bytes = CopyBytes(member) + kElementOverheadBytes;
      if (memory.Allows({.used = bytes}) && members.emplace(member).second) memory.Add(bytes);
    });
  }
  if (!memory.Add(members.size() * sizeof(std::string))) return {};
  Members united;
  united.reserve(members.size());
  while (!members.empty()) {
    united.push_back(std::move(members.extract(members.begin()).value()));
  }
  return united;
}

Members Subtract(const std::vector<const storage::Set*>& sets, CommandMemory& memory) {
  Members members;
  if (sets[0] == nullptr) return members;
  sets[0]->ForEach([&](std::string_view member) {
    const bool elsewhere = std::any_of(sets.begin() + 1, sets.end(), [&](const storage::Set* set) {
      return set != nullptr && set->Contains(member);
    });
    if (!elsewhere && memory.AddTo(members, member)) members.emplace_back(member);
  });
  return members;
}

Members Combine(Call& call, Operation operation, const std::vector<const storage::Set*>& sets,
                CommandMemory& memory) {
  switch (operation) {
    case Operation::kInter:
      return Intersect(sets, memory);
    case Operation::kUnion:
      return Unite(call, sets, memory);
    case Operation::kDiff:
      return Subtract(sets, memory);
  }
  return {};
}

void ReplyCombined(Call& call, Operation operation) {
  const auto sets = FindSets(call, call.args.subspan(1));
  if (!sets) return;
  CommandMemory memory(call);
  const Members members = Combine(call, operation, *sets, memory);
  if (!memory.Check()) return;
  call.reply.Set(members.size());
  for (const std::string& member : members) {
    call.reply.Bulk(member);
  }
}

constexpr std::string_view StoreEvent(Operation operation) {
  if (operation == Operation::kUnion) return "sunionstore";
  return operation == Operation::kInter ? "sinterstore" : "sdiffstore";
}

void StoreCombined(Call& call, Operation operation) {
  call.set_reads(true);
  const auto sets = FindSets(call, call.args.subspan(2));
  if (!sets) return;
  CommandMemory memory(call);
  const Members members = Combine(call, operation, *sets, memory);
  size_t bytes = 0;
  for (const std::string& member : members) bytes += CopyBytes(member) + kElementOverheadBytes;
  if (!memory.Check({.stored = bytes})) return;
  const ResultKind kind = {
      .type = storage::Type::kSet, .event_class = KeyEvent::kSet, .event = StoreEvent(operation)};
  StoreResult(call, call.args[1], kind, members.size(), [&](storage::Item& item) {
    for (const std::string& member : members) {
      item.set().Add(member, call.thresholds());
    }
  });
}

}  // namespace

void SInter(Call& call) { ReplyCombined(call, Operation::kInter); }
void SUnion(Call& call) { ReplyCombined(call, Operation::kUnion); }
void SDiff(Call& call) { ReplyCombined(call, Operation::kDiff); }
void SInterStore(Call& call) { StoreCombined(call, Operation::kInter); }
void SUnionStore(Call& call) { StoreCombined(call, Operation::kUnion); }
void SDiffStore(Call& call) { StoreCombined(call, Operation::kDiff); }

void SInterCard(Call& call) {
  const std::optional<int64_t> key_count = ParseInteger(call.args[1]);
  if (!key_count || *key_count < 1) {
    return call.reply.Error("ERR numkeys should be greater than 0");
  }
  if (*key_count > static_cast<int64_t>(call.args.size()) - 2) {
    return call.reply.Error("ERR Number of keys can't be greater than number of args");
  }
  const auto keys_end = 2 + static_cast<size_t>(*key_count);
  int64_t limit = 0;  // 0: none.
  for (size_t i = keys_end; i < call.args.size(); i += 2) {
    if (!EqualsIgnoreCase(call.args[i], "limit") || i + 1 == call.args.size()) {
      return call.reply.Error(kSyntaxError);
    }
    const std::optional<int64_t> value = ParseInteger(call.args[i + 1]);
    if (!value || *value < 0) return call.reply.Error("ERR LIMIT can't be negative");
    limit = *value;
  }

  const auto sets = FindSets(call, call.args.subspan(2, keys_end - 2));
  if (!sets) return;
  int64_t count = 0;
  ForEachCommon(*sets, [&](std::string_view) { return ++count != limit; });
  call.reply.Integer(count);
}

void SMove(Call& call) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  const storage::HashedKey to = call.Hash(call.args[2]);
  const std::string_view member = call.args[3];
  const auto source = call.FindSet(from);
  if (!source.ok) return;
  if (source.item == nullptr) return call.reply.Integer(0);
  if (!call.FindSet(to).ok) return;
  // The second lookup may have deleted an expired key, which invalidates pointers.
  storage::Item* item = call.db().FindLoaded(from);
  const bool is_member = item->set().Contains(member);
  if (from.key == to.key || !is_member) return call.reply.Integer(is_member ? 1 : 0);

  const bool emptied = item->set().size() == 1;
  {
    const Change change(call, item, from);
    item->set().Remove(member);
  }
  NotifyRemoved(call, KeyEvent::kSet, "srem", from.key, emptied);
  call.LogAsIs();
  storage::Item* target = call.db().FindLoaded(to);
  // WATCH must see no change if the target already has the member.
  if (target == nullptr || !target->set().Contains(member)) {
    if (target == nullptr) target = call.db().Create(to, storage::Type::kSet);
    {
      const Change change(call, target, to);
      target->set().Add(member, call.thresholds());
    }
    CountAs(call, 2);
    call.Notify(KeyEvent::kSet, "sadd", to.key);
  }
  call.reply.Integer(1);
}

}  // namespace server::commands
