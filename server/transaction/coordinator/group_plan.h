// Runs the calls of several clients one after another in one workspace, and commits them together.
// It reports what became of each, and CallGroups answers them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/transaction/coordinator/spanning_transaction.h"
#include "server/transaction/workspace/workspace.h"

namespace server {

struct GroupResult {
  std::vector<std::string> replies;  // After a commit: those of the first calls, which have run.
  // After a failure, at most one of these says where to look for its cause.
  bool has_lost_client = false;
  std::optional<size_t> killed_call;
  std::optional<size_t> failed_call;  // It has exceeded a limit, perhaps with the calls before it.
  std::vector<uint32_t> failed_partitions;
};

class GroupPlan final : public Plan {
 public:
  using OnSilence = std::function<bool(std::span<const uint32_t> silent)>;  // See Plan::Regroup.

  // All calls may write. Their callbacks are not used.
  GroupPlan(std::vector<SpanningCall> calls, const CoordinatorEnvironment& env, uint64_t seed,
            GroupResult& result, OnSilence regroup);

  bool is_unbounded() const override { return true; }
  WriteKind FindWriteKind(const PartitionCall& call) const override;
  ByPartition<LockRequest> Begin() override;
  Next OnLocked(ByPartition<StepReply> granted) override;
  bool may_regroup() const override { return true; }
  bool Regroup(std::span<const uint32_t> silent) override;
  bool HasLostClient() override;
  void OnFailed(std::span<const uint32_t> partitions) override;
  void OnAborted() override { workspace_->OnAborted(); }
  void OnUncertain() override { workspace_->OnUncertain(); }
  void OnCommitted() override { workspace_->OnCommitted(); }
  bool needs_replies() const override { return false; }
  std::string Reply(ByPartition<std::vector<std::string>> replies) override;

 private:
  void AddProbes(ByPartition<LockRequest>& locks);
  bool IsRefused(std::string_view refusal) const;

  const std::vector<SpanningCall> calls_;
  GroupResult& result_;
  const OnSilence regroup_;
  CallSequence sequence_;
  std::unique_ptr<Plan> workspace_;
  ByPartition<std::vector<KeyName>> probed_;  // In the last round.
  bool has_advanced_ = false;                 // Since the last call of Regroup.
};

}  // namespace server
