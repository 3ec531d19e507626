#include "server/commands/session/moving_notice.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "resp/writer.h"
#include "server/call/errors.h"

namespace server::commands {
namespace {

constexpr std::string_view kMovingEndpointTypes[] = {"none", "internal-ip", "internal-fqdn",
                                                     "external-ip", "external-fqdn"};

// These follow a notice without an address, whichever type they have asked for, and subscribe
// again. Asking proves neither: node-redis ends its process, or with the type `none` loses its
// channels.
bool IsKnownToMove(std::string_view library) {
  constexpr std::string_view kLibraries[] = {"redis-py", "go-redis", "Lettuce"};
  return std::ranges::any_of(kLibraries,
                             [&](std::string_view name) { return library.starts_with(name); });
}

}  // namespace

void ClientMaintNotifications(SessionCall& call) {
  Session& session = call.session;
  if (call.args.size() == 3 && base::EqualsIgnoreCase(call.args[2], "off")) {
    session.moving = {};
    return call.reply.Ok();
  }
  const bool has_type =
      call.args.size() == 5 && base::EqualsIgnoreCase(call.args[3], "moving-endpoint-type");
  const std::string type = has_type ? base::ToLower(call.args[4]) : "none";
  if (!base::EqualsIgnoreCase(call.args[2], "on") || (call.args.size() != 3 && !has_type) ||
      std::ranges::count(kMovingEndpointTypes, type) == 0)
    return call.reply.Error(kSyntaxError);

  // Any other address would lead the client back to this node.
  if (!session.origin.master_port || !call.sees_one_redis())
    return call.reply.Error("ERR Maintenance notifications need the master-port of one Redis");
  if (session.resp_version != 3)
    return call.reply.Error("ERR Maintenance notifications need RESP3");
  // Some libraries send their name only after this command.
  const std::string& library = session.info.library_name;
  if (!library.empty() && !IsKnownToMove(library))
    return call.reply.Error("ERR Maintenance notifications are for redis-py, go-redis and Lettuce");
  session.moving.wanted = true;
  call.reply.Ok();
}

bool TakesMovingNotice(const Session& session) {
  return session.moving.wanted && session.resp_version == 3 && !session.is_replica() &&
         IsKnownToMove(session.info.library_name);
}

//   push:  "MOVING" | id | seconds | null
//
// Null means the address that the client was configured with. A peer's address would be worse: the
// client may be unable to reach it, and redis-py would ignore its port.
void PushMovingNotice(Session& session) {
  assert(session.moving.due_id != 0);
  std::string push;
  resp::Writer writer(push, 3);
  writer.Push(4);
  writer.Bulk("MOVING");
  writer.Integer(session.moving.due_id);
  writer.Integer(kMovingSeconds);
  writer.Null();
  session.moving.due_id = 0;
  session.moving.sent = true;
  session.Push(push);
}

}  // namespace server::commands
