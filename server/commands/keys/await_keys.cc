// Waits until a blocking command could be served, without taking anything. See kAwaitKeys.
#include <vector>

#include "server/call/call.h"
#include "server/call/peer_commands.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_readers.h"
#include "server/commands/type_name.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

bool WouldEndWait(const Call& call, std::string_view kind, storage::ItemHead* item,
                  std::string_view detail) {
  if (kind == "group" || kind == "reader") {  // XREADGROUP fails once its stream or group is gone.
    if (item == nullptr || item->type() != storage::Type::kStream) return true;
    storage::Stream& stream = item->loaded().stream();
    const GroupReader reader = kind == "reader" ? GroupReader::Decode(detail) : GroupReader{detail};
    storage::StreamGroup* group = stream.FindGroup(reader.group);
    if (group == nullptr || HasEntriesAfter(stream, group->last_id())) return true;
    if (kind == "group") return false;
    return !NoteEmptyRead(call, *group, reader.consumer) ||
           !FindClaimable(call, stream, *group, reader, /*count=*/1).empty();
  }
  if (item == nullptr || TypeName(*item) != kind) return false;
  return kind != "stream" || HasEntriesAfter(item->loaded().stream(),
                                             ParseStreamId(detail).value_or(storage::kStreamIdMax));
}

}  // namespace

void AwaitKeys(Call& call) {
  std::vector<std::string_view> keys;
  for (size_t i = 2; i + 1 < call.args.size(); i += 2) {
    const std::string_view key = keys.emplace_back(call.args[i]);
    if (call.changed_key() != nullptr && *call.changed_key() != key) continue;
    // This may run while the key is locked, so it must not delete an expired one.
    storage::ItemHead* item = call.db().Find(call.Hash(key));
    if (item != nullptr && call.IsExpired(*item)) item = nullptr;
    if (WouldEndWait(call, call.args[1], item, call.args[i + 1])) return call.reply.Integer(1);
  }
  if (!call.may_block()) return call.reply.Integer(0);
  call.Block(keys, /*timeout_ms=*/0).polls =
      call.args[1] == "reader";  // Pending entries become idle.
}

}  // namespace server::commands
