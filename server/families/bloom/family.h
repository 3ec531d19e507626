#pragma once

#include "server/call/family.h"

namespace server::bloom {

inline constexpr Family kFamily = {.category = "bloom",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::bloom
