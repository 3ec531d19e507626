// Describes commands and logins for the audit trail, without secrets and values.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/api/audit_trail.h"
#include "server/api/session.h"
#include "server/api/shard_state.h"

namespace server::commands {

// One line of a few hundred bytes at most. It shows only arguments that are known to be harmless.
std::string AuditedText(const Command& command, std::span<const std::string_view> args);

// `session` is null if the client is gone. The outcome is left unknown.
AuditEntry AuditEntryOf(const ShardState& state, const Session* session, const Command& command,
                        std::span<const std::string_view> args);

// The session's user may not run the command. It does nothing unless the command IsAudited.
void AuditDenial(const ShardState& state, const Session& session, const Command& command,
                 std::span<const std::string_view> args);

struct RefusedLogin {
  std::string_view user;
  std::string_view address;
  std::string_view client_name;
};
void AuditRefusedLogin(const ShardState& state, const RefusedLogin& login);

}  // namespace server::commands
