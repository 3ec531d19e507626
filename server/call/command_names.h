// The command names that clients and scripts use, after rename-command. Only code that reads their
// requests needs this. Within the server, in logs and between nodes a command keeps its own name.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "server/call/command.h"

namespace server {

class CommandNames {
 public:
  // An empty `to` disables the command. Returns the error, or an empty string.
  std::string Rename(std::string_view from, std::string_view to);

  bool has_no_renames() const { return renamed_.empty(); }
  // Ignores case. Returns null for an unknown name, and for an internal command.
  const Command* Find(std::string_view name) const {
    const Command* row = FindWithInternal(name);
    return row != nullptr && IsInternal(*row) ? nullptr : row;
  }
  // For requests that the node itself has composed.
  const Command* FindWithInternal(std::string_view name) const {
    return renamed_.empty() ? FindCommand(name) : FindRenamed(name);
  }
  // Returns the row of the command or subcommand that `args` name, or null.
  const Command* Resolve(std::span<const std::string_view> args) const;

  // Redis's files and streams use the new name for clients' commands, and the original one for its
  // own. Accepts both, and puts the original one into `args`.
  const Command* ResolveReplicated(std::span<std::string_view> args) const;
  // Returns the name that has replaced `original`, or an empty string.
  std::string_view NewNameOf(std::string_view original) const;

 private:
  const Command* FindRenamed(std::string_view name) const;

  std::map<std::string, const Command*> renamed_;  // By lower-case name. Null: disabled.
};

// The name of the top-level command: "config" for "config|get".
inline std::string_view NameOf(const Command& row) {
  return row.name.substr(0, row.name.find('|'));
}

}  // namespace server
