// The functions of expressions for dates. A time is in seconds since 1970, and all dates are UTC.
#pragma once

#include "server/families/search/aggregation/functions.h"

namespace server::aggregation {

std::span<const Function> DateFunctions();

}  // namespace server::aggregation
