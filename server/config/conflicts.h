// Rules between settings. Each function returns the error, or an empty string.
#pragma once

#include <string>

#include "server/config/settings.h"

namespace server {

std::string FaultOfSettings(const Settings& settings);  // All rules.
std::string FaultOfHttp(const Settings& settings);      // The one that CONFIG SET can break.

}  // namespace server
