// The requirements of a start beyond well-formed settings. The node and --check-config share them.
#pragma once

#include <string>
#include <vector>

#include "server/call/command_names.h"
#include "server/platform/config/settings.h"

namespace server {

// Makes file names relative to `dir`, for use before a start has created it and changed into it.
Settings WithFileNamesResolved(Settings settings);

// Whether the server must be able to write to `dir`.
bool KeepsData(const Settings& settings);
// As in Redis, a server without persistence needs no writable directory.
bool MayOnlyRead(const Settings& settings);

// Carries out every rename-command. Returns the first fault, or an empty string.
std::string ApplyRenames(const Settings& settings, CommandNames& names);

// Returns why these settings would not start a server for the current user. Changes nothing, so it
// works beside a running server. It neither tries the ports nor reads the data in `dir`.
std::vector<std::string> CheckStart(Settings settings);

}  // namespace server
