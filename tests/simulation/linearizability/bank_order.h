// Finds an order for transfers when many outcomes are unknown. Internal to the checker.
#pragma once

#include "tests/simulation/linearizability/call.h"

namespace linearizability {

// Takes TRANSFER and BALANCES on three initially empty accounts. Returns true if it finds an order
// that the model confirms. False is inconclusive.
bool FindBankOrder(const Calls& calls);

}  // namespace linearizability
