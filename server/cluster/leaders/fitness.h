// Decides from a node's own measurements whether it is unfit to lead.
//
// The caller supplies the time and the measurements, and Cluster acts on the result. Causes have
// hysteresis, because moving leaderships back and forth usually costs more than it saves.
#pragma once

#include <cstdint>

#include "server/api/topology.h"

namespace server {

class Fitness {
 public:
  struct Measured {
    bool stopping = false;      // The node is shutting down.
    uint64_t to_apply = 0;      // The most unapplied entries of any local partition.
    bool disk_full = false;     // A log lacks disk space, or a checkpoint has failed.
    uint64_t write_ms = 0;      // LogWriter::write_ms of the slowest log.
    uint64_t iteration_ms = 0;  // The mean iteration time of the busiest event loop.
  };

  // Returns the node's state. `now_ms` is monotonic. Call it at least every 100 ms.
  Unfit Update(uint64_t now_ms, const Measured& measured);

 private:
  // Sets after `over` has held for `trips_ms`, and clears after `under` has held for `clears_ms`. A
  // gap between two calls counts as at most 100 ms, because nothing was measured during it.
  class Latch {
   public:
    Latch(uint64_t trips_ms, uint64_t clears_ms) : trips_ms_(trips_ms), clears_ms_(clears_ms) {}
    bool Update(uint64_t passed_ms, bool over, bool under);

   private:
    uint64_t trips_ms_;
    uint64_t clears_ms_;
    bool is_set_ = false;
    bool changing_ = false;
    uint64_t changing_for_ms_ = 0;
  };

  uint64_t last_ms_ = 0;  // The time of the last call; 0 before the first.
  Latch behind_{0, 0};
  Latch full_{0, 5'000};
  Latch slow_{3'000, 10'000};
  Latch busy_{5'000, 10'000};
};

}  // namespace server
