// See MakeCopyPlan. A run that misses keys is repeated once they are locked and copied.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/key_positions.h"
#include "server/transaction/workspace.h"

namespace server {
namespace {

constexpr int kRunsMax = 500;
constexpr std::string_view kTooManyRunsError =
    "ERR The script still finds undeclared keys in other partitions after 500 runs: declare them";

class CopyPlan final : public Plan {
 public:
  CopyPlan(const PartitionCall& call, const CoordinatorEnvironment& env, uint64_t seed)
      : call_(call), env_(env), seed_(seed) {
    for (const PartitionCall::Step& step : call.steps) {
      if (step.command == nullptr || WatchTokenOf(step) || (step.command->flags & kPubSub) != 0)
        continue;
      (void)ForEachKey(*step.command, step.views(), [&](std::string_view key) {
        needs_.keys[{step.database, std::string(key)}];
      });
    }
  }

  // A later attempt starts with all keys that the earlier ones have found.
  ByPartition<LockRequest> Begin() override {
    workspace_.reset();
    copies_ = {};
    conditions_ = {};
    conditions_.seed = seed_;
    is_first_run_ = true;
    return Request(needs_);
  }

  Next OnLocked(ByPartition<StepReply> granted) override {
    for (auto& [partition, reply] : granted) Accept(std::move(reply));
    if (incomplete_runs_ == kRunsMax) return {.error = kTooManyRunsError};
    if (std::exchange(is_first_run_, false)) conditions_.now_ms = env_.time.wall_ms;
    reply_ = workspace_.emplace(call_, env_, copies_, conditions_).Run();
    if (!workspace_->error().empty()) return {.error = workspace_->error()};
    const CopyNeeds& missing = workspace_->missing();
    if (missing.size() == 0) return {.work = workspace_->TakeWork()};
    ++incomplete_runs_;
    for (const auto& [name, whole] : missing.keys) needs_.keys[name] = whole;
    needs_.listed.insert(missing.listed.begin(), missing.listed.end());
    needs_.locks_all = needs_.locks_all || missing.locks_all;
    return {.locks = Request(missing)};
  }

  void OnCommitted() override { workspace_->Publish(); }
  bool needs_replies() const override { return false; }
  std::string Reply(ByPartition<std::vector<std::string>> /*replies*/) override {
    return std::move(reply_);
  }

 private:
  // The keys count as absent until Accept gets their copies.
  ByPartition<LockRequest> Request(const CopyNeeds& needs) {
    ByPartition<LockRequest> locks;
    for (const auto& [name, whole] : needs.keys) {
      LockRequest& lock = locks[env_.PartitionOf(name.second)];
      lock.claim.keys.push_back(name.second);
      lock.copies.push_back({name.first, name.second, whole});
      copies_.keys[name].reset();
    }
    if (!needs.locks_all && needs.listed.empty()) return locks;
    copies_.locks_all = true;
    copies_.listed.insert(needs.listed.begin(), needs.listed.end());
    for (uint32_t partition = 0; partition < env_.map.partitions(); ++partition) {
      locks[partition].claim.all = true;
      locks[partition].listed.assign(needs.listed.begin(), needs.listed.end());
    }
    return locks;
  }

  void Accept(StepReply reply) {
    if (conditions_.refusal.empty()) conditions_.refusal = reply.error;
    conditions_.event_classes |= reply.event_classes;
    for (KeyCopy& copy : reply.copies) {
      std::optional<KeyCopy>& known = copies_.keys[{copy.database, copy.key}];
      if (!known || known->value.empty()) known = std::move(copy);
    }
  }

  const PartitionCall& call_;
  const CoordinatorEnvironment& env_;
  const uint64_t seed_;
  CopyNeeds needs_;
  Copies copies_;
  RunConditions conditions_;
  bool is_first_run_ = true;  // Of this attempt.
  // Runs that missed keys. All attempts count, or the limit would depend on the machine's speed.
  int incomplete_runs_ = 0;
  std::optional<Workspace> workspace_;
  std::string reply_;
};

}  // namespace

std::unique_ptr<Plan> MakeCopyPlan(const PartitionCall& call, const CoordinatorEnvironment& env,
                                   uint64_t seed) {
  return std::make_unique<CopyPlan>(call, env, seed);
}

}  // namespace server
