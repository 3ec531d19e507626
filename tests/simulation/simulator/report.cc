#include "tests/simulation/simulator/report.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

namespace simulator {
namespace {

void PrintTransactions(const sim::TransactionCounts& counts, const sim::OrphanedLocks& locks) {
  if (counts.asked == 0) return;
  std::printf("transactions         %" PRIu64 ": done %" PRIu64 " (%" PRIu64
              " across partitions), not executed %" PRIu64 ", unknown %" PRIu64 "\n",
              counts.asked, counts.done, counts.across, counts.not_executed, counts.unknown);
  std::printf("beside them          %" PRIu64 " operations on chains, %" PRIu64
              " elements popped\n",
              counts.on_chains, counts.popped);
  std::printf("leases and tags      %" PRIu64 " fresh reads checked, %" PRIu64
              " invalidations, %" PRIu64 " stores refused\n",
              counts.cache.fresh_reads, counts.cache.invalidations, counts.cache.refused_stores);
  std::printf("anomalies            %" PRIu64 "\n", counts.anomalies);
  std::printf("locks without owner  %" PRIu64 ", for %" PRId64 " ms at most; %" PRId64
              " ms while their partitions had connected leaders\n",
              locks.count, locks.longest / 1000, locks.longest_with_leaders / 1000);
}

void PrintMoves(const sim::MoveCounts& counts) {
  if (counts.runs == 0) return;
  std::printf("moves of slots       %" PRIu64 " in %" PRIu64 " seeds (%" PRIu64 " splits, %" PRIu64
              " merges), %" PRIu64 " attempts, %" PRIu64 " keys compared\n",
              counts.decided, counts.runs, counts.splits, counts.merges, counts.attempts,
              counts.keys);
  std::printf("replication factor   %" PRIu64 " changes\n", counts.factor_changes);
}

}  // namespace

void Totals::Add(const sim::RunResult& result) {
  ++runs;
  events += result.events;
  simulated_us += result.duration;
  for (size_t i = 0; i < faults.size(); ++i) faults[i] += result.faults[i];
  disk_faults += result.disk_faults;
  sessions += result.clients.sessions;
  asked += result.clients.asked;
  done += result.clients.done;
  not_executed += result.clients.not_executed;
  unknown += result.clients.unknown;
  transactions += result.transactions;
  orphaned_locks += result.orphaned_locks;
  moves += result.moves;
  objects_checked += result.objects_checked;
  undecided += result.undecided;
  elections += result.elections;
  leaderless_us = std::max(leaderless_us, result.leaderless);
  committed += result.committed;
  states_compared += result.states_compared;
}

Totals& Totals::operator+=(const Totals& other) {
  runs += other.runs;
  events += other.events;
  simulated_us += other.simulated_us;
  for (size_t i = 0; i < faults.size(); ++i) faults[i] += other.faults[i];
  disk_faults += other.disk_faults;
  sessions += other.sessions;
  asked += other.asked;
  done += other.done;
  not_executed += other.not_executed;
  unknown += other.unknown;
  transactions += other.transactions;
  orphaned_locks += other.orphaned_locks;
  moves += other.moves;
  objects_checked += other.objects_checked;
  undecided += other.undecided;
  elections += other.elections;
  leaderless_us = std::max(leaderless_us, other.leaderless_us);
  committed += other.committed;
  states_compared += other.states_compared;
  return *this;
}

void Print(const sim::RunResult& result) {
  std::printf("%s\n", result.plan.c_str());
  if (!result.violation.empty()) {
    std::printf("%s\nVIOLATION, seed %" PRIu64 ", %s\n", result.journal.c_str(), result.seed,
                result.violation.c_str());
  }
  std::printf("seed %" PRIu64 " hash %016" PRIx64 " events %" PRIu64 "\n", result.seed, result.hash,
              result.events);
}

void Print(const Totals& totals, double wall_seconds, double cpu_seconds) {
  const double hours = static_cast<double>(totals.simulated_us) / 3.6e9;
  std::printf("simulated            %.2f hours in %.1f s: %.2f hours a minute, %" PRIu64
              " events\n",
              hours, wall_seconds, hours / (wall_seconds / 60), totals.events);
  std::printf("a core               %.1f s of its time: %.0f times as fast as real time\n",
              cpu_seconds, hours * 3600 / cpu_seconds);
  std::printf("seeds                %" PRIu64 "\n", totals.runs);
  std::printf("client sessions      %" PRIu64 "\n", totals.sessions);
  std::printf("operations           %" PRIu64 ": done %" PRIu64 ", not executed %" PRIu64
              ", unknown %" PRIu64 "\n",
              totals.asked, totals.done, totals.not_executed, totals.unknown);
  std::printf("histories checked    %" PRIu64 ", undecided %" PRIu64 "\n", totals.objects_checked,
              totals.undecided);
  PrintTransactions(totals.transactions, totals.orphaned_locks);
  PrintMoves(totals.moves);
  std::printf("raft                 %" PRIu64 " elections, %" PRIu64 " entries committed, %" PRIu64
              " states compared\n",
              totals.elections, totals.committed, totals.states_compared);
  if (totals.leaderless_us > 0) {
    std::printf("without a leader     %" PRId64 " ms at most, where a majority could elect one\n",
                totals.leaderless_us / 1000);
  }
  std::printf("faults              ");
  int column = 0;
  const auto print = [&](std::string_view name, uint64_t count) {
    if (count == 0) return;
    if (column % 4 == 0 && column > 0) std::printf("\n                    ");
    ++column;
    std::printf(" %.*s %" PRIu64 ",", static_cast<int>(name.size()), name.data(), count);
  };
  for (size_t i = 0; i < totals.faults.size(); ++i) print(sim::kFaultNames[i], totals.faults[i]);
  for (const auto& [name, count] : totals.disk_faults.ByName()) print(name, count);
  std::printf("\n");
}

}  // namespace simulator
