#pragma once

#include "server/call/family.h"

namespace server::vector_sets {

inline constexpr Family kFamily = {.category = "vectorset",
                                   .module = "vectorset",
                                   .module_version = 1,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::vector_sets
