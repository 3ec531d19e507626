// Decides whether a history is linearizable: whether every answer is explained by one order of the
// operations that respects real time, where each takes effect at one instant between its call and
// its return. Herlihy, Wing 1990; the search is Wing, Gong 1993 with Lowe's just-in-time
// linearization and memory of configurations (Lowe 2017), objects apart from each other.
//
// An operation with Outcome::kUnknown takes effect at any time from its call on, or never.
// kNotExecuted takes none: a later answer that shows its value has no explanation.
//
// Events with equal timestamps count as overlapping, so a coarse clock hides violations. A
// single-threaded recorder should use an event counter as its clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/history.h"

namespace linearizability {

// The search budget per object. The problem is NP-complete. An object that exceeds the budget is
// undecided, which is never a pass. Histories of the shapes in fast_checks.h need no search.
struct Limits {
  uint64_t steps_max = 50'000'000;                // Commands tried on the model.
  uint64_t memory_bytes_max = uint64_t{1} << 30;  // Approximate, for memoized configurations.
};

enum class Answer {
  kLinearizable,
  kUndecided,  // A limit was reached, or the model does not know a command.
  kViolation,
};

// An object whose history is not linearizable, or not known to be.
struct Problem {
  std::string object;
  Answer answer = Answer::kUndecided;
  size_t operation = 0;  // For a violation: the history index of the unexplained operation.
  std::string report;    // Describes the problem and the surrounding operations, in several lines.
};

struct Verdict {
  Answer answer = Answer::kLinearizable;  // The worst of all objects.
  size_t operations = 0;                  // In the whole history.
  size_t not_executed = 0;
  size_t unknown = 0;
  size_t objects = 0;
  uint64_t steps = 0;  // Commands tried on the model in all.
  std::vector<Problem> problems;

  bool ok() const { return answer == Answer::kLinearizable; }
  std::string Report() const;  // One line of figures, then every problem.
};

// Pure and deterministic. A reply that is malformed, a command that the model does not know or a
// return before the call make their object undecided.
Verdict Check(const History& history, const Limits& limits = {});

}  // namespace linearizability
