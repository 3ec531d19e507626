// The clients that run transactions across partitions. Each sends one at a time to any node.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "tests/simulation/linearizability/transaction_workload.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

class TransactionClients {
 public:
  explicit TransactionClients(Stage& stage);

  void Start();
  // Reads all keys, retrying each read until it succeeds.
  void ReadAll(std::function<void()> done);

  const linearizability::TransactionHistory& history() const { return history_; }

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

  Stage& stage_;
  Random& random_ = stage_.random;
  linearizability::TransactionWorkload workload_;
  linearizability::TransactionHistory history_;
};

}  // namespace sim
