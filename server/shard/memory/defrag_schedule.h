// Decides when a node defragments, and how hard. It reads no clock.
#pragma once

#include <cstdint>

#include "server/platform/config/settings.h"
#include "server/shard/memory/memory_parts.h"

namespace server {

class DefragSchedule {
 public:
  static constexpr uint32_t kUrgentEffort = 75;  // From critical pressure on.

  struct Sample {
    uint64_t now_ms = 0;
    uint64_t allocated = 0;
    uint64_t holes = 0;  // Free bytes in pages that are in use.
    MemoryPressure pressure = MemoryPressure::kNone;
    bool pass_ended = false;  // All shards have finished pass().
  };

  void Update(const Settings& settings, const Sample& sample);

  // The number of the newest pass over all keys.
  uint64_t pass() const { return pass_; }
  // The percentage of its time that a shard spends on the pass. 0: none is running.
  uint32_t effort() const { return effort_; }

 private:
  uint64_t pass_ = 0;
  uint32_t effort_ = 0;
  uint64_t holes_before_ = 0;  // At the start of the pass.
  // What a pass could not close, because the holes are not between keys. 0 if it has helped.
  uint64_t holes_left_ = 0;
  uint64_t ended_ms_ = 0;
};

}  // namespace server
