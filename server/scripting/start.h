// What EVAL and FCALL have in common: their keys, and what the flags of what they run allow.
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

// The number of keys, args[2]. Nullopt: it is wrong, and the error has been replied.
std::optional<size_t> ReadKeyCount(Call& call, std::string_view not_a_number);

struct Startable {
  std::string_view name;
  uint32_t flags = 0;  // ScriptFlag
  int function = 0;    // In the interpreter.
  size_t keys = 0;
  bool may_write = true;  // As far as the command allows it.
};
void Start(Call& call, const Startable& what, Interpreter& interpreter);

}  // namespace server::scripting
