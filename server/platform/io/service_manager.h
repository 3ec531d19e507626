// Reports the state of the process to a service manager (setting `supervised`). It uses the
// protocol of sd_notify(3), which may be implemented without libsystemd.
#pragma once

#include <string_view>

#include "server/platform/config/settings.h"

namespace server {

// Whether a service manager waits for notifications. The process must not daemonize then. Upstart
// is obsolete and is not notified.
bool IsSupervised(const Settings& settings);

// `state` has one assignment per line, such as "READY=1". Does nothing without a service manager.
void TellServiceManager(const Settings& settings, std::string_view state);

}  // namespace server
