// Applies the effects of the cache commands. Their arguments may come from a peer's transaction.
#include <optional>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/commands/cache/cache.h"
#include "storage/keyspace/note_index.h"

namespace server::commands {

void ApplyNote(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const std::optional<storage::Note> note = storage::Note::Decode(call.args[2]);
  storage::Item* item = call.db().LookUp(key).item;
  if (!note || item == nullptr || item->hidden()) return call.reply.Error(kSyntaxError);
  call.db().Annotate(item, key, *note);
}

void ApplyHide(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const std::optional<storage::Note> note = storage::Note::Decode(call.args[2]);
  if (!note || call.args[2].empty()) return call.reply.Error(kSyntaxError);
  call.db().Hide(key, *note);
}

void ApplyTagFence(Call& call) { call.db().notes().FenceTag(call.args[1]); }

void ApplyMoved(Call& call) {
  const std::optional<storage::Note> note = storage::Note::Decode(call.args[2]);
  if (!note) return call.reply.Error(kSyntaxError);
  call.db().notes().CountMove(note->tags);
}

}  // namespace server::commands
