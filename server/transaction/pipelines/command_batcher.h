// Serves runs without locks. It keeps one open batch for each destination, and sends it at the end
// of the event loop iteration. What a batch declines, it sends as calls, which can wait.
//
// Reads in several partitions count as one read if the ages of their keys show that all values were
// current at one instant:
//
// 1. Each leader reports the age of the keys: for how long, at least, they have been unchanged. If
//    every age exceeds the round trip, all values were current when the round began. Only durations
//    are compared, so the clocks of the nodes need not agree.
// 2. Otherwise a second round asks whether the keys have changed since the first.
// 3. If they have, or if a key has a write lock, the reads take locks. So no read starves.
//
// Such a read never sees half a transaction, because a transaction holds each write lock from
// before its decision until its work has run.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/command_batch.h"
#include "server/transaction/coordinator/spanning_transaction.h"
#include "server/transaction/pipelines/command_run.h"

namespace server {

class CommandBatcher {
 public:
  explicit CommandBatcher(TransactionContext& context)
      : context_(context), last_serial_(context.last_id.coordinator) {}

  // The run's round must have begun. Only a run that reads may need one instant, and only in Add.
  void Add(const RunPtr& run);
  void AddAsCalls(const RunPtr& run);

  // The bytes are untrusted. The clock must have been read after they arrived.
  void OnResults(std::string_view bytes);
  // The results from this node may be lost. Reads are repeated; the outcome of writes is unknown.
  void Abandon(raft::NodeId node);
  bool Awaits(raft::NodeId node) const;
  void Tick();
  bool idle() const { return free_.size() == batches_.size(); }

 private:
  struct CommandBatch {
    struct Entry {
      CommandRun::Portion* portion;  // Null once it is answered.
      uint32_t run;                  // Index in `runs`.
      bool repeats = false;          // It is repeated on this node's replica.
    };

    ShardAddress to;
    ReplicaUse replica_use = ReplicaUse::kNever;
    uint32_t slot = 0;  // Its index in batches_.
    uint64_t serial = 0;
    bool in_flight = false;
    uint64_t sent_ms = 0;  // By the slow clock.
    size_t unanswered = 0;
    std::string commands;
    std::vector<Entry> entries;  // By BatchCommand::index.
    std::vector<RunPtr> runs;
  };
  // Remembers the open batch of a partition, while `generation` is current.
  struct Route {
    uint64_t generation = 0;
    CommandBatch* batch = nullptr;
  };

  void Append(const RunPtr& run, BatchWants wants);
  static void Put(CommandBatch& batch, CommandRun& run, CommandRun::Portion& portion);
  void RepeatOnReplica(const RunPtr& run, CommandRun::Portion& portion, const BatchResult& result);
  CommandBatch& OpenBatchFor(uint32_t partition, bool local);
  void CloseBatches();
  void Send();
  void Take(CommandBatch& batch, const BatchResult& result);
  void Fail(CommandBatch& batch, BatchResult::Status status,
            base::FunctionRef<bool(const CommandRun&, const CommandRun::Portion&)> fails);
  void OnAllAnswered(const RunPtr& run);
  size_t ShortenToCalls(CommandRun& run) const;
  void OnCallAnswered(const RunPtr& run, CommandRun::Portion& portion, Outcome outcome);
  void OnCallsAnswered(const RunPtr& run);

  TransactionContext& context_;
  std::deque<CommandBatch> batches_;  // They are reused.
  std::vector<CommandBatch*> free_;
  size_t ticks_ = 0;
  std::vector<CommandBatch*> unsent_;
  size_t first_open_ = 0;      // The earlier ones of unsent_ take no more commands.
  std::vector<Route> routes_;  // By 2 * partition + local.
  size_t call_bytes_ = 0;      // Of the runs that are under way as calls.
  uint64_t generation_ = 1;
  uint64_t last_serial_;  // It starts at random, so that no result of an earlier process fits.
};

}  // namespace server
