// One run of a script: its caller, its permissions, and its effects so far.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace server {
class Call;
}

namespace server::scripting {

enum class Kind { kScript, kFunction };  // The EVAL family, and FCALL.

struct Run {
  Call& call;             // EVAL, FCALL ...
  std::string_view name;  // The script's SHA-1, or the function's name.
  Kind kind = Kind::kScript;
  bool may_write = true;
  bool is_admitted = false;      // Its flags have been checked, so its first write need not be.
  std::optional<uint16_t> slot;  // In a cluster: the slot of the first key declared or used.

  int database = 0;      // SELECT changes it.
  int resp_version = 2;  // redis.setresp: how replies of commands reach the script.
  bool has_written = false;
  bool has_published = false;
  bool elsewhere = false;   // It needs another partition, and starts again.
  std::string denial = {};  // The error of the last command that ACL rules refused.
};

}  // namespace server::scripting
