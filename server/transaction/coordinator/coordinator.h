// Serves the runs of a shard's clients, and their calls whose keys lie in several partitions. It
// also settles the transactions that other coordinators have left behind. It keeps nothing on disk
// (docs/internals/transactions.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/api/transactions_api.h"
#include "server/transaction/coordinator/call_groups.h"
#include "server/transaction/coordinator/joined_keys.h"
#include "server/transaction/coordinator/spanning_wait.h"
#include "server/transaction/pipelines/combiner.h"
#include "server/transaction/pipelines/command_batcher.h"

namespace server {

class Coordinator final : public TransactionsApi {
 public:
  // `id` must be random.
  Coordinator(uint64_t id, CoordinatorEnvironment env) : context_{std::move(env), {id, 0}} {}
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // Returns an empty run. Pass it to Reuse when it is complete.
  RunPtr NewRun();
  void Reuse(RunPtr run);

  // These five only queue work for Flush, so they may be called from anywhere.
  // Serve takes the run through one round, which answers some of its units, or usually all.
  void Serve(const RunPtr& run);
  void Run(SpanningCall call);
  void Coordinate(std::shared_ptr<const PartitionCall> call, OnOutcome answer) override {
    Run({std::move(call), std::move(answer)});
  }
  void Submit(uint32_t partition, Deferred command);  // To its leader, on any node.
  void Recover(uint32_t partition, const Overdue& transaction);

  // Ends the watch that `token` names at the partition's leader, soon and together with others.
  void EndWatch(uint32_t partition, uint64_t token) { context_.sender.EndWatch(partition, token); }

  // Call it in each event loop iteration while has_work(), when no partition is running.
  void Flush() { context_.sender.Flush(); }
  bool has_work() const { return context_.sender.has_work(); }
  // Call it every few milliseconds unless idle().
  void Tick();
  bool idle() const { return context_.sender.idle() && batcher_.idle() && waits_.empty(); }

  void set_joined(JoinedKeys* joined) { context_.env.joined = joined; }
  CommandBatcher& batcher() { return batcher_; }
  WorkspaceOptions& workspace_options() { return context_.env.workspace; }
  const TransactionCounts& counts() const { return context_.counts; }
  const std::map<uint64_t, std::shared_ptr<SpanningWait>>& waits() const { return waits_; }

 private:
  void StartWithMemory(SpanningCall call, uint64_t until_ms);
  void Start(SpanningCall call);
  void Resolve(uint32_t partition, const Overdue& transaction);
  void Decide(uint32_t partition, const Overdue& transaction);
  void Settle(uint32_t partition, const TransactionId& id, bool has_committed);
  void CleanUp(uint32_t partition, const Overdue& transaction);

  TransactionContext context_;
  CommandBatcher batcher_{context_};
  Combiner combiner_{context_};
  CallGroups groups_{context_};
  std::vector<RunPtr> spare_runs_;
  WaitAlarms alarms_;
  std::map<uint64_t, std::shared_ptr<SpanningWait>> waits_;  // By their ids in alarms_.
};

}  // namespace server
