// The controller's rules that choose the keys of the home slot, and move them there and back
// (docs/internals/slots.md). They are pure.
//
// The map lists the keys that stay together, and not those that spread, so a new kind of bulk data
// needs no move. Learning begins only after a split, so a cluster of one partition pays nothing for
// it.
#pragma once

#include <string>
#include <vector>

#include "server/cluster/placement/round.h"

namespace server {

// Returns the patterns whose sizes the leaders should report, in ascending order.
std::vector<std::string> PatternsToWeigh(const Registry& registry, const ControlFacts& facts);

// Plans the next regrouping, unless any move is planned. A regrouping runs alone, because the list
// of patterns decides which keys every other move takes.
void StartRegrouping(Round& round);

}  // namespace server
