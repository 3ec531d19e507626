// The first line of a script, which declares its flags: "#!lua flags=no-writes,allow-oom".
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace server::scripting {

enum ScriptFlag : uint32_t {
  kNoWrites = 1u << 0,
  kAllowOom = 1u << 1,
  kAllowStale = 1u << 2,
  kNoCluster = 1u << 3,
  kAllowCrossSlotKeys = 1u << 4,
  kWithoutShebang = 1u << 5,  // As before Redis 7: each command is checked when called.
};

struct FlagName {
  uint32_t flag;
  std::string_view name;
};
// In the order in which FUNCTION LIST shows them.
inline constexpr FlagName kScriptFlagNames[] = {
    {kNoWrites, "no-writes"},
    {kAllowOom, "allow-oom"},
    {kAllowStale, "allow-stale"},
    {kNoCluster, "no-cluster"},
    {kAllowCrossSlotKeys, "allow-cross-slot-keys"},
};

struct Shebang {
  uint32_t flags = kWithoutShebang;
  size_t size = 0;  // Excludes the line break, so that line numbers stay the same.
};

// Parses the first line of an EVAL script.
std::expected<Shebang, std::string> ReadShebang(std::string_view source);

}  // namespace server::scripting
