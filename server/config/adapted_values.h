// Values with which Redis or Valkey starts and this server cannot do what they ask for: the nearest
// that it can do counts instead. For the sources of settings; CONFIG SET is answered with the
// error.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/config/setting_table.h"

namespace server {

// Replaces such a value and returns the warning that says so; otherwise changes nothing, and
// returns an empty string. What is wrong in Redis as well stays, and is refused by
// SetFromArguments.
std::string AdaptValues(const Setting& setting, std::vector<std::string>& values);

// Whether it is the name of a module's setting: they are only known to the module.
bool IsModuleSetting(std::string_view name);

}  // namespace server
