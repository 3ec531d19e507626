// The workloads among which a seed chooses. A feature joins the simulator with one more.
#pragma once

#include <array>
#include <string_view>

#include "tests/simulation/workloads/stage.h"

namespace sim {

struct Workload {
  std::string_view name;
  uint64_t percent;  // Of the runs that it fits.
  // Returns whether the workload fits the plan. If so, it may add the settings that it needs.
  bool (*prepare)(Plan& plan, Random& random);
  // Runs on a thread of its own. It works until Stage::calm, checks its results, and returns.
  void (*run)(Stage& stage);
};

extern const Workload kMoves;
extern const Workload kRegisters;
extern const Workload kTransactions;
extern const Workload kChains;
extern const Workload kQueues;
extern const Workload kTags;
extern const Workload kSessions;

// Each prepares the plan that those before it have left.
inline constexpr std::array kWorkloads = {
    &kMoves, &kRegisters, &kTransactions, &kChains, &kQueues, &kTags, &kSessions,
};

inline bool NeedsNothing(Plan& /*plan*/, Random& /*random*/) { return true; }
inline bool NeedsDataAndForwarding(Plan& plan, Random& /*random*/) {
  return plan.keeps_data && plan.forwards();
}

}  // namespace sim
