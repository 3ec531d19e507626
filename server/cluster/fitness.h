// Whether a node had better not lead, from what it measures of itself.
//
// A pure policy: the time comes with each call, nothing is measured here. A cause has to last
// before it counts, and to be gone for a while before it does not: leaderships that come and go
// cost more than most of what they would avoid. What follows from it is Cluster's.
#pragma once

#include <cstdint>

#include "server/commands/cluster/topology.h"

namespace server {

class Fitness {
 public:
  struct Measured {
    bool stopping = false;  // It hands over what it leads.
    uint64_t to_apply = 0;  // Entries in a log here that were not run yet; of the worst partition.
    bool log_full = false;  // A log refuses writes, because there is no space for it.
    uint64_t write_ms = 0;  // How long the writes of the slowest log take: LogWriter::write_ms.
    uint64_t iteration_ms = 0;  // How long the turns of the busiest loop take, on average.
  };

  // What the node is at `now_ms`, which never goes back. Call it several times a second.
  Unfit Update(uint64_t now_ms, const Measured& measured);

 private:
  // True once `over` was so at every call for `trips_ms`, until `under` was so for `clears_ms`.
  // What passed between two calls counts as 100 ms at most: nobody looked meanwhile.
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

  uint64_t last_ms_ = 0;  // Of the last call; 0: there was none.
  Latch behind_{0, 0};
  Latch full_{0, 5'000};
  Latch slow_{3'000, 10'000};
  Latch busy_{5'000, 10'000};
};

}  // namespace server
