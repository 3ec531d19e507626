// Serves runs without locks. It keeps an open batch of reads and one of writes for each partition,
// and sends them at the end of the event loop iteration.
//
// Reads in several partitions count as one read if the ages of their keys show that all values were
// current at one instant (docs/internals/transactions.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/partition/command_batch.h"
#include "server/transaction/command_run.h"
#include "server/transaction/spanning_transaction.h"

namespace server {

class Batcher {
 public:
  explicit Batcher(TransactionContext& context) : context_(context) {}

  // The run's round must have begun. If it writes, it must not need one instant.
  void Add(const RunPtr& run);

 private:
  struct Outgoing {
    struct Entry {
      CommandRun* run;
      CommandRun::Piece* piece;
    };

    uint32_t partition = 0;
    bool writes = false;
    std::string commands = {};
    std::vector<Entry> entries = {};  // By command.
    std::vector<RunPtr> runs = {};
  };

  void Append(const RunPtr& run, BatchCaller::Wants wants);
  Outgoing& OpenBatch(uint32_t partition, const RunPtr& run);
  void Send();
  void OnResults(const Outgoing& batch, const Outcome& outcome);
  void OnAllAnswered(const RunPtr& run);

  TransactionContext& context_;
  std::vector<Outgoing> unsent_;
  std::vector<uint32_t> open_;  // By 2 * partition + writes: 1 + its index in unsent_, or 0.
};

}  // namespace server
