// LSET, LINSERT, LREM and LTRIM, and LPOS, which shares their search.
#include <algorithm>
#include <limits>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/lists/list_ends.h"
#include "server/commands/lists/lists.h"
#include "server/commands/undo_memory.h"
#include "storage/types/packed.h"

namespace server::commands {
namespace {

constexpr std::string_view kCannotNegate =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";

constexpr size_t kAll = std::numeric_limits<size_t>::max();

struct ListSearch {
  std::string_view element;
  bool from_back = false;
  size_t begin = 0;  // Like `end`, it counts from where the search starts.
  size_t end = kAll;
};

// Visits the element's indexes while `visit` returns true.
void ForEachIndex(const storage::List& list, const ListSearch& search, const auto& visit) {
  const size_t end = std::min(list.size(), search.end);
  if (search.begin >= end) return;
  const size_t first = search.from_back ? list.size() - end : search.begin;
  const size_t last = first + (end - search.begin) - 1;
  size_t at = search.from_back ? last : first;
  list.ForRangeWhile(first, last, search.from_back, [&](std::string_view candidate) {
    const size_t index = search.from_back ? at-- : at++;
    return candidate != search.element || visit(index);
  });
}

// Erases the first `count` matches, which must exist. It lists only a few at a time.
void EraseMatches(storage::List& list, ListSearch search, size_t count) {
  constexpr size_t kIndexesMax = 4096;
  std::vector<size_t> indexes;
  for (; count > 0; count -= indexes.size()) {
    indexes.clear();
    ForEachIndex(list, search, [&](size_t index) {
      indexes.push_back(index);
      return indexes.size() < std::min(count, kIndexesMax);
    });
    const size_t passed = search.from_back ? list.size() - indexes.back() : indexes.back() + 1;
    search.begin = passed - indexes.size();
    // Erase the highest index first, so that the others stay valid.
    if (!search.from_back) std::ranges::reverse(indexes);
    list.EraseEqual(indexes, search.element);
  }
}

struct PositionOptions {
  int64_t rank = 1;
  std::optional<int64_t> count;
  int64_t compared_max = 0;  // 0: all.
};

std::optional<PositionOptions> ParsePositionOptions(Call& call) {
  PositionOptions options;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) return call.reply.Fail(kSyntaxError);
    const std::optional<int64_t> value = ParseInteger(call.args[i + 1]);
    if (EqualsIgnoreCase(call.args[i], "rank")) {
      if (!value) return call.reply.Fail(kNotAnInteger);
      if (*value == INT64_MIN) return call.reply.Fail(kCannotNegate);
      if (*value == 0) {
        return call.reply.Fail(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
      options.rank = *value;
    } else if (EqualsIgnoreCase(call.args[i], "count")) {
      if (!value || *value < 0) return call.reply.Fail("ERR COUNT can't be negative");
      options.count = value;
    } else if (EqualsIgnoreCase(call.args[i], "maxlen")) {
      if (!value || *value < 0) return call.reply.Fail("ERR MAXLEN can't be negative");
      options.compared_max = *value;
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return options;
}

}  // namespace

void LSet(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  const std::optional<int64_t> index = ParseInteger(call.args[2]);
  if (!index) return call.reply.Error(kNotAnInteger);
  const std::optional<size_t> at = ResolveIndex(*index, found.value->size());
  if (!at) return call.reply.Error(kIndexOutOfRange);
  if (call.keyspace().has_undo_log()) {  // It copies the old element.
    storage::IntegerBuffer digits;
    if (!call.MayUse(found.value->At(*at, digits)->size())) return;
  }
  {
    const Change change(call, found.item, key);
    found.value->Replace(*at, call.args[3], call.thresholds());
    found.value->PackIfSmall(call.thresholds());
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kList, "lset", key.key);
  call.reply.Ok();
}

void LInsert(Call& call) {
  const bool after = EqualsIgnoreCase(call.args[2], "after");
  if (!after && !EqualsIgnoreCase(call.args[2], "before")) return call.reply.Error(kSyntaxError);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  std::optional<size_t> pivot;
  ForEachIndex(*found.value, {.element = call.args[3]}, [&pivot](size_t index) {
    pivot = index;
    return false;
  });
  if (!pivot) return call.reply.Integer(-1);
  size_t size = 0;
  {
    const Change change(call, found.item, key);
    found.value->InsertBefore(*pivot + (after ? 1 : 0), call.args[4], call.thresholds());
    size = found.value->size();
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kList, "linsert", key.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

void LRem(Call& call) {
  const std::optional<int64_t> count = ParseInteger(call.args[2]);
  if (!count) return call.reply.Error(kNotAnInteger);
  // A leader of 0.1 logs this count.
  if (*count == INT64_MIN && !call.applying()) return call.reply.Error(kCannotNegate);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);

  const bool from_back = *count < 0;
  // -2^63 cannot be negated, and no list is that long.
  const bool all = *count == 0 || *count == std::numeric_limits<int64_t>::min();
  const size_t wanted = all ? kAll : static_cast<size_t>(from_back ? -*count : *count);
  ListSearch rest{.element = call.args[3], .from_back = from_back};  // From the first match.
  size_t removed = 0;
  ForEachIndex(*found.value, ListSearch(rest), [&](size_t index) {
    if (removed == 0) rest.begin = from_back ? found.value->size() - 1 - index : index;
    return ++removed < wanted;
  });
  if (removed > 0) {
    if (call.keyspace().has_undo_log() && !call.MayUse(rest.element.size())) return;
    // The elements share their blocks with others, so they are freed at once.
    if (!ReserveForUndo(call, removed * storage::PackedElement(rest.element).stored_size())) return;
    const bool emptied = removed == found.value->size();
    {
      const Change change(call, found.item, key);
      EraseMatches(*found.value, rest, removed);
      found.value->PackIfSmall(call.thresholds());
    }
    call.LogAsIs();
    CountAs(call, removed);
    NotifyRemoved(call, KeyEvent::kList, "lrem", key.key, emptied);
  }
  call.reply.Integer(static_cast<int64_t>(removed));
}

void LTrim(Call& call) {
  const std::optional<int64_t> first = ParseInteger(call.args[2]);
  const std::optional<int64_t> last = ParseInteger(call.args[3]);
  if (!first || !last) return call.reply.Error(kNotAnInteger);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Ok();

  const size_t size = found.value->size();
  const std::optional<IndexRange> kept = ResolveRange(*first, *last, size);
  const bool changes = !kept || kept->first > 0 || kept->last + 1 < size;
  if (changes) {
    if (!MayRemoveEnd(call, *found.item, End::kFront, kept ? kept->first : size) ||
        !MayRemoveEnd(call, *found.item, End::kBack, kept ? size - kept->last - 1 : 0))
      return;
    const Change change(call, found.item, key);
    if (!kept) {
      found.value->Erase(0, size);
    } else {
      if (kept->last + 1 < size) found.value->Erase(kept->last + 1, size - kept->last - 1);
      if (kept->first > 0) found.value->Erase(0, kept->first);
      found.value->PackIfSmall(call.thresholds());
    }
    call.LogAsIs();
    CountAs(call, size - (kept ? kept->last + 1 - kept->first : 0));
  }
  NotifyRemoved(call, KeyEvent::kList, "ltrim", key.key, !kept);
  call.reply.Ok();
}

void LPos(Call& call) {
  const std::optional<PositionOptions> options = ParsePositionOptions(call);
  if (!options) return;
  const auto found = call.FindList(call.Hash(call.args[1]));
  if (!found.ok) return;

  std::vector<size_t> indexes;
  const bool from_back = options->rank < 0;
  const auto rank = static_cast<uint64_t>(options->rank);
  size_t skipped = (from_back ? 0 - rank : rank) - 1;
  CommandMemory memory(call);
  if (found.value != nullptr) {
    const auto wanted = static_cast<size_t>(options->count.value_or(1));  // 0: all.
    const size_t end =
        options->compared_max == 0 ? kAll : static_cast<size_t>(options->compared_max);
    const ListSearch search{.element = call.args[2], .from_back = from_back, .end = end};
    ForEachIndex(*found.value, search, [&](size_t index) {
      if (skipped > 0) {
        --skipped;
        return true;
      }
      if (!memory.AddTo(indexes)) return false;
      indexes.push_back(index);
      return indexes.size() != wanted;
    });
  }
  if (!memory.Check()) return;
  if (!options->count && indexes.empty()) return call.reply.Null();
  if (options->count) call.reply.Array(indexes.size());
  for (const size_t index : indexes) call.reply.Integer(static_cast<int64_t>(index));
}

}  // namespace server::commands
