// Where log messages go: standard output or a file, and syslog.
#pragma once

#include "server/platform/config/settings.h"

namespace server::logging {

// Gives the usual format to messages that precede OpenDestinations. They go to standard output.
void SetFormat();

// Call once, before any thread starts. On failure it prints the reason and returns false.
bool OpenDestinations(const Settings& settings);

}  // namespace server::logging
