#include "server/commands/cache/sweep.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/field_codec.h"
#include "server/call/errors.h"
#include "server/call/notes.h"
#include "server/call/peer_commands.h"
#include "server/commands/cache/tags.h"
#include "server/commands/http_keys.h"
#include "server/platform/acl/user.h"
#include "storage/keyspace/note_index.h"

namespace server::commands {
namespace {

bool MayInvalidate(const acl::User* user, std::string_view tag, std::string_view key) {
  if (user == nullptr || user->all_keys()) return true;
  const std::string_view args[] = {"cache.invalidate", tag, key};
  const acl::KeyUse use{.index = 2, .access = acl::kWrites};
  const acl::CommandId command = user->commands().IdOf(*FindCommand(args[0]));
  return user->Check({.command = command, .args = args, .keys = {&use, 1}}).denied ==
         acl::Denied::kNo;
}

// Returns until when the value stays on offer, which is never longer than it would have anyway.
int64_t StaleUntilMs(const Call& call, const storage::ItemHead& item, int64_t stale_ms) {
  if (item.type() != storage::Type::kString) return 0;
  return std::min(call.now_ms + stale_ms, item.expires() ? item.stale_until_ms() : INT64_MAX);
}

// Returns how many of the keys were fresh.
uint64_t InvalidateKeys(Call& call, const std::vector<std::string>& keys, int64_t stale_ms) {
  uint64_t fresh = 0;
  std::vector<std::string_view> deletion = {"del"};
  for (const std::string& name : keys) {
    const storage::HashedKey key = call.Hash(name);
    const storage::ItemHead& item = *call.db().Find(key);
    const bool was_hidden = item.hidden();
    if (!call.IsExpired(item)) ++fresh;
    if (const int64_t until_ms = StaleUntilMs(call, item, stale_ms); until_ms > call.now_ms) {
      Hide(call, call.database(), key, {.stale_ms = until_ms, .tags = item.note().tags});
    } else {
      call.db().Delete(key);
      deletion.push_back(name);
    }
    if (!was_hidden) call.Notify(KeyEvent::kGeneric, "del", name);
  }
  if (deletion.size() > 1) call.LogEffect(deletion);
  for (const std::string& name : keys) InvalidateContentType(call, name);
  return fresh;
}

}  // namespace

void SweepTag(Call& call) {
  constexpr size_t kStepBytesMax = 256 << 10;
  const std::optional<SweepRequest> request = base::DecodeFields<SweepRequest>(call.args[1]);
  if (!request || request->stale_ms < 0 || request->stale_ms > kCacheTimeMsMax)
    return call.reply.Error(kSyntaxError);
  call.ReadsWholeKeyspace();
  SweepReply reply;
  if (!call.db().has_notes()) return call.reply.Bulk(base::EncodeFields(reply));

  storage::NoteIndex& notes = call.db().notes();
  reply.next.index_id = notes.id();
  reply.last_move = notes.last_move();
  reply.last_move_of_tag = notes.LastMoveOf(request->tag);
  if (request->keys_max == 0) return call.reply.Bulk(base::EncodeFields(reply));
  const uint64_t position = request->cursor.index_id == notes.id() ? request->cursor.position : 0;
  if (position == 0 && notes.lease_count() > 0) {
    notes.FenceTag(request->tag);
    call.LogEffect({"cache.fence", request->tag});
  }
  std::vector<std::string> keys;
  size_t seen = 0;
  size_t bytes = 0;
  reply.next.position =
      call.db().ScanTagged(request->tag, position, [&](const storage::ItemHead& item) {
        if (!call.keyspace().IsForeign(item.key()) &&
            MayInvalidate(call.user(), request->tag, item.key()))
          keys.emplace_back(item.key());
        bytes += item.key().size();
        return ++seen < request->keys_max && bytes < kStepBytesMax;
      });
  reply.keys = InvalidateKeys(call, keys, request->stale_ms);
  call.reply.Bulk(base::EncodeFields(reply));
}

}  // namespace server::commands
