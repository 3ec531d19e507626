// ZPOPMIN, ZPOPMAX, ZMPOP, and the blocking BZPOPMIN, BZPOPMAX and BZMPOP.
#include <algorithm>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/first_key.h"
#include "server/commands/sorted_sets/rank_removal.h"
#include "server/commands/sorted_sets/sorted_sets.h"

namespace server::commands {
namespace {

enum class Score { kLowest, kHighest };

constexpr std::string_view PopName(Score which) {
  return which == Score::kLowest ? "zpopmin" : "zpopmax";
}

// Returns false after an error reply.
bool MayPopMembers(Call& call, const storage::SortedSet& set, Score which, size_t count) {
  if (set.memory_bytes() <= base::kUnreservedBytes || call.applying()) return true;
  constexpr size_t kScoreBytesMax = 32;
  size_t bytes = 0;
  set.ForRange(0, count - 1, which == Score::kHighest, [&](std::string_view member, double) {
    bytes += BulkBytesOf(member) + kScoreBytesMax;
    return true;
  });
  return MayReply(call, bytes) &&
         MayRemoveRanks(call, set, which == Score::kHighest ? set.size() - count : 0, count);
}

// Pops `count` members, which must exist, and replies with each and its score. `pairs` wraps each
// in an array.
void TakeOff(Call& call, storage::Item* item, const storage::HashedKey& key, Score which,
             size_t count, bool pairs) {
  storage::SortedSet& set = item->sorted_set();
  const bool emptied = count == set.size();
  const bool highest = which == Score::kHighest;
  set.ForRange(0, count - 1, highest, [&](std::string_view member, double score) {
    if (pairs) call.reply.Array(2);
    call.reply.Bulk(member);
    call.reply.Double(score);
    return true;
  });
  {
    const Change change(call, item, key);
    set.RemoveRanks(highest ? set.size() - count : 0, count);
  }
  CountAs(call, count);
  NotifyRemoved(call, KeyEvent::kSortedSet, PopName(which), key.key, emptied);
}

void Pop(Call& call, Score which) {
  if (call.args.size() > 3) return call.reply.Error(kSyntaxError);
  const bool has_count = call.args.size() == 3;
  size_t wanted = 1;
  if (has_count) {
    const std::optional<int64_t> count = ParseInteger(call.args[2]);
    if (!count || *count < 0) return call.reply.Error(kMustBePositive);
    wanted = static_cast<size_t>(*count);
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindSortedSet(key);
  if (!found.ok) return;
  if (found.item == nullptr || wanted == 0) return call.reply.Array(0);

  const size_t count = std::min(wanted, found.value->size());
  if (!MayPopMembers(call, *found.value, which, count)) return;
  const bool pairs = has_count && call.reply.version() >= 3;
  call.reply.Array(pairs ? count : count * 2);
  TakeOff(call, found.item, key, which, count, pairs);
  call.LogAsIs();
}

// BZPOPMIN and BZPOPMAX pop one member from the first sorted set that exists.
void PopOrWait(Call& call, Score which) {
  const std::optional<int64_t> timeout_ms = ParseTimeout(call, call.args.back());
  if (!timeout_ms) return;
  const auto keys = call.args.subspan(1, call.args.size() - 2);
  const FirstKey first = FindFirst(call, keys, storage::Type::kSortedSet);
  if (!first.ok) return;
  if (first.item == nullptr) return WaitForKeys(call, keys, *timeout_ms);
  if (!MayPopMembers(call, first.item->sorted_set(), which, 1)) return;
  call.reply.Array(3);
  call.reply.Bulk(first.key.key);
  TakeOff(call, first.item, first.key, which, 1, /*pairs=*/false);
  call.LogEffect({PopName(which), first.key.key});
}

void TakeMembers(Call& call, const FirstKey& first, const PopRequest& request) {
  const Score which = request.from_back ? Score::kHighest : Score::kLowest;
  const size_t count = std::min(request.count, first.item->sorted_set().size());
  if (!MayPopMembers(call, first.item->sorted_set(), which, count)) return;
  call.reply.Array(2);
  call.reply.Bulk(first.key.key);
  call.reply.Array(count);
  TakeOff(call, first.item, first.key, which, count, /*pairs=*/true);
  call.LogEffect({PopName(which), first.key.key, Decimal(static_cast<int64_t>(count)).view()});
}

constexpr PopKind kSortedSetPop = {
    .type = storage::Type::kSortedSet, .front = "min", .back = "max", .pop = TakeMembers};

}  // namespace

void ZPopMin(Call& call) { Pop(call, Score::kLowest); }

void ZPopMax(Call& call) { Pop(call, Score::kHighest); }

void ZMPop(Call& call) { PopSome(call, kSortedSetPop); }

void BZPopMin(Call& call) { PopOrWait(call, Score::kLowest); }

void BZPopMax(Call& call) { PopOrWait(call, Score::kHighest); }

void BZMPop(Call& call) { PopSomeOrWait(call, kSortedSetPop); }

}  // namespace server::commands
