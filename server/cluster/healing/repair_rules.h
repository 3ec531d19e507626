// The controller's rules for lost replicas, and for nodes that arrive or are gone.
#pragma once

#include "server/cluster/placement/round.h"

namespace server {

// Runs before the rules that move replicas.
void RepairAndAdmit(Round& round);

}  // namespace server
