// Ports for the servers that tests start. It follows the rules of tests/harness/loomtools/ports.py.
#pragma once

#include <cstdint>

namespace integration {

// Reserves `count` consecutive free ports and their bus ports (+10000) until this process exits.
// Returns the first.
uint16_t FreePorts(uint16_t count = 1);

}  // namespace integration
