// Rules between settings. Each function returns the error, or an empty string.
#pragma once

#include <string>

#include "server/platform/config/settings.h"

namespace server {

std::string FaultOfSettings(const Settings& settings);  // All rules.
// CONFIG SET can break these two.
std::string FaultOfHttp(const Settings& settings);
std::string FaultOfZone(const Settings& settings);
// For a node of a cluster. `knows_cluster`: it has grown from one node, or has joined by asking.
std::string FaultOfDiscovery(const Settings& settings, bool knows_cluster);

// For a node whose cluster port was derived: says that no seed has that port, or is empty.
std::string WarningOfSeeds(const Settings& settings);

}  // namespace server
