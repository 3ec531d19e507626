#pragma once

#include <cstdint>

namespace server {

// The clocks at the start of an event loop iteration, or after its input arrived.
struct IterationTime {
  int64_t wall_ms = 0;        // Unix.
  uint64_t monotonic_ms = 0;  // Never goes back.
  uint64_t excused_ms = 0;    // How far the slow clock lags.

  // For timeouts that fail commands. It runs slowly while a node is busy
  // (cluster/peer/busy_marks.h).
  uint64_t slow_ms() const { return monotonic_ms - excused_ms; }
};

}  // namespace server
