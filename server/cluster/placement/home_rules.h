// The controller's rules that choose the keys of the home slot, and move them there and back
// (docs/internals/slots.md). They are pure.
#pragma once

#include <string>
#include <vector>

#include "server/cluster/placement/round.h"

namespace server {

// Returns the patterns whose sizes the leaders should report, in ascending order.
std::vector<std::string> PatternsToWeigh(const Registry& registry, const ControlFacts& facts);

// Plans the next regrouping, unless any move is planned.
void StartRegrouping(Round& round);

}  // namespace server
