// LPOP, RPOP, LMPOP, and the blocking BLPOP, BRPOP and BLMPOP.
#include <algorithm>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/first_key.h"
#include "server/commands/lists/list_ends.h"
#include "server/commands/lists/lists.h"

namespace server::commands {
namespace {

// Returns false after an error reply.
bool MayPop(Call& call, const storage::Item& item, End end, size_t count) {
  return MayReply(call, BytesToPop(call, item.list(), end, count)) &&
         MayRemoveEnd(call, item, end, count);
}

// Pops up to `count_max` elements and replies with them. `bare` omits the array for a single
// element.
void TakeOff(Call& call, storage::Item* item, const storage::HashedKey& key, End end,
             size_t count_max, bool bare) {
  storage::List& list = item->list();
  const size_t count = std::min(count_max, list.size());
  const bool emptied = count == list.size();
  if (!bare) call.reply.Array(count);
  ForEnd(list, end, count, [&call](std::string_view element) { call.reply.Bulk(element); });
  {
    const Change change(call, item, key);
    list.Erase(end == End::kFront ? 0 : list.size() - count, count);
    list.PackIfSmall(call.thresholds());
  }
  CountAs(call, count);
  NotifyRemoved(call, KeyEvent::kList, PopEvent(end), key.key, emptied);
}

void Pop(Call& call, End end) {
  const bool has_count = call.args.size() == 3;
  if (call.args.size() > 3) {
    return call.reply.Error("ERR wrong number of arguments for '" + std::string(PopEvent(end)) +
                            "' command");
  }
  size_t wanted = 1;
  if (has_count) {
    const std::optional<int64_t> count = ParseInteger(call.args[2]);
    if (!count || *count < 0) return call.reply.Error(kMustBePositive);
    wanted = static_cast<size_t>(*count);
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr) return has_count ? call.reply.NullArray() : call.reply.Null();
  if (wanted == 0) return call.reply.Array(0);
  if (!MayPop(call, *found.item, end, wanted)) return;
  TakeOff(call, found.item, key, end, wanted, /*bare=*/!has_count);
  call.LogAsIs();
}

// BLPOP and BRPOP pop one element from the first list that exists.
void PopOrWait(Call& call, End end) {
  const std::optional<int64_t> timeout_ms = ParseTimeout(call, call.args.back());
  if (!timeout_ms) return;
  const auto keys = call.args.subspan(1, call.args.size() - 2);
  const FirstKey first = FindFirst(call, keys, storage::Type::kList);
  if (!first.ok) return;
  if (first.item == nullptr) return WaitForKeys(call, keys, *timeout_ms);
  if (!MayPop(call, *first.item, end, 1)) return;
  call.reply.Array(2);
  call.reply.Bulk(first.key.key);
  TakeOff(call, first.item, first.key, end, 1, /*bare=*/true);
  call.LogEffect({PopEvent(end), first.key.key});
}

void TakeSome(Call& call, const FirstKey& first, const PopRequest& request) {
  const End end = request.from_back ? End::kBack : End::kFront;
  if (!MayPop(call, *first.item, end, request.count)) return;
  call.reply.Array(2);
  call.reply.Bulk(first.key.key);
  TakeOff(call, first.item, first.key, end, request.count, /*bare=*/false);
  call.LogEffect(
      {PopEvent(end), first.key.key, Decimal(static_cast<int64_t>(request.count)).view()});
}

constexpr PopKind kPopKind = {
    .type = storage::Type::kList, .front = "left", .back = "right", .pop = TakeSome};

}  // namespace

void LPop(Call& call) { Pop(call, End::kFront); }

void RPop(Call& call) { Pop(call, End::kBack); }

void LMPop(Call& call) { PopSome(call, kPopKind); }

void BLPop(Call& call) { PopOrWait(call, End::kFront); }

void BRPop(Call& call) { PopOrWait(call, End::kBack); }

void BLMPop(Call& call) { PopSomeOrWait(call, kPopKind); }

}  // namespace server::commands
