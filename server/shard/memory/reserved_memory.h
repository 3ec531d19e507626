// The process's base::MemoryBudget (docs/internals/process-memory.md). It grants what fits beside
// the measured memory and the reserved bytes that are not written yet. Any thread may use it.
//
// Here a cache is a server that can make room, by evicting keys or by dropping values that are on
// disk (Conditions::evicts). A store cannot, so it keeps more memory free, and lends some memory
// above the limit to work that will soon free it again.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>

#include "base/memory_budget.h"

namespace server {

class ReservedMemory : public base::MemoryBudget {
 public:
  // Returns how much more memory the process can take and stay below `limit`. With `purges`, it
  // first returns free pages to the system.
  using Measure = std::function<uint64_t(uint64_t limit, bool purges)>;

  struct Conditions {
    uint64_t now_ms = 0;
    uint64_t limit = UINT64_MAX / 4;
    int64_t available_bytes = 0;  // Of the container or the machine.
    bool evicts = false;
    uint64_t transient_bytes = 0;  // Unreserved memory that will probably be freed soon.
    uint64_t freeable_bytes = UINT64_MAX / 4;  // The most that dropping and evicting can free.
    uint64_t value_room_bytes = 0;   // With tiering, what can be free without any eviction.
    uint64_t excess_data_bytes = 0;  // Beyond the lasting budget for keys.
  };
  struct Totals {
    uint64_t held = 0;
    uint64_t temporary = 0;  // The part of `held` for work and writes.
    uint64_t writes = 0;     // The part of that for writes.
    uint64_t retries = 0;    // And the part for MemoryUse::kRetry, such as the heaps of scripts.
    uint64_t unwritten = 0;
    uint64_t awaited = 0;  // What eviction should free for the largest waiting request.
    uint64_t refusals = 0;
  };

  ReservedMemory(Measure measure, bool counts_addresses)
      : measure_(std::move(measure)), counts_addresses_(counts_addresses) {}

  void Update(const Conditions& conditions);  // Call it in every tick.
  Totals totals() const;

  base::Grant Take(const Request& request) override;
  void Settle(size_t bytes) override;
  void Return(base::MemoryUse use, size_t bytes) override;
  size_t SpareForReplicas() override;
  size_t limit_bytes() const override;
  bool counts_addresses() const override { return counts_addresses_; }
  size_t PlanRetry(size_t needed_bytes, size_t kept_bytes) override;

 private:
  uint64_t LimitFor(base::MemoryUse use) const;
  size_t RoomForRetry(size_t needed_bytes, size_t kept_bytes) const;
  uint64_t OverdraftFor(const Request& request) const;
  bool Fits(const Request& request);
  bool FitsAboveLimit(const Request& request) const;
  uint64_t MarginFor(const Request& request) const;
  uint64_t ShareOf(base::MemoryUse use) const;
  uint64_t AwaitedFor(const Request& request) const;
  bool IsWithinShare(const Request& request) const;
  bool MayFitLater(const Request& request) const;

  const Measure measure_;
  const bool counts_addresses_;
  mutable std::mutex mutex_;
  Conditions conditions_;
  Totals totals_;
  uint64_t loaded_bytes_ = 0;   // Values that can be dropped, but are newer than `conditions_`.
  uint64_t spare_bytes_ = 0;    // At the last measurement.
  uint64_t settled_bytes_ = 0;  // Since then.
  bool is_exact_ = false;       // That measurement has purged, and nothing was freed since.
  // The largest waiting requests of this period and of the last.
  std::array<uint64_t, 2> awaited_bytes_ = {};
};

}  // namespace server
