// The plan of a transaction that serves one round of several runs. It keeps one client's trouble
// from the others: a partition that refuses or fails affects only the commands that use it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/transaction/command_run.h"
#include "server/transaction/plan.h"

namespace server {

class CombinedPlan final : public Plan {
 public:
  using Restart = std::function<void(std::vector<RunPtr> runs)>;

  // The runs agree in writes(), RESP version and `touches`. With `measures`, the participants can
  // estimate the size of replies. `restart` starts another transaction for some of the runs.
  CombinedPlan(std::vector<RunPtr> runs, bool measures, Restart restart)
      : runs_(std::move(runs)), measures_(measures), restart_(std::move(restart)) {}

  // Stands for the runs in SpanningCall.
  std::shared_ptr<const PartitionCall> Describe() const;
  // Ends the round of each run. `outcome` is the transaction's.
  void End(const Outcome& outcome);

  // Plan
  ByPartition<LockRequest> Begin() override;
  bool only_writes() const override;
  Next OnLocked(ByPartition<StepReply> granted) override;
  void OnFailed(std::optional<uint32_t> partition) override;
  bool may_regroup() const override { return runs_.size() > 1; }
  bool Regroup(std::span<const uint32_t> silent) override;
  bool needs_replies() const override { return needs_replies_; }
  std::string Reply(ByPartition<std::vector<std::string>> replies) override;

 private:
  template <typename Visit>
  void ForEachOpenPiece(const Visit& visit) const;
  void EndUnexecuted(CommandRun& run, const Outcome& error) const;

  std::vector<RunPtr> runs_;
  const bool measures_;
  const Restart restart_;
  bool needs_replies_ = false;
  bool committed_ = false;
  bool failed_ = false;  // It has certainly not run.
  bool replies_too_large_ = false;
  std::optional<uint32_t> failed_partition_;
};

}  // namespace server
