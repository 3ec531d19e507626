// Moves between lists: RPOPLPUSH, LMOVE, and the blocking BRPOPLPUSH and BLMOVE.
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/commands/collections.h"
#include "server/commands/first_key.h"
#include "server/commands/lists/list_ends.h"
#include "server/commands/lists/lists.h"

namespace server::commands {
namespace {

struct Ends {
  End from;
  End to;
};

constexpr Ends kFromBackToFront = {.from = End::kBack, .to = End::kFront};

std::optional<Ends> ParseEnds(Call& call) {
  const std::optional<End> from = ParseEnd(call.args[3]);
  const std::optional<End> to = ParseEnd(call.args[4]);
  if (from && to) return Ends{.from = *from, .to = *to};
  return call.reply.Fail(kSyntaxError);
}

// False if there was no element to move, or after an error reply.
bool MoveElement(Call& call, const Ends& ends) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  const storage::HashedKey to = call.Hash(call.args[2]);
  auto source = call.FindList(from);
  if (!source.ok) return false;
  if (source.item == nullptr) {
    call.reply.Null();
    return false;
  }
  // A lookup may delete an expired key, which invalidates pointers. Find the source again
  // afterwards.
  if (from.key != to.key && !call.FindList(to).ok) return false;
  source.item = call.db().FindLoaded(from);
  if (!MayRemoveEnd(call, *source.item, ends.from, 1)) return false;
  const size_t bytes = BytesToPop(call, source.item->list(), ends.from, 1);
  if (!MayReply(call, bytes) || !call.MayUse(bytes)) return false;

  std::string element;
  bool emptied = false;
  if (from.key == to.key) {
    const Change change(call, source.item, from);
    storage::List& list = source.item->list();
    element = PopOne(list, ends.from);
    PushOne(call, list, ends.to, element);
    list.PackIfSmall(call.thresholds());
  } else {
    {
      const Change change(call, source.item, from);
      element = PopOne(source.item->list(), ends.from);
      source.item->list().PackIfSmall(call.thresholds());
      emptied = source.item->list().size() == 0;
    }
    storage::Item* target = call.db().FindLoaded(to);
    if (target == nullptr) target = call.db().Create(to, storage::Type::kList);
    const Change change(call, target, to);
    PushOne(call, target->list(), ends.to, element);
  }
  call.reply.Bulk(element);
  call.Notify(KeyEvent::kList, PushEvent(ends.to), to.key);
  NotifyRemoved(call, KeyEvent::kList, PopEvent(ends.from), from.key, emptied);
  return true;
}

constexpr std::string_view Name(End end) { return end == End::kFront ? "left" : "right"; }

void MoveOrWait(Call& call, const Ends& ends, std::string_view seconds) {
  const std::optional<int64_t> timeout_ms = ParseTimeout(call, seconds);
  if (!timeout_ms) return;
  const std::span<const std::string_view> source = call.args.subspan(1, 1);
  const FirstKey first = FindFirst(call, source, storage::Type::kList);
  if (!first.ok) return;
  if (first.item == nullptr) {
    if (!call.may_block()) return call.reply.Null();
    call.Block(source, *timeout_ms);
    return;
  }
  if (MoveElement(call, ends)) {
    call.LogEffect({"lmove", call.args[1], call.args[2], Name(ends.from), Name(ends.to)});
  }
}

}  // namespace

void RPopLPush(Call& call) {
  if (MoveElement(call, kFromBackToFront)) call.LogAsIs();
}

void LMove(Call& call) {
  const std::optional<Ends> ends = ParseEnds(call);
  if (ends && MoveElement(call, *ends)) call.LogAsIs();
}

void BRPopLPush(Call& call) { MoveOrWait(call, kFromBackToFront, call.args[3]); }

void BLMove(Call& call) {
  const std::optional<Ends> ends = ParseEnds(call);
  if (ends) MoveOrWait(call, *ends, call.args[5]);
}

}  // namespace server::commands
