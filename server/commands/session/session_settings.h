// The subcommands of CONFIG that deal with the nodes of a cluster. session_server.h has their rows.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "server/commands/session/session_call.h"

namespace server::commands {

// `words` are names and values. `answer` gets the reply.
void SetOnThisNode(Services& node, std::span<const std::string_view> words,
                   const std::function<void(std::string)>& answer);

void ConfigDescribe(SessionCall& call);
void ConfigSetLocal(SessionCall& call);
void ConfigSetNode(SessionCall& call);
void ConfigShared(SessionCall& call);
void ConfigUnset(SessionCall& call);

}  // namespace server::commands
