// May this user run this command? For dispatch, EXEC, scripts and whoever else runs commands on
// somebody's behalf.
//
//   const acl::User* user = call.user();  // Null: there is nothing that he may not do.
//   if (user != nullptr) {
//     const acl::Verdict verdict = CheckAccess(*user, command, args);
//     if (verdict.denied != acl::Denied::kNo) return call.reply.Error(ScriptAccessError(verdict));
//   }
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/acl/denials.h"
#include "server/acl/users.h"
#include "server/call/command.h"

namespace server {

// `command` is the row that runs (a subcommand's own), its arity fits, and args[0] is its name.
acl::Verdict CheckAccess(const acl::User& user, const Command& command,
                         std::span<const std::string_view> args);
// Whether he may run it on any key at all: for SORT's BY and GET, whose keys nobody can tell
// beforehand ("ERR BY option of SORT denied due to insufficient ACL permissions.").
bool MayReadAllKeys(const acl::User& user, const Command& command,
                    std::span<const std::string_view> args);

// What a rule names to allow the command: `set` for what HTTP's PUT runs.
std::string_view GrantedName(const Command& command);

// Error replies for what was denied: to a client, and to a script.
std::string AccessError(const acl::Verdict& verdict, const Command& command);
std::string_view ScriptAccessError(const acl::Verdict& verdict);
// For ACL LOG, from a script.
acl::Denial DenialOf(const acl::Verdict& verdict, const Command& command,
                     std::span<const std::string_view> args, const std::string& user);
// As ACL DRYRUN words it.
std::string DryRunText(const acl::Verdict& verdict, const Command& command,
                       std::span<const std::string_view> args);

// Whether who connects has to say who he is.
inline bool NeedsPassword(const acl::Users& users) {
  return !users.default_user()->no_password() || !users.default_user()->enabled();
}

// ACL rules do not name internal commands. Returns the command whose rules apply to an HTTP
// command, or an empty name.
std::string_view CounterpartOf(std::string_view name);

}  // namespace server
