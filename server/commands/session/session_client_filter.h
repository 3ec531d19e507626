// Selects connections for CLIENT LIST and CLIENT KILL, by the filters of Redis and Valkey.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "server/api/session.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// It owns its data, because it is copied to every shard.
class ClientFilter {
 public:
  using Condition = std::function<bool(const Session&)>;

  enum class Use { kList, kKill };
  // Reads the arguments after the subcommand. Returns nullopt after an error reply.
  static std::optional<ClientFilter> Parse(SessionCall& call, Use use);

  bool Matches(const Session& session) const;

 private:
  std::map<std::string, Condition> conditions_;  // By option. A repeated one replaces the first.
};

}  // namespace server::commands
