// Waits until a blocking command could be served, without taking anything. See kAwaitKeys.
#include <vector>

#include "server/call/call.h"
#include "server/call/peer_commands.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/type_name.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

bool HasEntriesAfter(const storage::Stream& stream, storage::StreamId after) {
  return after < stream.last_id() && stream.Count(*after.Next(), storage::kStreamIdMax, 1) > 0;
}

bool WouldEndWait(std::string_view kind, storage::Item* item, std::string_view detail) {
  if (kind == "group") {  // XREADGROUP fails once its stream or group is gone.
    if (item == nullptr || item->type() != storage::Type::kStream) return true;
    const storage::StreamGroup* group = item->stream().FindGroup(detail);
    return group == nullptr || HasEntriesAfter(item->stream(), group->last_id);
  }
  if (item == nullptr || TypeName(item->type()) != kind) return false;
  return kind != "stream" ||
         HasEntriesAfter(item->stream(), ParseStreamId(detail).value_or(storage::kStreamIdMax));
}

}  // namespace

void AwaitKeys(Call& call) {
  std::vector<std::string_view> keys;
  for (size_t i = 2; i + 1 < call.args.size(); i += 2) {
    const std::string_view key = keys.emplace_back(call.args[i]);
    // This may run while the key is locked, so it must not delete an expired one.
    storage::Item* item = call.may_serve(key) ? call.db().Find(call.Hash(key)) : nullptr;
    if (item != nullptr && call.IsExpired(*item)) item = nullptr;
    if (call.may_serve(key) && WouldEndWait(call.args[1], item, call.args[i + 1]))
      return call.reply.Integer(1);
  }
  call.may_block() ? call.Block(keys, /*timeout_ms=*/0) : call.reply.Integer(0);
}

}  // namespace server::commands
