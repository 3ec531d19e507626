#include "server/families/search/open_cursor.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/api/ask_peers.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/family.h"
#include "server/families/search/gathering.h"

namespace server::search {
namespace {

std::optional<CursorReply> ServeOwnCursor(const ShardState& state, const CursorRequest& request) {
  const CursorName& name = request.name;
  const auto taken = state.counters.cursors.Take(name.id, name.index, name.user);
  if (!taken) return std::nullopt;
  if (request.action == CursorRequest::Action::kClose) return CursorReply();
  const auto cursor = std::static_pointer_cast<OpenCursor>(taken->result);
  CursorReply reply = cursor->Serve(request);
  // The cursor is not idle while its reader loads documents.
  const uint64_t grace_ms = reply.entries.empty() ? 0 : kDefaultTimeoutMs;
  if (!KeepCursor(state, name, cursor, grace_ms)) return std::nullopt;
  return reply;
}

}  // namespace

CursorReply OpenCursor::Serve(const CursorRequest& request) {
  constexpr uint64_t kPeekedMax = 1000;  // Each step that loads their documents names the keys.
  constexpr size_t kCopies = 6;          // On the way to another node.
  const uint64_t begin = entries.begin();
  if (request.taken != 0 && (request.begin != begin || request.taken > entries.end() - begin))
    return {.error = "ERR Another connection is reading this cursor"};
  if (request.page_rows != 0) page_rows = request.page_rows;
  if (request.action == CursorRequest::Action::kAdvance) {
    entries.DropBefore(begin + request.taken);
    memory.ShrinkTo(bytes());
    return {};
  }
  const std::vector<std::string_view> peeked =
      entries.Read(begin + request.taken, std::min(page_rows - request.rows, kPeekedMax));
  size_t reply_bytes = bytes() - entries.bytes();
  for (const std::string_view entry : peeked) reply_bytes += entry.size();
  if (!base::MayAllocate(budget, base::MemoryUse::kWork, kCopies * reply_bytes))
    return {.error = queries::NoMemory().error()};
  return {{}, total, begin, entries.end(), page_rows, args, {peeked.begin(), peeked.end()}};
}

size_t OpenCursor::bytes() const {
  size_t sum = entries.bytes();
  for (const std::string& word : args) sum += sizeof(word) + word.size();
  return sum;
}

bool KeepCursor(const ShardState& state, const CursorName& name,
                const std::shared_ptr<OpenCursor>& cursor, uint64_t grace_ms) {
  if (cursor->entries.begin() == cursor->entries.end()) return true;
  const uint64_t end_ms = state.time.monotonic_ms + cursor->idle_ms + grace_ms;
  return state.counters.cursors.Put(name.id,
                                    {name.index, name.user, cursor, cursor->bytes(), end_ms});
}

void AskCursor(Services& node, const CursorRequest& request,
               const std::function<void(std::optional<CursorReply>)>& done) {
  if (std::optional<CursorReply> own = ServeOwnCursor(node.state, request))
    return done(std::move(own));
  AskPeers(node, {"ft.cursor-step", base::EncodeFields(request)}, [done](const NodeAnswers& all) {
    done(all.empty() ? std::nullopt : base::DecodeKnownFields<CursorReply>(all.begin()->second));
  });
}

void RunCursorStep(SessionCall& call) {
  const auto request = base::DecodeFields<CursorRequest>(call.args[1]);
  std::optional<CursorReply> reply;
  if (request && request->action <= CursorRequest::Action::kClose)
    reply = ServeOwnCursor(call.node.state, *request);
  if (!reply) return call.reply.Error("ERR This node has no such cursor");
  call.reply.Raw(PeerAnswerOf(call.node.topology()->self, base::EncodeFields(*reply)));
}

}  // namespace server::search
