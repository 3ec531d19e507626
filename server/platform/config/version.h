// The one definition of the version. The build reads it from here, for packages and man pages.
#pragma once

#include <string_view>

namespace server {

inline constexpr std::string_view kVersion = "0.5.0";

}  // namespace server
