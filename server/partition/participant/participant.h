// A leader's side of transactions across partitions (docs/internals/transactions.md). Every step
// may be lost, delayed or repeated.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/partition/execution/ledger.h"
#include "server/partition/execution/partition.h"
#include "server/partition/participant/lock_table.h"
#include "server/partition/participant/staging_area.h"

namespace server {

struct LockCounts {
  uint64_t holders = 0;
  uint64_t prepared = 0;
  uint64_t oldest_ms = 0;
};

// When a partition has lacked the memory for work, since it last had it.
struct RefusedWork {
  uint64_t first_ms = 0;
  uint64_t last_ms = 0;
};

class Participant {
 public:
  explicit Participant(Partition& partition)
      : partition_(partition),
        ledger_(partition.state(), partition.entry()),
        locks_(partition.locked()) {}

  // Runs an admitted step that came in `call`. If it locks, no other holder may conflict with it.
  Gate Run(StepRequest request, const PartitionCall& call, std::string& out);

  // Call it when the role changes. A new leader takes its locks from the ledger.
  void OnRoleChanged();
  // Revokes the locks whose time to live has ended, and returns the transactions that need
  // recovery.
  std::vector<Overdue> Tick();
  bool idle() const { return locks_.holders().empty() && outcomes_.empty(); }

  LockTable& locks() { return locks_; }
  const LockTable& locks() const { return locks_; }
  // Whether a prepared transaction has held its locks for that long.
  bool HasPreparedFor(uint64_t duration_ms) const;
  void AddCountsTo(LockCounts& counts) const;

 private:
  StepReply Lock(const StepRequest& request, const PartitionCall& call);
  std::string_view MakeRoom(size_t writes, WriteKind kind);
  LockHolder* Grant(const StepRequest& request, const PartitionCall& call);
  StepReply Read(const StepRequest& request, Gate& gate);
  StepReply Prepare(StepRequest request);
  StepReply LockAndPrepare(StepRequest request, const PartitionCall& call);
  StepReply Commit(const StepRequest& request);
  StepReply Finish(const StepRequest& request);
  StepReply Resolve(const TransactionId& id);
  StepReply Withdraw(const TransactionId& id);
  StepReply Verify(const TransactionId& id);
  void Abort(const TransactionId& id);
  void Forget(const TransactionId& id);
  void EndWatches(const std::vector<WatchToken>& watches);
  StepReply RunAndRelease(LockHolder& holder, const Work& work, base::Reservation loads = {});
  void KeepOutcome(const TransactionId& id, std::vector<uint32_t> prepared, const StepReply& reply);
  void KeepOutcome(const TransactionId& id, const LedgerRecord& record);
  StepReply RepeatOutcome(const TransactionId& id);

  Partition& partition_;
  Ledger ledger_;
  LockTable locks_;
  StagingArea staging_{partition_};
  raft::Term term_ = 0;  // 0 unless this replica serves.
  // The ledger's records that are not prepared, with the monotonic time at which each is overdue.
  std::map<TransactionId, uint64_t> outcomes_;
  RefusedWork refused_;
};

}  // namespace server
