// Records denied commands and failed logins in the ACL LOG.
#pragma once

#include <span>
#include <string_view>

#include "server/call/command.h"
#include "server/platform/acl/selector.h"

namespace server {
struct Services;
class Session;
}  // namespace server

namespace server::commands {

// `context`: "toplevel", "multi" or "lua".
void NoteDenial(Services& node, const Session& session, const acl::Verdict& verdict,
                const Command& command, std::span<const std::string_view> args,
                std::string_view context);
// Records a failed attempt to authenticate as `user`.
void NoteFailedLogin(Services& node, const Session& session, std::string_view command,
                     std::string_view user);

}  // namespace server::commands
