// Function libraries as Redis's files and replication stream carry them.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

namespace server {

using LibraryCodes = std::map<std::string, std::string>;  // By library name.

// Applies FUNCTION LOAD, DELETE, FLUSH or RESTORE, which has succeeded on another server. It runs
// no Lua, and repeating a command is harmless. Returns an error text, or an empty string.
std::string ApplyFunctionCommand(std::span<const std::string_view> args, LibraryCodes& libraries);

}  // namespace server
