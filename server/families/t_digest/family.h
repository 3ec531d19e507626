#pragma once

#include "server/call/family.h"

namespace server::t_digest {

inline constexpr Family kFamily = {.category = "tdigest",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .feature = Feature::kFamilies,
                                   .types = {},
                                   .commands = {},
                                   .docs = nullptr};

}  // namespace server::t_digest
