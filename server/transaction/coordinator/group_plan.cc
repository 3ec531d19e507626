#include "server/transaction/coordinator/group_plan.h"

#include <algorithm>
#include <utility>

#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"

namespace server {

GroupPlan::GroupPlan(std::vector<SpanningCall> calls, const CoordinatorEnvironment& env,
                     uint64_t seed, GroupResult& result, OnSilence regroup)
    : calls_(std::move(calls)), result_(result), regroup_(std::move(regroup)) {
  for (const SpanningCall& each : calls_) sequence_.calls.push_back(each.call.get());
  workspace_ = MakeWorkspacePlan(sequence_, env, seed);
}

WriteKind GroupPlan::FindWriteKind(const PartitionCall& /*call*/) const {
  std::vector<WriteKind> kinds;
  kinds.reserve(calls_.size());
  for (const SpanningCall& each : calls_) kinds.push_back(KindOf(*each.call));
  return KindOfTransaction(std::move(kinds));
}

ByPartition<LockRequest> GroupPlan::Begin() {
  sequence_.unawaited.clear();
  result_.failed_call.reset();  // It may have lacked memory in the last attempt.
  ByPartition<LockRequest> locks = workspace_->Begin();
  AddProbes(locks);
  return locks;
}

// No client can block on a key while it is locked, so each answer holds until the commit.
void GroupPlan::AddProbes(ByPartition<LockRequest>& locks) {
  probed_.clear();
  for (auto& [partition, lock] : locks) {
    const std::vector<StoredCommand> of_workspace = std::exchange(lock.probes, {});
    for (const WantedCopy& wanted : lock.copies) {
      probed_[partition].emplace_back(wanted.database, wanted.key);
      lock.probes.push_back(
          {wanted.database, {std::string(commands::kAwaitedKeys.name), wanted.key}});
    }
    // The workspace takes the last replies for its own.
    lock.probes.insert(lock.probes.end(), of_workspace.begin(), of_workspace.end());
  }
}

// A workspace applies one partition's refusal to the commands on all its keys.
bool GroupPlan::IsRefused(std::string_view refusal) const {
  return !refusal.empty() && std::ranges::any_of(sequence_.calls, [refusal](const auto* call) {
    return call->has_script() || RefusalApplies(refusal, *call->strictest());
  });
}

Plan::Next GroupPlan::OnLocked(ByPartition<StepReply> granted) {
  has_advanced_ = true;
  for (const auto& [partition, reply] : granted) {
    if (IsRefused(reply.error)) return {.error = "ERR Each call must run alone"};
    std::vector<KeyName>& keys = probed_[partition];
    for (size_t i = 0; i < std::min(keys.size(), reply.replies.size()); ++i) {
      if (reply.replies[i] != kIsAwaited) sequence_.unawaited.insert(std::move(keys[i]));
    }
  }
  sequence_.failed_call.reset();
  Next next = workspace_->OnLocked(std::move(granted));
  if (next.error == commands::kScriptKilled) {
    result_.killed_call = sequence_.failed_call;
  } else if (!next.error.empty()) {
    result_.failed_call = sequence_.failed_call;
  }
  AddProbes(next.locks);
  return next;
}

// Scripts may take many rounds, and the last one may have begun just now.
bool GroupPlan::Regroup(std::span<const uint32_t> silent) {
  if (std::exchange(has_advanced_, false) || !regroup_(silent)) return false;
  workspace_->OnAborted();
  return true;
}

bool GroupPlan::HasLostClient() {
  result_.has_lost_client = std::ranges::any_of(std::span(calls_).first(sequence_.replies.size()),
                                                &SpanningCall::has_lost_client);
  return result_.has_lost_client;
}

void GroupPlan::OnFailed(std::span<const uint32_t> partitions) {
  result_.failed_partitions.assign(partitions.begin(), partitions.end());
}

std::string GroupPlan::Reply(ByPartition<std::vector<std::string>> /*replies*/) {
  result_.replies = std::move(sequence_.replies);
  return commands::OkReply();
}

}  // namespace server
