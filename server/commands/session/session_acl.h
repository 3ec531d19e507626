// ACL: users, their rights, and the log of denials.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void AclCat(SessionCall& call);
void AclDelUser(SessionCall& call);
void AclDryRun(SessionCall& call);
void AclGenPass(SessionCall& call);
void AclGetUser(SessionCall& call);
void AclList(SessionCall& call);
void AclLoad(SessionCall& call);
void AclLog(SessionCall& call);
void AclSave(SessionCall& call);
void AclSetUser(SessionCall& call);
void AclUsers(SessionCall& call);
void AclWhoAmI(SessionCall& call);

inline constexpr Flags kAclFlags = kNoScript | kLoading | kStale;

// clang-format off
inline constexpr Command kAclSubcommands[] = {
    {"acl|cat", -2, kAclFlags, {}, nullptr, AclCat,
     "server", "6.0.0", "Names the command categories, or the commands of one"},
    {"acl|deluser", -3, kAdmin | kAclFlags | kPrepares | Verb::kAdminister, {}, nullptr, AclDelUser,
     "server", "6.0.0", "Deletes users and closes their connections"},
    {"acl|dryrun", -4, kAdmin | kAclFlags, {}, nullptr, AclDryRun,
     "server", "7.0.0", "Tells whether a user may run a command"},
    {"acl|genpass", -2, kAclFlags, {}, nullptr, AclGenPass,
     "server", "6.0.0", "Makes a random password, of 256 bits by default"},
    {"acl|getuser", 3, kAdmin | kAclFlags, {}, nullptr, AclGetUser,
     "server", "6.0.0", "Shows a user's permissions"},
    {"acl|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "6.0.0", "Lists the subcommands"},
    {"acl|list", 2, kAdmin | kAclFlags, {}, nullptr, AclList,
     "server", "6.0.0", "Shows every user as a line of an ACL file"},
    {"acl|load", 2, kAdmin | kAclFlags | kPrepares | Verb::kAdminister, {}, nullptr, AclLoad,
     "server", "6.0.0", "Replaces all users by those in aclfile"},
    {"acl|log", -2, kAdmin | kAclFlags, {}, nullptr, AclLog,
     "server", "6.0.0", "Shows or clears the record of denied commands and logins"},
    {"acl|save", 2, kAdmin | kAclFlags | Verb::kAdminister, {}, nullptr, AclSave,
     "server", "6.0.0", "Writes all users to aclfile"},
    {"acl|setuser", -3, kAdmin | kAclFlags | kPrepares | Verb::kAdminister, {}, nullptr, AclSetUser,
     "server", "6.0.0", "Applies rules to a user, which is created if need be"},
    {"acl|users", 2, kAdmin | kAclFlags, {}, nullptr, AclUsers,
     "server", "6.0.0", "Names the users"},
    {"acl|whoami", 2, kAclFlags | kRevealsNoData, {}, nullptr, AclWhoAmI,
     "server", "6.0.0", "Names this connection's user"},
};

inline constexpr Command kAclCommands[] = {
    {"acl", -2, 0, {}, nullptr, nullptr,
     "server", "6.0.0", "Manages users and their permissions", kAclSubcommands},
};
// clang-format on

}  // namespace server::commands
