// XDELEX and XACKDEL, which delete entries with regard to consumer groups.
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_removal.h"
#include "server/commands/streams/streams.h"

namespace server::commands {
namespace {

struct DeleteRequest {
  std::optional<References> references;
  std::span<const std::string_view> ids;
};

// Returns nullopt after an error reply.
std::optional<DeleteRequest> ParseDeleteRequest(Call& call, size_t at) {
  DeleteRequest request;
  while (at < call.args.size()) {
    const std::string_view word = call.args[at++];
    if (const auto references = ParseReferences(word); references && !request.references) {
      request.references = references;
      continue;
    }
    if (!EqualsIgnoreCase(word, "ids") || at == call.args.size())
      return call.reply.Fail(kSyntaxError);
    const std::optional<int64_t> count = ParseInteger(call.args[at++]);
    if (!count || *count < 1)
      return call.reply.Fail("ERR Number of IDs must be a positive integer");
    if (static_cast<size_t>(*count) > call.args.size() - at)
      return call.reply.Fail("ERR The `numids` parameter must match the number of arguments");
    request.ids = call.args.subspan(at, static_cast<size_t>(*count));
    at += request.ids.size();
  }
  return request;
}

using DeleteOutcome = StreamRemoval::Outcome;

void ReplyOutcomes(Call& call, const std::vector<DeleteOutcome>& outcomes) {
  call.reply.Array(outcomes.size());
  for (const DeleteOutcome outcome : outcomes) call.reply.Integer(static_cast<int64_t>(outcome));
}

// A pending entry counts as deleted even if it has left the stream before.
DeleteOutcome AcknowledgeAndDelete(StreamRemoval& removal, std::string_view group,
                                   storage::StreamId id) {
  if (!removal.Acknowledge(group, id)) return DeleteOutcome::kMissing;
  const DeleteOutcome outcome = removal.Delete(id);
  return outcome == DeleteOutcome::kMissing ? DeleteOutcome::kDeleted : outcome;
}

void DeleteEntries(Call& call, std::optional<std::string_view> group) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  call.set_reads(group.has_value());  // Redis counts a hit or a miss only for XACKDEL.
  const auto found = call.FindStream(key);
  call.set_reads(false);
  if (!found.ok) return;
  const std::optional<DeleteRequest> request = ParseDeleteRequest(call, group ? 3 : 2);
  if (!request) return;
  if (found.item == nullptr || (group && found.value->FindGroup(*group) == nullptr)) {
    return ReplyOutcomes(call, std::vector(request->ids.size(), DeleteOutcome::kMissing));
  }
  const auto ids = ParseStreamIds(call, request->ids);
  if (!ids) return;

  StreamRemoval removal(call, *found.item, key, request->references.value_or(References::kKeep));
  std::vector<DeleteOutcome> outcomes;
  for (const storage::StreamId id : *ids) {
    outcomes.push_back(group ? AcknowledgeAndDelete(removal, *group, id) : removal.Delete(id));
    if (!removal.FitsMemory()) return call.reply.Error(kNoMemoryForCommand);
  }
  if (!removal.FitsLog()) return call.reply.Error(kTooMuchAtOnce);
  if (!removal.deletes_entries()) call.KeepWatches();
  if (removal.Apply() > 0) call.Notify(KeyEvent::kStream, "xdel", key.key);
  ReplyOutcomes(call, outcomes);
}

}  // namespace

void XDelEx(Call& call) { DeleteEntries(call, std::nullopt); }

void XAckDel(Call& call) { DeleteEntries(call, call.args[2]); }

}  // namespace server::commands
