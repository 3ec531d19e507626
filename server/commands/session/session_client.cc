#include "server/commands/session/session_client.h"

#include <algorithm>
#include <string>

#include "base/memory_budget.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/session/client_description.h"

namespace server::commands {
namespace {

// Reads ON or OFF into `value`; false after an error reply.
bool ParseSwitch(SessionCall& call, bool& value) {
  const bool on = EqualsIgnoreCase(call.args[2], "on");
  if (!on && !EqualsIgnoreCase(call.args[2], "off")) {
    call.reply.Error(kSyntaxError);
    return false;
  }
  value = on;
  return true;
}

// Replies OK, once the other nodes know of the pause too if it covers them.
void SetPauseAndReply(SessionCall& call, const PauseState& pause) {
  call.node.clients.Pause(pause);
  if (!call.covers_cluster()) return call.reply.Ok();
  call.node.relay->SharePause(pause);
  call.node.relay->Ask(call.node.state.index, {{"ping"}},
                       [answer = call.session.Defer()](const auto&) { answer(OkReply()); });
}

}  // namespace

bool MayKeepClientText(SessionCall& call, std::string_view text) {
  constexpr size_t kCopies = 16;  // CLIENT LIST copies it without asking.
  if (base::MayAllocate(call.node.state.memory, base::MemoryUse::kWork, kCopies * text.size()))
    return true;
  call.reply.Error("OOM The server lacks the memory for so long a name");
  return false;
}

bool IsClientText(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

void ClientId(SessionCall& call) { call.reply.Integer(static_cast<int64_t>(call.session.id)); }

void ClientGetName(SessionCall& call) {
  call.session.info.name.empty() ? call.reply.Null() : call.reply.Bulk(call.session.info.name);
}

void ClientSetName(SessionCall& call) {
  if (!MayKeepClientText(call, call.args[2])) return;
  if (!IsClientText(call.args[2])) return call.reply.Error(kBadClientName);
  call.session.info.name = call.args[2];
  call.reply.Ok();
}

// Added in Redis 7.2. Clients send it when they connect, whatever the server's version.
void ClientSetInfo(SessionCall& call) {
  const std::string attribute = Excerpt(call.args[2]);
  const bool is_name = EqualsIgnoreCase(attribute, "lib-name");
  if (!is_name && !EqualsIgnoreCase(attribute, "lib-ver")) {
    return call.reply.Error("ERR Unrecognized option '" + attribute + "'");
  }
  if (!MayKeepClientText(call, call.args[3])) return;
  if (!IsClientText(call.args[3])) {
    return call.reply.Error("ERR " + attribute +
                            " cannot contain spaces, newlines or special characters.");
  }
  (is_name ? call.session.info.library_name : call.session.info.library_version) = call.args[3];
  call.reply.Ok();
}

void ClientInfo(SessionCall& call) {
  std::string line;
  DescribeClient(call.session, call.node.wall_ms(), line);
  line += '\n';
  call.reply.Verbatim(line, "txt");
}

// SKIP drops the next reply that completes. Its own empty reply therefore completes first, through
// Defer.
void ClientReply(SessionCall& call) {
  Session& session = call.session;
  if (EqualsIgnoreCase(call.args[2], "on")) {
    session.modes.reply = ReplyMode::kOn;
    call.reply.Ok();
  } else if (EqualsIgnoreCase(call.args[2], "off")) {
    session.modes.reply = ReplyMode::kOff;
  } else if (EqualsIgnoreCase(call.args[2], "skip")) {
    if (session.modes.reply == ReplyMode::kOff) return;
    session.Defer()({});
    session.modes.reply = ReplyMode::kSkipNext;
  } else {
    call.reply.Error(kSyntaxError);
  }
}

void ClientNoEvict(SessionCall& call) {
  if (ParseSwitch(call, call.session.modes.no_evict)) call.reply.Ok();
}

void ClientNoTouch(SessionCall& call) {
  if (ParseSwitch(call, call.session.modes.no_touch)) call.reply.Ok();
}

void ClientPipelineOrder(SessionCall& call) {
  const bool relaxed = EqualsIgnoreCase(call.args[2], "partition");
  if (!relaxed && !EqualsIgnoreCase(call.args[2], "connection"))
    return call.reply.Error(kSyntaxError);
  call.session.modes.pipeline_order =
      relaxed ? PipelineOrder::kPartition : PipelineOrder::kConnection;
  call.reply.Ok();
}

// Valkey ignores unknown capabilities, so that clients can send them to any version.
void ClientCapa(SessionCall& call) {
  for (const std::string_view capability : call.args.subspan(2)) {
    if (EqualsIgnoreCase(capability, "redirect")) call.session.modes.redirects = true;
  }
  call.reply.Ok();
}

void ClientImportSource(SessionCall& call) {
  if (EqualsIgnoreCase(call.args[2], "off")) return call.reply.Ok();
  call.reply.Error("ERR Server is not in import mode");
}

void ClientPause(SessionCall& call) {
  if (call.args.size() > 4) return ReplySubcommandSyntaxError(call);
  const bool writes_only = call.args.size() == 4 && EqualsIgnoreCase(call.args[3], "write");
  if (call.args.size() == 4 && !writes_only && !EqualsIgnoreCase(call.args[3], "all")) {
    return call.reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  const std::optional<int64_t> timeout_ms = ParseInteger(call.args[2]);
  if (!timeout_ms) return call.reply.Error("ERR timeout is not an integer or out of range");
  if (*timeout_ms < 0) return call.reply.Error("ERR timeout is negative");
  // A timeout that overflows ends at once, as in Redis.
  const auto now_ms = static_cast<int64_t>(call.node.state.time.monotonic_ms);
  if (!AddWithoutOverflow(std::max(call.node.wall_ms(), now_ms), *timeout_ms))
    return call.reply.Ok();
  SetPauseAndReply(call, {now_ms + *timeout_ms, writes_only});
}

void ClientUnpause(SessionCall& call) { SetPauseAndReply(call, {}); }

}  // namespace server::commands
