// The plan of a transaction that serves one round of several runs. It keeps one client's trouble
// from the others: a partition that refuses or fails affects only the commands that use it.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/transaction/coordinator/plan.h"
#include "server/transaction/pipelines/command_run.h"

namespace server {

class CombinedPlan final : public Plan {
 public:
  struct Context {
    // Partitions that last had no leader. They are locked first, so that the keys of the others
    // stay free during the wait.
    std::set<uint32_t>& down;
    base::BudgetRef memory;
    std::function<void(std::vector<RunPtr> runs)> restart;  // Starts another transaction.
  };

  // The runs agree in writes(), RESP version and `touches`.
  CombinedPlan(std::vector<RunPtr> runs, Context context)
      : runs_(std::move(runs)), context_(std::move(context)) {}

  // Stands for the runs in SpanningCall.
  std::shared_ptr<const PartitionCall> Describe() const;
  // Ends the round of each run. `outcome` is the transaction's.
  void End(const Outcome& outcome);

  // Plan
  WriteKind FindWriteKind(const PartitionCall& call) const override;
  ByPartition<LockRequest> Begin() override;
  bool only_writes() const override { return only_writes_; }
  Next OnLocked(ByPartition<StepReply> granted) override;
  void OnFailed(std::span<const uint32_t> partitions) override;
  bool may_regroup() const override { return runs_.size() > 1; }
  bool Regroup(std::span<const uint32_t> silent) override;
  bool needs_replies() const override { return needs_replies_; }
  std::string Reply(ByPartition<std::vector<std::string>> replies) override;

 private:
  std::vector<WriteKind> FindWriteKinds() const;  // Each occurs once.
  template <typename Visit>
  void ForEachOpenPortion(const Visit& visit) const;
  void AddReplyProbes(ByPartition<LockRequest>& locks) const;
  void AddWaitProbes(ByPartition<LockRequest>& locks) const;
  void Refuse(uint32_t partition, std::string_view refusal);
  void LetBlockedClientsGoFirst(uint32_t partition);
  void EndUnexecuted(CommandRun& run, const Outcome& error) const;

  std::vector<RunPtr> runs_;
  const Context context_;
  ByPartition<LockRequest> later_locks_;
  ByPartition<StepReply> granted_;
  bool only_writes_ = false;
  bool needs_replies_ = false;
  bool committed_ = false;
  bool failed_ = false;  // It has certainly not run.
  bool replies_too_large_ = false;
  std::vector<uint32_t> failed_partitions_;  // Empty if none is to blame.
};

}  // namespace server
