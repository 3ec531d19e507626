// What a service manager is told of this process: `supervised`, with systemd's protocol
// (sd_notify(3), which says that it may be spoken without libsystemd).
#pragma once

#include <string_view>

#include "server/config/settings.h"

namespace server {

// Nobody has Upstart any more: it is not told. Somebody waits to hear of us; then the process must
// stay the one that was started.
bool IsSupervised(const Settings& settings);

// `state` is "READY=1" and the like, a line for each. Does nothing where nobody listens.
void TellServiceManager(const Settings& settings, std::string_view state);

}  // namespace server
