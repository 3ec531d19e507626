// The general check searches for an order of the calls that the model explains. It accepts all
// commands of the model. It is bounded, because its worst case is exponential. Internal to the
// checker.
#pragma once

#include <optional>

#include "tests/simulation/linearizability/call.h"
#include "tests/simulation/linearizability/checker.h"

namespace linearizability {

struct SearchResult {
  std::optional<Finding> finding;  // None: a limit was reached first.
  Finding furthest;  // After a limit: the furthest point reached, as a possible violation.
  uint64_t steps = 0;
};

SearchResult Search(const Calls& calls, const Limits& limits);

}  // namespace linearizability
