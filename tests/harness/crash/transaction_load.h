// Clients that run transactions and pipelines across partitions through any node, and the checks of
// their histories.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "tests/harness/crash/checker.h"
#include "tests/simulation/linearizability/chain_workload.h"
#include "tests/simulation/linearizability/transaction_workload.h"

namespace crash {

class NodeConnection;

class TransactionLoad {
 public:
  struct Options {
    std::vector<std::string> nodes;  // "host:port"
    uint32_t partitions = 16;
    uint32_t clients = 0;       // For transactions. If there are any, four more use chains.
    bool checks_order = false;  // Those send pipelines instead of single operations.
    uint32_t pace_ms = 0;       // The mean delay between a reply and the next transaction.
    uint64_t seed = 1;
    std::string prefix;  // Of all keys.
  };
  struct Counts {
    uint64_t done = 0;
    uint64_t across = 0;  // Done, and with keys in several partitions.
    uint64_t not_executed = 0;
    uint64_t unknown = 0;
    uint64_t on_chains = 0;  // The operations on chains that were done.
  };

  explicit TransactionLoad(Options options);

  void Start();
  void Stop();  // Call it before destruction.
  // Reads all keys and checks the history. `unreadable` counts reads that fail within the limit.
  Verdict Verify(std::chrono::milliseconds limit, uint64_t& unreadable);
  const Counts& counts() const { return counts_; }  // After Stop.

 private:
  void Work(uint32_t client);
  void WorkOnChains(uint32_t client);
  // Returns true if the last step has succeeded. A client that `leaves` closes after sending.
  bool Run(linearizability::ChainWorkload::Pipeline& pipeline, NodeConnection& connection,
           bool leaves);
  void Record(linearizability::Exchange& exchange);

  const Options options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // Guards the members below.
  linearizability::TransactionWorkload workload_;
  linearizability::TransactionHistory history_;
  linearizability::ChainWorkload chains_;
  Counts counts_;
};

}  // namespace crash
