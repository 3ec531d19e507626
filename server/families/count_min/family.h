#pragma once

#include "server/call/family.h"

namespace server::count_min {

inline constexpr Family kFamily = {.category = "cms",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::count_min
