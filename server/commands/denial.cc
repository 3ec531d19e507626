#include "server/commands/denial.h"

#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/access.h"
#include "server/call/errors.h"
#include "server/commands/observing/auditing.h"
#include "server/commands/session/client_description.h"

namespace server::commands {
namespace {

void Note(Services& node, const Session& session, acl::Denial denial) {
  denial.at_ms = node.wall_ms();
  std::string client;
  DescribeClient(session, denial.at_ms, client);
  denial.client = Excerpt(client);
  ++node.state.counters.denials[static_cast<size_t>(denial.reason)];
  node.users.Note(std::move(denial));
}

}  // namespace

void NoteDenial(Services& node, const Session& session, const acl::Verdict& verdict,
                const Command& command, std::span<const std::string_view> args,
                std::string_view context) {
  AuditDenial(node.state, session, command, args);
  const bool of_command = verdict.denied == acl::Denied::kCommand;
  Note(node, session,
       {.reason = verdict.denied,
        .context = context,
        .object = std::string(of_command ? GrantedName(command) : args[verdict.index]),
        .user = session.login.user});
}

void NoteFailedLogin(Services& node, const Session& session, std::string_view command,
                     std::string_view user) {
  AuditRefusedLogin(node.state, {user, session.origin.address, session.info.name});
  Note(node, session,
       {.reason = acl::Denied::kAuth,
        .context = session.multi.open ? "multi" : "toplevel",
        .object = std::string(command),
        .user = std::string(user)});
}

}  // namespace server::commands
