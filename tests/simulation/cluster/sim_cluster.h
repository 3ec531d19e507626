// Simulates a whole cluster in one thread and in virtual time from one seed: nodes, network,
// clients, faults and checks.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/cache_clients.h"
#include "tests/simulation/cluster/chain_clients.h"
#include "tests/simulation/cluster/clients.h"
#include "tests/simulation/cluster/invariants.h"
#include "tests/simulation/cluster/liveness.h"
#include "tests/simulation/cluster/lock_watch.h"
#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/cluster/network.h"
#include "tests/simulation/cluster/queue_clients.h"
#include "tests/simulation/cluster/reshaper.h"
#include "tests/simulation/cluster/sim_node.h"
#include "tests/simulation/cluster/slot_watch.h"
#include "tests/simulation/cluster/transaction_clients.h"

namespace sim {

struct RunResult {
  uint64_t seed = 0;
  std::string violation;  // Empty if all checks passed.
  std::string journal;    // Each node's last events before a violation.
  std::string plan;
  Time duration = 0;
  uint64_t events = 0;
  uint64_t hash = 0;  // Covers all events.
  FaultCounts faults{};
  DiskFaultCounts disk_faults;
  Clients::Counts clients;
  TransactionCounts transactions;
  OrphanedLocks orphaned_locks;
  MoveCounts moves;
  uint64_t objects_checked = 0;
  uint64_t undecided = 0;  // Objects whose check ran into its limits.
  uint64_t elections = 0;
  Time leaderless = 0;  // The longest time that a majority had no leader, though it could have.
  uint64_t committed = 0;
  uint64_t states_compared = 0;
};

class SimCluster final : private SimNode::World {
 public:
  explicit SimCluster(const Plan& plan);
  ~SimCluster() override;

  void set_verbose(bool verbose) { journal_.set_verbose(verbose); }
  // Runs clients and faults for the planned time, then checks recovery and convergence.
  RunResult Run();
  // Describes the state of an aborted run.
  std::string Describe() const;

 private:
  // SimNode::World
  EventQueue& queue() override { return queue_; }
  Journal& journal() override { return journal_; }
  const Plan& plan() const override { return plan_; }
  void Send(Seat from, Seat to, std::string packet) override;
  void SendCall(SimNode& from, Seat to, CallFrame frame) override;
  bool OnStep(SimNode& node, uint32_t partition, server::Deferred& step) override {
    return nemesis_.OnStep(node, partition, step);
  }
  void OnFlushed(SimNode& node, SimReplica& replica) override;
  void OnSlotsMoved(SimNode& node, const server::PartitionHost& host,
                    discovery::SlotEpoch epoch) override;
  void OnProcessEnded(SimNode& node, bool machine_too) override;
  void Violation(Seat seat, const std::string& what) override;

  Clients::Environment ClientEnvironment();
  void RunUntil(Time until);
  bool RunUntilTrue(const bool& done, Time limit);
  void Audit();
  void WatchLeaders();
  void WatchLocks();
  void Recover();
  // Runs until `problem` returns an empty string, and reports it otherwise.
  void Await(Time limit, const std::string& title, const std::function<std::string()>& problem);
  void SettleMoves();
  void SettleTransactions();
  void CheckTransactionHistories();
  void Converge();
  // Describes why the cluster has not converged, or returns an empty string. `under_load` allows
  // for the commands that are under way.
  std::string WhatDiffers(bool under_load) const;
  std::string WhatDiffersIn(uint32_t partition, const server::Registry& registry,
                            bool under_load) const;
  const server::Registry* NewestRegistry() const;
  const SimNode* LeaderOf(uint32_t partition) const;
  std::string StateOf(uint32_t partition) const;  // Describes the partition's replicas.
  void CheckHistories(RunResult& result);

  const Plan plan_;
  Random random_;
  EventQueue queue_;
  Journal journal_;
  Network network_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  Clients clients_;
  TransactionClients transactions_;
  ChainClients chains_;
  QueueClients queues_;
  CacheClients cache_;
  Reshaper reshaper_{ClientEnvironment(), plan_.seed + 1};
  Nemesis nemesis_;
  Invariants invariants_;
  Liveness liveness_;
  LockWatch locks_{network_, nodes_};
  SlotWatch slots_{nodes_};
  std::string violation_;
  uint64_t anomalies_ = 0;
  uint32_t factor_ = plan_.replicas;  // The replication factor at the last audit.
  uint64_t factor_changes_ = 0;
  bool ending_ = false;
};

}  // namespace sim
