// Serves the waiting runs of a shard's clients as one transaction, in which they run one after
// another. That is group commit: each partition prepares once for all of them, and a hot key is
// locked once (docs/internals/transactions.md).
//
// The commands of a run need no values from other partitions, so each partition can run its share
// by itself. The transaction is atomic, which keeps each client's commands in order across
// partitions.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "server/transaction/coordinator/spanning_transaction.h"
#include "server/transaction/pipelines/command_run.h"

namespace server {

class Combiner {
 public:
  explicit Combiner(TransactionContext& context) : context_(context) {}

  void Add(RunPtr run);  // Its round must have begun.

 private:
  struct Started {
    uint64_t at_ms;
    size_t runs;
  };

  void Schedule();
  void StartWaiting();
  bool ShouldCollect();
  void Start(std::vector<RunPtr> runs, bool holds_back);
  void OnAnswered(uint64_t number);

  TransactionContext& context_;
  std::vector<RunPtr> waiting_;
  std::map<uint64_t, Started> unfinished_;  // The transactions that later writes wait for, by age.
  std::set<uint32_t> down_;                 // See CombinedPlan::Context.
  uint64_t last_started_ = 0;
  size_t expected_runs_ = 0;  // Writes wait for this many, until the next time.
  uint64_t linger_until_ms_ = 0;
  bool scheduled_ = false;
  bool has_timer_ = false;
};

}  // namespace server
