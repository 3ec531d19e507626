#include "server/commands/session/session_transaction.h"

#include "server/api/session.h"

namespace server::commands {

void Multi(SessionCall& call) {
  if (call.session.multi.open) return call.reply.Error("ERR MULTI calls can not be nested");
  call.session.multi.open = true;
  call.reply.Ok();
}

void Exec(SessionCall& call) {
  if (!call.session.multi.open) return call.reply.Error("ERR EXEC without MULTI");
  if (call.session.multi.failed) {
    call.session.multi.Discard();
    return call.reply.Error(kExecAbortError);
  }
  call.session.Exec(call);
}

void Discard(SessionCall& call) {
  if (!call.session.multi.open) return call.reply.Error("ERR DISCARD without MULTI");
  call.session.multi.Discard();
  call.reply.Ok();
}

void Watch(SessionCall& call) {
  if (call.session.multi.open) return call.reply.Error("ERR WATCH inside MULTI is not allowed");
  call.session.Watch(call);
}

void Unwatch(SessionCall& call) {
  call.session.multi.Unwatch();
  call.reply.Ok();
}

}  // namespace server::commands
