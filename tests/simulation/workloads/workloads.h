// The workloads among which a seed chooses. A feature joins the simulator with one more.
#pragma once

#include <algorithm>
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
  // If it names any, no other workload joins its runs. Such workloads come first in kWorkloads.
  std::string_view companions = {};
};

extern const Workload kSaves;
extern const Workload kShutdowns;
extern const Workload kConversions;
extern const Workload kReindexing;
extern const Workload kMemory;
extern const Workload kHeavySlot;
extern const Workload kBusyQueue;
extern const Workload kGreed;
extern const Workload kFullNodes;
extern const Workload kUnnoticed;
extern const Workload kJobs;
extern const Workload kLimiter;
extern const Workload kDefragmentation;
extern const Workload kMoves;
extern const Workload kMisses;
extern const Workload kRegisters;
extern const Workload kTransactions;
extern const Workload kChains;
extern const Workload kQueues;
extern const Workload kTags;
extern const Workload kSessions;
extern const Workload kMirror;
extern const Workload kSearch;
extern const Workload kTracking;
extern const Workload kChannels;
extern const Workload kDefinitions;
extern const Workload kBackups;
extern const Workload kChanges;
extern const Workload kReplica;
extern const Workload kObservers;
extern const Workload kHealth;
extern const Workload kThreadCounts;
extern const Workload kTiering;
extern const Workload kCompression;

// Each prepares the plan that those before it have left.
inline constexpr std::array kWorkloads = {
    &kSaves,        &kShutdowns,       &kConversions, &kReindexing, &kMemory,    &kHeavySlot,
    &kBusyQueue,    &kGreed,           &kFullNodes,   &kMoves,      &kRegisters, &kTransactions,
    &kChains,       &kQueues,          &kTags,        &kSessions,   &kUnnoticed, &kJobs,
    &kLimiter,      &kDefragmentation, &kMirror,      &kSearch,     &kTracking,  &kChannels,
    &kDefinitions,  &kBackups,         &kReplica,     &kObservers,  &kHealth,    &kMisses,
    &kThreadCounts, &kTiering,         &kCompression, &kChanges,
};

// 0 if the text of INFO lacks the field.
inline uint64_t InfoFigure(const std::string& info, const std::string& name) {
  const size_t at = info.find("\n" + name + ":");
  return at == std::string::npos ? 0 : std::stoull(info.substr(at + name.size() + 2));
}

inline bool NeedsNothing(Plan& /*plan*/, Random& /*random*/) { return true; }
inline bool NeedsDataAndForwarding(Plan& plan, Random& /*random*/) {
  return plan.keeps_data && plan.forwards();
}

// Raises the limits under which hundreds of kilobytes would take minutes.
inline void AllowForBulk(Plan& plan) {
  Limits& limits = plan.limits;
  for (uint64_t* limit : {&limits.checkpoint_log_bytes, &limits.snapshot_chunk_bytes,
                          &limits.catch_up_bytes, &limits.small_value_bytes})
    *limit = std::max<uint64_t>(*limit, 64 << 10);
}

// A few megabytes reach the process's limit. The server's fixed buffers do not shrink with that
// limit, so the container is as far above it as one of 200 MB is by default.
inline constexpr uint64_t kTinyContainerPercent = 55;
inline void UseTinyContainer(Plan& plan) {
  plan.hardware.container_bytes = 44 << 20;
  plan.hardware.program_bytes = 14 << 20;
  plan.settings["maxmemory-process"] = std::to_string(kTinyContainerPercent) + "%";
}

}  // namespace sim
