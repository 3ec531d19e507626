// Authentication and ACL checks of a session.
#pragma once

#include <string>
#include <vector>

#include "server/client/session_context.h"

namespace server {

// False while the client gets the small buffers of one that has not logged in.
inline bool IsTrusted(const ShardState& state, const Session& session) {
  return session.login.authenticated &&
         (session.is_acl_user() || !state.settings->sentinel_requirepass.empty());
}

// If false, AccessRefusal refuses nothing.
inline bool IsRestricted(const Session& session) {
  return !session.login.authenticated || session.login.rights != nullptr || session.origin.sentinel;
}

// Both return the error for the client, or an empty string, and record a denial in the ACL log.
std::string AccessRefusal(Services& services, const Session& session, const Command& command,
                          Args args);
// The rights may have changed since the command was queued.
std::string RefusalInExec(const SessionContext& context, const Session& session,
                          const Command& command, const base::PackedStrings& args);

// Applies a change from `before` to ShardState::users. With `reloaded`, only the default user stays
// logged in. Returns false if the session has lost its user, or access to a subscribed channel.
bool ApplyUsers(const ShardState& state, Session& session, const acl::Users& before, bool reloaded);

}  // namespace server
