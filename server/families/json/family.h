#pragma once

#include "server/call/family.h"

namespace server::json {

inline constexpr Family kFamily = {.category = "json",
                                   .module = "ReJSON",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::json
