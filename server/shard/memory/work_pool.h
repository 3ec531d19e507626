// The process's base::MemoryBudget (docs/internals/process-memory.md). It grants what fits beside
// the measured memory and the reserved bytes that are not written yet. KeyBudget keeps the keys out
// of the pool, so that much always fits once other work has ended. Any thread may use it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "base/memory_budget.h"
#include "server/shard/memory/memory_parts.h"

namespace server {

class WorkPool : public base::MemoryBudget {
 public:
  // Returns how much more memory the process can take and stay below `limit`. With `purges`, it
  // first returns free pages to the system.
  using Measure = std::function<uint64_t(uint64_t limit, bool purges)>;

  // What the process's memory consists of. Without maxmemory-process, nothing is known about that.
  struct Contents {
    uint64_t program_bytes = 0;
    uint64_t key_part_bytes = 0;
    uint64_t data_bytes = 0;
    uint64_t droppable_bytes = 0;   // The part of the data that is on disk too, or soon will be.
    uint64_t unreserved_bytes = 0;  // Work that holds no reservation.
    bool evicts = false;
    bool is_rebuilding = false;  // Keys are missing from the data, and will return.
  };
  struct Conditions {
    uint64_t now_ms = 0;
    MemoryParts parts = {};
    uint64_t available_bytes = 0;  // Of the container or the machine.
    Contents contents = {};
  };
  // The most that any waiting work needs.
  struct Wait {
    uint64_t bytes = 0;
    uint64_t evicted_bytes = 0;  // How far the keys must fall below their part for a write.
    uint64_t dropped_bytes = 0;  // The same for values that are on disk too.
  };
  struct Totals {
    uint64_t held = 0;
    uint64_t work = 0;      // The part of `held` for clients' work.
    uint64_t requests = 0;  // The part of that for requests.
    uint64_t unwritten = 0;
    uint64_t refusals = 0;
  };

  WorkPool(Measure measure, bool counts_addresses)
      : measure_(std::move(measure)), counts_addresses_(counts_addresses) {}

  void Update(const Conditions& conditions);  // Call it in every tick.
  Totals totals() const;
  Wait awaited() const;

  base::Grant Take(const Request& request) override;
  void Settle(size_t bytes) override;
  void Return(base::MemoryUse use, size_t bytes) override;
  size_t SpareForReplicas() override;
  State state() const override;
  bool counts_addresses() const override { return counts_addresses_; }
  size_t PlanRetry(const base::MemoryLack& lack) override;

 private:
  // Waiting work has no name, so its size stands for it.
  struct Waiter {
    uint64_t bytes;
    uint64_t asked_ms;
  };

  bool Fits(const Request& request);
  bool TakesTurn(const Request& request) const;
  uint64_t MarginFor(const Request& request) const;
  uint64_t KeptForKeys(const Request& request) const;
  uint64_t KeptFrom(base::MemoryUse use) const;
  uint64_t EvictedFor(const Request& request) const;
  uint64_t DataLeft(uint64_t evicted_bytes) const;
  uint64_t Reachable(base::MemoryUse use, uint64_t evicted_bytes) const;
  uint64_t Survivable() const;
  Wait Awaited() const;
  void NoteWait(const Request& request, uint64_t evicted_bytes);

  const Measure measure_;
  const bool counts_addresses_;
  mutable std::mutex mutex_;
  uint64_t now_ms_ = 0;
  MemoryParts parts_;
  uint64_t available_bytes_ = 0;
  Contents contents_;
  uint64_t ceiling_ = parts_.limit;  // Where the pool ends.
  Totals totals_;
  uint64_t spare_bytes_ = 0;    // Below the ceiling, at the last measurement.
  uint64_t settled_bytes_ = 0;  // Since then.
  bool is_exact_ = false;       // That measurement has purged, and nothing was freed since.
  std::array<Wait, 2> waits_;   // Of this period and of the last.
  std::vector<Waiter> queue_;   // The longest wait comes first.
};

}  // namespace server
