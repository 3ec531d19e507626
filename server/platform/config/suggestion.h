// Suggests a correction for a misspelt setting.
#pragma once

#include <string>
#include <string_view>

namespace server {

// ". Did you mean 'maxmemory'?", to follow a message; empty if no name is close. On the command
// line the program's own options are candidates too.
std::string SuggestSetting(std::string_view misspelt, bool on_command_line = false);

}  // namespace server
