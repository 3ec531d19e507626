// The clients that run transactions across partitions. Each sends one at a time to any node.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "tests/simulation/cluster/cache_counts.h"
#include "tests/simulation/cluster/connector.h"
#include "tests/simulation/linearizability/transaction_workload.h"

namespace sim {

struct TransactionCounts {
  uint64_t asked = 0;
  uint64_t done = 0;
  uint64_t across = 0;  // Done, and with keys in several partitions.
  uint64_t not_executed = 0;
  uint64_t unknown = 0;
  uint64_t anomalies = 0;
  uint64_t on_chains = 0;  // The operations of ChainClients that were done.
  uint64_t popped = 0;     // The elements that QueueClients have taken.
  CacheCounts cache;

  TransactionCounts& operator+=(const TransactionCounts& other);
};

class TransactionClients {
 public:
  TransactionClients(Clients::Environment environment, uint64_t seed);

  void Start();
  void Stop() { stopped_ = true; }
  // Reads all keys, retrying each read until it succeeds.
  void ReadAll(std::function<void()> done);

  const linearizability::TransactionHistory& history() const { return history_; }
  const TransactionCounts& counts() const { return counts_; }

 private:
  struct Call {
    linearizability::Exchange exchange;
    std::shared_ptr<ClientLink> link;
    std::function<void(linearizability::Outcome)> then;
    bool finished = false;
  };
  using CallPtr = std::shared_ptr<Call>;

  void Next(std::shared_ptr<ClientLink> link);
  void ReadUntilDone(const linearizability::Exchange& read, const std::function<void()>& done);
  void Begin(Call call, Time timeout);
  void Send(const CallPtr& call);
  void Finish(Call& call);
  bool Spans(const linearizability::Exchange& exchange) const;

  const Clients::Environment environment_;
  Connector connector_;
  Random& random_ = connector_.random();
  linearizability::TransactionWorkload workload_;
  linearizability::TransactionHistory history_;
  TransactionCounts counts_;
  bool stopped_ = false;
};

}  // namespace sim
