// See MakeSplitPlan.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "resp/memory_errors.h"
#include "server/call/key_positions.h"
#include "server/call/replies.h"
#include "server/transaction/coordinator/key_split.h"
#include "server/transaction/coordinator/merge_replies.h"
#include "server/transaction/coordinator/plan.h"
#include "server/transaction/coordinator/reply_probes.h"

namespace server {
namespace {

class SplitPlan final : public Plan {
 public:
  SplitPlan(const PartitionCall& call, const CoordinatorEnvironment& env)
      : call_(call), env_(env) {}

  // Returns false if a step needs the values of several partitions, or a part is too large.
  bool Split() {
    const bool is_split = std::ranges::all_of(call_.steps, [this](const PartitionCall::Step& step) {
      return WatchTokenOf(step) ||
             SplitStep(steps_.emplace_back(SplitCommand{.step = &step, .reply = step.reply}));
    });
    const auto fits = [](const auto& each) { return each.second.bytes() < kTransactionBytesMax; };
    return is_split && std::ranges::all_of(work_, fits);
  }

  ByPartition<LockRequest> Begin() override { return locks_; }
  Next OnLocked(ByPartition<StepReply> granted) override {
    lack_error_ = RefusalOfReplies(env_.workspace.memory, ProbedReplyBytes(granted));
    if (!lack_error_.empty()) return {.error = lack_error_};
    moment_ = env_.services.Moment();
    return {.work = work_, .reply_bytes = ReplyBytesByPartition(granted)};
  }

  void OnCommitted() override {
    for (SplitCommand& each : steps_) {
      const Command* command = each.step->command;
      if (command == nullptr || (command->flags & kPubSub) == 0) continue;
      const ChannelKind kind =
          UsesShardedChannels(*command) ? ChannelKind::kSharded : ChannelKind::kPlain;
      resp::Writer(each.reply, 2)
          .Integer(env_.services.Publish(kind, each.step->args[1], each.step->args[2]));
    }
  }

  // An MSET that was split is well-formed, and participants refuse work only before the decision.
  bool needs_replies() const override {
    return call_.transaction || !call_.steps[0].command->Has(kBlindWrite) || work_.size() == 1;
  }

  std::string Reply(ByPartition<std::vector<std::string>> replies) override {
    if (!needs_replies()) return commands::OkReply();
    if (!call_.transaction) return Join(steps_.front(), replies);
    size_t bytes = resp::kShortReplyBytes;  // For the header.
    for (const SplitCommand& each : steps_) {
      bytes += each.reply.size();
      for (const auto& [partition, index] : each.parts) bytes += replies[partition][index].size();
    }
    std::string out;
    out.reserve(bytes);
    resp::Writer(out, call_.caller.resp_version).Array(steps_.size());
    for (const SplitCommand& each : steps_) {
      const std::string reply = Join(each, replies);
      if (each.step->command != nullptr) OnRan(*each.step, resp::FailureOf(reply));
      out += reply;
    }
    return out;
  }

 private:
  struct SplitCommand {
    const PartitionCall::Step* step;
    std::string reply;                                    // If it has no parts.
    std::vector<std::pair<uint32_t, size_t>> parts = {};  // Indexes into the work of partitions.
    std::vector<std::vector<size_t>> positions = {};      // See KeyPart.
  };

  void OnRan(const PartitionCall::Step& step, std::string_view error) {
    env_.services.OnNested(*step.command, /*ticks=*/0, error);
    if (!IsAudited(*step.command)) return;
    NestedAudit audit =
        NestedAudit::Of(*step.command, step.views(), step.database, call_.caller, error);
    audit.moment = moment_;
    env_.services.OnAudited(audit);
  }

  bool SplitStep(SplitCommand& split) {
    const Command* command = split.step->command;
    if (command == nullptr || (command->flags & kPubSub) != 0) return true;
    const std::vector<std::string_view> args = split.step->views();
    if ((command->flags & kAllKeys) != 0 && command->verb() != Verb::kScanKeys) {
      for (uint32_t partition = 0; partition < env_.map.partitions(); ++partition)
        AddPart(split, partition, args);
      return true;
    }
    if (IsScript(*command) || UsesUnnamedKeys(*command, args)) return false;
    if ((command->flags & kEachKey) != 0) {
      for (KeyPart& part : SplitKeys(*command, args, env_.map)) {
        AddPart(split, part.partition, part.args);
        split.positions.push_back(std::move(part.positions));
      }
      return true;
    }
    std::set<uint32_t> partitions;
    (void)ForEachKey(*command, args,
                     [&](std::string_view key) { partitions.insert(env_.PartitionOf(key)); });
    // Any partition can answer a command without keys.
    if (partitions.empty()) partitions.insert(work_.empty() ? 0 : work_.begin()->first);
    AddPart(split, *partitions.begin(), args);
    return partitions.size() == 1;
  }

  void AddPart(SplitCommand& split, uint32_t partition, std::span<const std::string_view> args) {
    const Command& command = *split.step->command;
    Claim& claim = locks_[partition].claim;
    claim.all = claim.all || (command.flags & kAllKeys) != 0;
    (void)ForEachKey(command, args, [&](std::string_view key) { claim.keys.emplace_back(key); });
    if (writes_) {
      AddReplyProbe(command, args, split.step->database, locks_[partition]);
      locks_[partition].reply_bytes_max = kExtendedBytesMax;
    }
    Work& work = work_[partition];
    work.resp_version = call_.caller.resp_version;
    split.parts.emplace_back(partition, work.commands.size());
    work.commands.push_back({split.step->database, {args.begin(), args.end()}});
  }

  std::string Join(const SplitCommand& split, ByPartition<std::vector<std::string>>& replies) {
    std::vector<std::string> parts;
    for (const auto& [partition, index] : split.parts)
      parts.push_back(std::move(replies[partition][index]));
    if (parts.empty()) return split.reply;
    if (parts.size() == 1) return std::move(parts.front());
    const Command& command = *split.step->command;
    if (!split.positions.empty()) return JoinReplies(command, split.positions, parts);
    // The first reply with a key wins.
    if (command.verb() == Verb::kPickKey)
      std::swap(parts[0], parts[base::NextRandom(random_) % parts.size()]);
    return MergeReplies(command, parts);
  }

  const PartitionCall& call_;
  const CoordinatorEnvironment& env_;
  base::Stamp moment_ = 0;  // Before the work.
  const bool writes_ = call_.may_write();
  std::string lack_error_;
  uint64_t random_ = env_.time.monotonic_ms;
  std::vector<SplitCommand> steps_;
  ByPartition<LockRequest> locks_;
  ByPartition<Work> work_;
};

}  // namespace

std::unique_ptr<Plan> MakeSplitPlan(const PartitionCall& call, const CoordinatorEnvironment& env) {
  auto plan = std::make_unique<SplitPlan>(call, env);
  if (!plan->Split()) return nullptr;
  return plan;
}

}  // namespace server
