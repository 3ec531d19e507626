// DEBUG DIGEST and DEBUG DIGEST-VALUE: Redis's own digests of a data set and of a value, so that
// ours can be compared with its. In a cluster, of the keys of the partitions that this node leads.
//
// They read everything in one go, as they do in Redis: CLUSTER VERIFY is the one to use while
// clients work.
#pragma once

#include <functional>
#include <string>

#include "server/call/command.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void DebugDigest(SessionCall& call);
void DebugDigestValue(SessionCall& call);

// Runs `command`, which nobody else can call, where the key lives; the key is its first argument.
void AskKey(SessionCall& call, const Command& command, std::string_view key,
            std::function<void(std::string reply)> answer);

}  // namespace server::commands
