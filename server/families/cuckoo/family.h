#pragma once

#include "server/call/family.h"

namespace server::cuckoo {

inline constexpr Family kFamily = {.category = "cuckoo",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::cuckoo
