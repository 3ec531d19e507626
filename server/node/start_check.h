// What a start requires beyond well-formed settings: for the node, and for --check-config.
#pragma once

#include <string>
#include <vector>

#include "server/call/command_names.h"
#include "server/config/settings.h"

namespace server {

// Whether the server must be able to write to `dir`.
bool KeepsData(const Settings& settings);

// Carries out every rename-command. Returns the first fault, or an empty string.
std::string ApplyRenames(const Settings& settings, CommandNames& names);

// Why these settings would not start a server for the current user. Changes nothing, so it works
// beside a running server. It neither tries the ports nor reads the data in `dir`.
std::vector<std::string> CheckStart(Settings settings);

}  // namespace server
