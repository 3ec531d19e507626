// Replaces values that Redis or Valkey supports, and this server does not, with the nearest
// supported value. This applies only at startup. CONFIG SET returns an error instead.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/platform/config/setting_table.h"

namespace server {

// Replaces an unsupported value and returns a warning. Otherwise returns an empty string. A value
// that Redis also rejects is left for SetFromArguments to refuse.
std::string AdaptValues(const Setting& setting, std::vector<std::string>& values);

// Whether the name belongs to a module. Only the module knows its full list of settings.
bool IsModuleSetting(std::string_view name);

}  // namespace server
