// O(n log n) checks for the history shapes that the workloads produce, with any number of unknown
// outcomes. Each is exact for its shape. Internal to the checker.
#pragma once

#include <optional>

#include "tests/simulation/linearizability/call.h"

namespace linearizability {

// Each function returns nullopt if the calls do not have its shape.

// SET and GET, and no value written twice.
std::optional<Finding> CheckRegister(const Calls& calls);

// INCR, INCRBY 1 and GET.
std::optional<Finding> CheckCounter(const Calls& calls);

// RPUSH of one element, LRANGE and LLEN, and no element pushed twice.
std::optional<Finding> CheckAppendOnlyList(const Calls& calls);

// SADD of one member and SMEMBERS, and no member added twice.
std::optional<Finding> CheckGrowingSet(const Calls& calls);

// One OPEN, then TRANSFER and BALANCES that name every account. Detects only replies with a wrong
// total. A history that passes still needs the search.
std::optional<Finding> CheckBankTotal(const Calls& calls);

}  // namespace linearizability
