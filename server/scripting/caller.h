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

  // The reply is appended to `reply`, in the script's version of RESP. If the command must not run,
  // the reason comes back instead, as an error reply says it. In `args` it gets its own name.
  std::string_view Call(Run& run, std::span<std::string_view> args, std::string& reply) const;
  // The row of a whole call, whose subcommand is an argument; null if there is none.
  const Command* CommandOf(std::span<const std::string_view> args) const;

 private:
  std::string_view Execute(Run& run, const Command& command, std::span<std::string_view> args,
                           std::string& reply) const;
  std::string_view WhyNot(Run& run, const Command& command,
                          std::span<const std::string_view> args) const;

  Host* const host_;
};

}  // namespace server::scripting
