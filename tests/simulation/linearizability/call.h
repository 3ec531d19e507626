// The operations on one object that may have had an effect, and their descriptions for reports.
// Internal to the checker.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/history.h"
#include "tests/simulation/linearizability/model.h"

namespace linearizability {

constexpr int64_t kNever = INT64_MAX;

struct Call {
  size_t index = 0;  // In the history, for reports.
  uint64_t client = 0;
  int64_t invoked = 0;
  int64_t returned = kNever;  // kNever if the outcome is unknown.
  Command command;
  std::string reply;

  bool is_known() const { return returned != kNever; }
};

using Calls = std::vector<Call>;

// The result of checking one object.
struct Finding {
  bool linearizable = true;
  size_t culprit = 0;  // The index in Calls of the unexplained call.
  std::string reason;  // Human-readable lines.
};

inline Finding Violation(size_t culprit, std::string reason) {
  return {.linearizable = false, .culprit = culprit, .reason = std::move(reason)};
}

// "#57 client 3 [1200, 1530] GET -> 5"; long words are cut.
std::string ToString(const Call& call);

// Describes the calls that returned just before the culprit, overlap it, or have unknown outcomes.
std::string Surroundings(const Calls& calls, size_t culprit);

}  // namespace linearizability
