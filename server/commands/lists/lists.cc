// Pushes and reads. Pops are in list_pops.cc, and other changes in list_changes.cc.
#include "server/commands/lists/lists.h"

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/lists/list_ends.h"

namespace server::commands {
namespace {

void Push(Call& call, End end, bool only_if_exists) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindList(key);
  if (!found.ok) return;
  if (found.item == nullptr && only_if_exists) return call.reply.Integer(0);
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kList);
  size_t size = 0;
  {
    const Change change(call, item, key);
    storage::List& list = item->list();
    list.Push(call.args.subspan(2), end == End::kFront, call.thresholds());
    size = list.size();
  }
  call.LogAsIs();
  CountAs(call, call.args.size() - 2);
  call.Notify(KeyEvent::kList, PushEvent(end), key.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace

void LPush(Call& call) { Push(call, End::kFront, /*only_if_exists=*/false); }

void RPush(Call& call) { Push(call, End::kBack, /*only_if_exists=*/false); }

void LPushX(Call& call) { Push(call, End::kFront, /*only_if_exists=*/true); }

void RPushX(Call& call) { Push(call, End::kBack, /*only_if_exists=*/true); }

void LLen(Call& call) { ReplyLength(call, storage::Type::kList); }

void LRange(Call& call) {
  const std::optional<int64_t> first = ParseInteger(call.args[2]);
  const std::optional<int64_t> last = ParseInteger(call.args[3]);
  if (!first || !last) return call.reply.Error(kNotAnInteger);
  const auto found = call.FindList(call.Hash(call.args[1]));
  if (!found.ok) return;
  const auto range =
      found.value != nullptr ? ResolveRange(*first, *last, found.value->size()) : std::nullopt;
  if (!range) return call.reply.Array(0);
  const size_t count = range->last - range->first + 1;
  call.reply.Array(count);
  if (count == found.value->size() && call.reply.LeavesElements(count, found.value->memory_bytes()))
    return;
  found.value->ForRange(range->first, range->last,
                        [&call](std::string_view element) { call.reply.Bulk(element); });
}

void LIndex(Call& call) {
  const auto found = call.FindList(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Null();
  const std::optional<int64_t> index = ParseInteger(call.args[2]);
  if (!index) return call.reply.Error(kNotAnInteger);
  const std::optional<size_t> at = ResolveIndex(*index, found.value->size());
  storage::IntegerBuffer digits;
  at ? call.reply.Bulk(*found.value->At(*at, digits)) : call.reply.Null();
}

}  // namespace server::commands
