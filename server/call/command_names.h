// What clients and scripts call the commands: as their rows do, but for those that rename-command
// has given another name, or none. Only those who read what they say look here: within the server,
// in logs and between nodes a command keeps its own name.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "server/call/command.h"

namespace server {

class CommandNames {
 public:
  // `to` empty: nobody can call the command any more. Returns what is wrong, or an empty string.
  std::string Rename(std::string_view from, std::string_view to);

  bool as_in_rows() const { return renamed_.empty(); }
  // The row for a name in any case, or null.
  const Command* Find(std::string_view name) const {
    return renamed_.empty() ? FindCommand(name) : FindRenamed(name);
  }
  // The row of a whole call, whose subcommand is an argument; null if there is none.
  const Command* Resolve(std::span<const std::string_view> args) const;

 private:
  const Command* FindRenamed(std::string_view name) const;

  std::map<std::string, const Command*> renamed_;  // Names in lower case; null: there is no such.
};

// How the row is called where its subcommand is an argument of its own: "config" for "config|get".
inline std::string_view NameOf(const Command& row) {
  return row.name.substr(0, row.name.find('|'));
}

}  // namespace server
