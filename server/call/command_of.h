// Finds the row of the command or subcommand that a request names.
#pragma once

#include <span>
#include <string_view>

#include "server/call/command.h"

namespace server {

// `command` is the row of args[0], or null. Returns null for an unknown command or subcommand.
inline const Command* SubcommandOf(const Command* command, std::span<const std::string_view> args) {
  if (command == nullptr || command->subcommands.empty() || args.size() < 2) return command;
  return FindSubcommand(*command, args[1]);
}

inline const Command* CommandOf(std::span<const std::string_view> args) {
  return SubcommandOf(FindCommand(args[0]), args);
}

}  // namespace server
