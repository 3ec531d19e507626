// A family brings types of values and their commands, as a module does in Redis. It lives in one
// folder of server/families/. See docs/development/add-a-type.md.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/command.h"

namespace storage {
struct FamilyType;
}

namespace server {

namespace commands {
struct CommandDoc;
}
struct DefinitionSet;
struct Upkeep;

// Commands that create a family's definitions, such as FT.CREATE. The second word is the name.
using DefiningCommands = std::vector<std::vector<std::string>>;

// The flags that all rows of a family start from. Redis 7.0 knows none of them.
inline constexpr Flags kFamilyRead = kRead;
inline constexpr Flags kFamilyWrite = kWrite | kNewerEffect;

struct Family {
  std::string_view category;  // For ACL rules. It is also the `group` of the rows.
  // As MODULE LIST shows them. Libraries look for Redis's names, which families may share.
  std::string_view module;
  int module_version;
  std::span<const storage::FamilyType* const> types;
  std::span<const Command> commands;
  std::span<const commands::CommandDoc> (*docs)();
  // The prefix of its definitions, if it has any. A flush of database 0 deletes them.
  std::string_view definitions = {};
  // RDB files carry the definitions as commands. Only its master may delete a replica's keys, so a
  // replica gets no definition that does.
  DefiningCommands (*export_definitions)(const DefinitionSet& all, bool for_replica) = nullptr;
  // Replaces the definition of that name. The words are untrusted. Returns an error text, or "".
  std::string (*import_definition)(std::span<const std::string> command,
                                   DefinitionSet& all) = nullptr;
  // Does a little background work on one replica, and returns true if more is left.
  bool (*upkeep)(const Upkeep& upkeep) = nullptr;
};

// These are defined in server/families/command_table.cc.
std::span<const Family* const> AllFamilies();
const Family& FamilyOf(const storage::FamilyType& type);
const Family* FamilyOf(const Command& row);  // Null for a core command.

}  // namespace server
