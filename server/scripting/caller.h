// Runs the commands that scripts call, after the checks that Redis 7.0 makes (script.c,
// scriptCall). Knows nothing of Lua.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/scripting/host.h"
#include "server/scripting/run.h"

namespace server::scripting {

class Caller {
 public:
  // `host` may be null.
  explicit Caller(Host* host) : host_(host) {}

  // Appends the reply to `reply`, in the script's RESP version. Returns an error text instead if
  // the command may not run. Restores the original name of a renamed command in `args`.
  std::string_view Call(Run& run, std::span<std::string_view> args, std::string& reply) const;
  // Returns the row of the command or subcommand that `args` name, or null.
  const Command* CommandOf(std::span<const std::string_view> args) const;

 private:
  std::string_view Execute(Run& run, const Command& command, std::span<std::string_view> args,
                           std::string& reply) const;
  std::string_view WhyNot(Run& run, const Command& command,
                          std::span<const std::string_view> args) const;

  Host* const host_;
};

}  // namespace server::scripting
