// How slots have moved in simulated runs.
#pragma once

#include <cstdint>

namespace sim {

struct MoveCounts {
  uint64_t runs = 0;  // Those that ask for moves.
  uint64_t decided = 0;
  uint64_t splits = 0;  // Moves to a partition without slots.
  uint64_t merges = 0;  // Moves that leave their source without slots.
  uint64_t keys = 0;
  uint64_t attempts = 0;  // That a target has begun.
  uint64_t factor_changes = 0;

  void operator+=(const MoveCounts& other) {
    runs += other.runs;
    decided += other.decided;
    splits += other.splits;
    merges += other.merges;
    keys += other.keys;
    attempts += other.attempts;
    factor_changes += other.factor_changes;
  }
};

}  // namespace sim
