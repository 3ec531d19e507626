// Decides how much of maxmemory-process the keys may take: what the pool and the program leave
// (docs/internals/process-memory.md). It reads no clock and no file.
#pragma once

#include <cstdint>

#include "server/shard/memory/memory_parts.h"

namespace server {

// A size that follows its measurements only once they have stayed above or below it.
class LastingSize {
 public:
  // The real size lies between `least` and `most`. It must be higher for `rise_ms`.
  void Update(uint64_t least, uint64_t most, uint64_t elapsed_ms, uint64_t rise_ms);
  uint64_t bytes() const { return bytes_; }

 private:
  uint64_t bytes_ = 0;
  uint64_t next_bytes_ = 0;  // The nearest measurement since they have left `bytes_`.
  uint64_t apart_ms_ = 0;    // For how long that has been.
};

class KeyBudget {
 public:
  struct Sample {
    uint64_t now_ms = 0;
    MemoryParts parts;
    uint64_t resident = 0;   // Without free pages that are yet to return to the system.
    uint64_t data = 0;       // Keys and values.
    uint64_t holes = 0;      // What defragmentation can close.
    uint64_t buffers = 0;    // Resident work of a known size: reservations, log, clients and peers.
    uint64_t reserved = 0;   // For clients' work, written or not.
    uint64_t unwritten = 0;  // Reserved, and not resident yet.
    uint64_t record_bytes = 0;  // What must stay free for the longest element.
    // Values are in memory that `data` lacks: a checkpoint is being loaded or keeps their old
    // versions, or they are being freed. Eviction would not help.
    bool is_in_transit = false;
    bool is_store = false;        // Keys that have reached the budget make it refuse writes.
    bool is_replaying = false;    // That fragments the heap for a while. No leader must pay for it.
    bool has_large_work = false;  // It runs or waits, and the sizes of its copies are estimates.
    bool is_delayed = false;      // The keys can shrink once a pause or a checkpoint has ended.
    uint64_t evicted_bytes = 0;   // For a write that waits; see WorkPool::Wait, also for the next.
    uint64_t dropped_bytes = 0;
  };

  void Update(const Sample& sample);

  uint64_t program_bytes() const;  // With the holes that last.
  // The keys' part of the limit. It does not move with the load.
  uint64_t part_bytes() const { return part_bytes_; }
  // What the keys may take now. It is less only while work exceeds the pool, or a write waits.
  uint64_t bytes() const { return bytes_; }
  // The same for values that are also on disk, which any waiting work may displace.
  uint64_t resident_bytes() const { return resident_bytes_; }
  // Whether the keys have lately stayed above their budget, as when none of them may be evicted.
  bool is_eviction_stuck() const { return updated_ms_ < stuck_until_ms_; }

 private:
  void MeasureProgram(const Sample& sample, uint64_t elapsed_ms);
  void WatchEviction(const Sample& sample);

  LastingSize program_;
  LastingSize holes_;
  // The holes that a fall of the data has left. The two are measured at different times, so it may
  // exceed them a little.
  uint64_t vacated_bytes_ = 0;
  uint64_t measured_ms_ = 0;  // The time for which `program_` has been measured.
  uint64_t part_bytes_ = 0;
  uint64_t bytes_ = 0;
  uint64_t resident_bytes_ = 0;
  uint64_t updated_ms_ = 0;
  uint64_t data_ = 0;
  uint64_t progressed_ms_ = 0;  // When the keys last shrank, or were within the budget.
  uint64_t stuck_until_ms_ = 0;
};

}  // namespace server
