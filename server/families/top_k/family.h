#pragma once

#include "server/call/family.h"

namespace server::top_k {

inline constexpr Family kFamily = {.category = "topk",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::top_k
