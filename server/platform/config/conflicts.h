// Rules between settings. Each function returns the error, or an empty string.
#pragma once

#include <string>

#include "server/platform/config/settings.h"

namespace server {

std::string FaultOfSettings(const Settings& settings);  // All rules.
std::string FaultOfHttp(const Settings& settings);      // The one that CONFIG SET can break.
// For a node of a cluster. `knows_cluster`: it has grown from one node, or has joined by asking.
std::string FaultOfDiscovery(const Settings& settings, bool knows_cluster);

}  // namespace server
