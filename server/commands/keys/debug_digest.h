// DEBUG DIGEST and DEBUG DIGEST-VALUE compute the same digests as Redis, so that data can be
// compared between the two. In a cluster, DEBUG DIGEST covers the partitions that this node leads.
//
// They block the thread until they finish, as in Redis. Use CLUSTER VERIFY under load.
#pragma once

#include "server/call/command.h"
#include "server/commands/session/session_call.h"
#include "server/partition/execution/outcome.h"

namespace server::commands {

void DebugDigest(SessionCall& call);
void DebugDigestValue(SessionCall& call);

// Runs the internal `command` on the key's partition, with the key as its first argument.
void AskKey(SessionCall& call, const Command& command, std::string_view key, OnOutcome answer);

}  // namespace server::commands
