// ACL checks for dispatch, EXEC, scripts and any other code that runs commands for a user.
//
//   const acl::User* user = call.user();  // Null: the user has no restrictions.
//   if (user != nullptr) {
//     const acl::Verdict verdict = CheckAccess(*user, command, args);
//     if (verdict.denied != acl::Denied::kNo) return ScriptAccessError(verdict, command, *user);
//   }
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/call/command.h"
#include "server/platform/acl/denials.h"
#include "server/platform/acl/users.h"

namespace server {

// `command` is the row that runs, which may be a subcommand's. Its arity must fit, and args[0] is
// its name.
acl::Verdict CheckAccess(const acl::User& user, const Command& command,
                         std::span<const std::string_view> args);
// Whether the user may run the command on every key. SORT's BY and GET need this, because their
// keys are not known in advance.
bool MayReadAllKeys(const acl::User& user, const Command& command,
                    std::span<const std::string_view> args);
// Whether the user may run the command at all, whatever its key patterns are.
bool MayRunOnSomeKey(const acl::User& user, const Command& command);

// The name under which ACL rules allow the command, such as `set` for an HTTP PUT.
std::string_view GrantedName(const Command& command);

// The error reply for a denial, to a client and to a script.
std::string AccessError(const acl::Verdict& verdict, const Command& command, const acl::User& user);
std::string ScriptAccessError(const acl::Verdict& verdict, const Command& command,
                              const acl::User& user);
// The ACL LOG entry for a denial in a script.
acl::Denial DenialOf(const acl::Verdict& verdict, const Command& command,
                     std::span<const std::string_view> args, const std::string& user);
// The reply of ACL DRYRUN for a denial.
std::string DryRunText(const acl::Verdict& verdict, const Command& command,
                       std::span<const std::string_view> args, const acl::User& user);

// Whether new clients must authenticate.
inline bool NeedsPassword(const acl::Users& users) {
  return !users.default_user()->no_password() || !users.default_user()->enabled();
}

}  // namespace server
