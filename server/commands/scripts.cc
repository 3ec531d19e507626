#include "server/commands/scripts.h"

#include <string>

#include "server/api/services.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/platform/config/settings.h"
#include "server/scripting/engine.h"
#include "server/scripting/long_scripts.h"

namespace server::commands {
namespace {

using scripting::Engine;

void RunScript(Call& call, Engine::Given given, bool may_write) {
  scripting::Engine* engine = call.runner() != nullptr ? call.runner()->scripts() : nullptr;
  if (engine == nullptr) return call.reply.Error("ERR This server runs no scripts");
  engine->Eval(call, given, may_write);
}

}  // namespace

void Eval(Call& call) { RunScript(call, Engine::Given::kSource, /*may_write=*/true); }
void EvalRo(Call& call) { RunScript(call, Engine::Given::kSource, /*may_write=*/false); }
void EvalSha(Call& call) { RunScript(call, Engine::Given::kDigest, /*may_write=*/true); }
void EvalShaRo(Call& call) { RunScript(call, Engine::Given::kDigest, /*may_write=*/false); }

void ScriptDebug(SessionCall& call) {
  if (EqualsIgnoreCase(call.args[2], "no")) return call.reply.Ok();
  call.reply.Error("ERR SCRIPT DEBUG is not supported: use redis.log, or debug on a Redis server");
}

void ScriptExists(SessionCall& call) {
  const scripting::Library& library = call.node.scripts.shared().library;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view digest : call.args.subspan(2)) {
    call.reply.Integer(library.Find(digest) ? 1 : 0);
  }
}

void ScriptFlush(SessionCall& call) {
  const bool known =
      call.args.size() == 2 || (call.args.size() == 3 && (EqualsIgnoreCase(call.args[2], "sync") ||
                                                          EqualsIgnoreCase(call.args[2], "async")));
  if (!known) return call.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  call.node.scripts.shared().library.Forget();
  call.node.scripts.ShareScript(std::nullopt,
                                [answer = call.session.Defer()] { answer(OkReply()); });
}

std::optional<scripting::Kind> LongScriptOf(const Services& node) {
  return node.scripts.shared().long_scripts.Over(node.settings().busy_reply_threshold);
}

void KillLongScript(SessionCall& call, scripting::Kind kind) {
  call.node.scripts.KillScript(kind, [answer = call.session.Defer()](const std::string& error) {
    answer(error.empty() ? OkReply() : ErrorReply(error));
  });
}

void ScriptKill(SessionCall& call) { KillLongScript(call, scripting::Kind::kScript); }

void ScriptLoad(SessionCall& call) {
  const scripting::Library& library = call.node.scripts.shared().library;
  const auto known = library.FindEntry(scripting::Digest(call.args[2]).hex());
  const bool is_loaded = known && known->loaded;
  if (!is_loaded && !MayKeep(call, library.loaded_bytes() + call.args[2].size())) return;
  const auto digest = call.node.scripts.engine().Load(call.args[2], call.node.state.memory);
  if (!digest) return call.reply.Error(digest.error());
  std::string reply;
  resp::Writer(reply, call.reply.version()).Bulk(*digest);
  call.node.scripts.ShareScript(call.args[2],
                                [answer = call.session.Defer(), reply] { answer(reply); });
}

void ScriptShow(SessionCall& call) {
  const scripting::Library::Source source = call.node.scripts.shared().library.Find(call.args[2]);
  source ? call.reply.Bulk(*source) : call.reply.Error("NOSCRIPT No matching script.");
}

}  // namespace server::commands
