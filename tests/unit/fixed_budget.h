// A budget that grants a fixed number of bytes at a time, and measures nothing.
#pragma once

#include <algorithm>

#include "base/memory_budget.h"

struct FixedBudget : base::MemoryBudget {
  explicit FixedBudget(size_t bytes) : bytes_max(bytes) {}

  base::Grant Take(const Request& request) override {
    if (request.bytes > bytes_max - std::min(bytes_max, request.held_bytes))
      return base::Grant::kNever;
    if (held_bytes + request.bytes > bytes_max) return base::Grant::kLater;
    held_bytes += request.bytes;
    peak_bytes = std::max(peak_bytes, held_bytes);
    return base::Grant::kYes;
  }
  void Settle(size_t /*bytes*/) override {}
  void Return(base::MemoryUse /*use*/, size_t bytes) override { held_bytes -= bytes; }
  size_t SpareForReplicas() override { return bytes_max - std::min(bytes_max, held_bytes); }

  size_t bytes_max;
  size_t held_bytes = 0;
  size_t peak_bytes = 0;
};
