// The figures of many runs, and how they are printed. Plain data: workers share it with the process
// that started them.
#pragma once

#include <cstdint>

#include "tests/simulation/cluster/sim_cluster.h"

namespace simulator {

struct Totals {
  uint64_t runs = 0;
  uint64_t events = 0;
  int64_t simulated_us = 0;
  sim::FaultCounts faults{};
  sim::DiskFaultCounts disk_faults;
  uint64_t sessions = 0;
  uint64_t asked = 0;
  uint64_t done = 0;
  uint64_t not_executed = 0;
  uint64_t unknown = 0;
  sim::TransactionCounts transactions;
  sim::OrphanedLocks orphaned_locks;
  sim::MoveCounts moves;
  uint64_t objects_checked = 0;
  uint64_t undecided = 0;
  uint64_t elections = 0;
  int64_t leaderless_us = 0;  // The longest.
  uint64_t committed = 0;
  uint64_t states_compared = 0;

  void Add(const sim::RunResult& result);
  Totals& operator+=(const Totals& other);
};

// One run, for a person.
void Print(const sim::RunResult& result);
void Print(const Totals& totals, double wall_seconds, double cpu_seconds);

}  // namespace simulator
