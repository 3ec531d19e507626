// The steps that EVAL and FCALL share: reading the keys and checking the script's flags.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/scripting/interpreter.h"

namespace server {
class Call;
}

namespace server::scripting {

// Parses the key count in args[2]. Returns nullopt after an error reply.
std::optional<size_t> ReadKeyCount(Call& call, std::string_view not_a_number);

struct Startable {
  std::string_view name;
  uint32_t flags = 0;  // ScriptFlag
  int function = 0;    // In the interpreter.
  size_t keys = 0;
  bool may_write = true;  // False for the _RO commands.
};
void Start(Call& call, const Startable& what, Interpreter& interpreter);

}  // namespace server::scripting
