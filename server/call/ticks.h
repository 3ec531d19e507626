// The CPU's time stamp counter, for intervals so short that reading the clock would cost too much.
#pragma once

#include <cstdint>

namespace server {

// Monotonic. CommandTimer calibrates the length of a tick.
uint64_t ReadTicks();

}  // namespace server
