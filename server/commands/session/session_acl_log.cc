// ACL LOG.
#include <algorithm>
#include <string>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/api/services.h"
#include "server/commands/api/users_api.h"
#include "server/commands/session/session_acl.h"

namespace server::commands {
namespace {

constexpr int64_t kShown = 10;

std::string_view NameOf(acl::Denied reason) {
  switch (reason) {
    case acl::Denied::kCommand:
      return "command";
    case acl::Denied::kKey:
      return "key";
    case acl::Denied::kAuth:
      return "auth";
    case acl::Denied::kChannel:
      return "channel";
    case acl::Denied::kNo:
      break;
  }
  return "unknown";
}

void Reply(resp::Writer& reply, const acl::Denial& denial, int64_t now_ms) {
  reply.Map(7);
  reply.Bulk("count");
  reply.Integer(denial.count);
  reply.Bulk("reason");
  reply.Bulk(NameOf(denial.reason));
  reply.Bulk("context");
  reply.Bulk(denial.context);
  reply.Bulk("object");
  reply.Bulk(denial.object);
  reply.Bulk("username");
  reply.Bulk(denial.user);
  reply.Bulk("age-seconds");
  reply.Double(static_cast<double>(now_ms - denial.at_ms) / 1000);
  reply.Bulk("client-info");
  reply.Bulk(denial.client);
}

}  // namespace

void AclLog(SessionCall& call) {
  if (call.args.size() > 3) return ReplySubcommandSyntaxError(call);
  if (call.args.size() == 3 && EqualsIgnoreCase(call.args[2], "reset")) {
    call.node.users.ForgetDenials();
    return call.reply.Ok();
  }
  const auto count = call.args.size() == 3 ? ParseInteger(call.args[2]) : kShown;
  if (!count) return call.reply.Error(kNotAnInteger);
  call.node.users.Denials([count = static_cast<size_t>(std::max<int64_t>(*count, 0)),
                           now_ms = call.node.wall_ms(), version = call.reply.version(),
                           answer = call.session.Defer()](const std::deque<acl::Denial>& all) {
    std::string text;
    resp::Writer reply(text, version);
    const size_t shown = std::min(count, all.size());
    reply.Array(shown);
    for (size_t i = 0; i < shown; ++i) Reply(reply, all[i], now_ms);
    answer(std::move(text));
  });
}

}  // namespace server::commands
