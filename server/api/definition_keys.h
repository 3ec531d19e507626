// Internal commands that keep named definitions in one hash of the control group; see
// server/cluster/definitions.h. They are ordinary commands on an ordinary key, so they are
// forwarded, gated and replicated like any other. They log HSET and HDEL, which every version
// knows.
//
//   documents.read   key since
//   documents.change key expected ("put" name bytes | "delete" name)...
//   documents.restore key definitions
//
// The hash has one field per definition, with the value "<revision> <bytes>". The field "" holds
// the newest revision, which each change increments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/call/command.h"

namespace server::commands {

void DefinitionsRead(Call& call);
void DefinitionsChange(Call& call);
void DefinitionsRestore(Call& call);

// clang-format off
inline constexpr Command kDefinitionCommands[] = {
    // Replies with all definitions in one bulk string (EncodeDefinitions), or null if none is newer
    // than `since`. Only the newer definitions include their bytes. If `since` is ahead of the
    // group, which has then lost changes, replies with the group's revision.
    {"documents.read", 3, kRead | kInternal, {1, 1, 1}, DefinitionsRead, nullptr,
     "generic", "7.0.0", "Internal: reads the definitions that all nodes share"},
    // Replies with the new revision. If `expected` is not current, changes nothing and replies 0.
    {"documents.change", -5, kWrite | kInternal, {1, 1, 1}, DefinitionsChange, nullptr,
     "generic", "7.0.0", "Internal: changes the definitions that all nodes share"},
    // Replaces all definitions with a node's copy (EncodeDefinitions) if that is newer.
    {"documents.restore", 3, kWrite | kInternal, {1, 1, 1}, DefinitionsRestore, nullptr,
     "generic", "7.0.0", "Internal: restores the definitions that all nodes share"},
};
// clang-format on

struct DefinitionRow {
  std::string name;
  uint64_t revision = 0;             // The revision that last changed the definition.
  std::optional<std::string> bytes;  // Omitted if the reader already has them.
  bool operator==(const DefinitionRow&) const = default;
  static auto Fields(auto& self) { return std::tie(self.name, self.revision, self.bytes); }
};
struct DefinitionRows {
  uint64_t revision = 0;
  std::vector<DefinitionRow> rows;
  bool operator==(const DefinitionRows&) const = default;
  static auto Fields(auto& self) { return std::tie(self.revision, self.rows); }
};

std::string EncodeDefinitions(const DefinitionRows& definitions);
// Returns nullopt for malformed input.
std::optional<DefinitionRows> DecodeDefinitions(std::string_view bytes);

}  // namespace server::commands
