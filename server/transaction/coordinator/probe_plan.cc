// See MakeProbePlan.
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/call.h"
#include "server/call/key_positions.h"
#include "server/call/replies.h"
#include "server/transaction/coordinator/reply_probes.h"
#include "server/transaction/coordinator/rewrites.h"

namespace server {
namespace {

// The outcome of a command if its keys are empty. That checks its syntax, too.
struct EmptyRun {
  std::string reply;
  BlockRequest block;
  bool failed = false;
};

EmptyRun RunOnEmptyKeys(const Original& command, const CoordinatorEnvironment& env) {
  storage::Keyspace keyspace(env.workspace.hash_seed);
  const Call::Environment environment{.memory = base::kUnlimitedMemory};
  const auto run = [&](const StoredCommand& each) {
    EmptyRun result;
    const std::vector<std::string_view> args = each.views();
    resp::Writer writer(result.reply, command.resp_version);
    Call call(
        args, writer, environment,
        {.keyspace = keyspace, .now_ms = env.time.wall_ms, .database = 0, .block = &result.block});
    each.row()->handler(call);
    result.failed = !writer.FailureAt(0).empty();
    return result;
  };
  if (const size_t group = GroupIndexOf(command); group != 0) {
    for (const size_t key : command.keys)
      run({0, {"xgroup", "create", command.args[key], command.args[group], "$", "mkstream"}});
  }
  return run({0, command.args});
}

// Each reply is an array or map of one stream, or null. At least one is not null.
std::string JoinStreams(std::span<const std::string> replies) {
  constexpr size_t kHeaderBytes = 4;
  size_t count = 0;
  char type = '*';
  std::string streams;
  for (const std::string& reply : replies) {
    if (reply[1] != '1') continue;
    ++count;
    type = reply[0];
    streams.append(reply, kHeaderBytes);
  }
  return type + std::to_string(count) + "\r\n" + streams;
}

class ProbePlan final : public Plan {
 public:
  ProbePlan(const RewriteRule& rule, Original command, int database, EmptyRun if_empty,
            const CoordinatorEnvironment& env)
      : rule_(rule),
        command_(std::move(command)),
        database_(database),
        if_empty_(std::move(if_empty)),
        env_(env) {}

  ByPartition<LockRequest> Begin() override {
    ByPartition<LockRequest> locks;
    for (size_t i = 0; i < command_.keys.size(); ++i)
      locks[PartitionOf(i)].claim.keys.push_back(command_.key(i));
    sent_.clear();
    for (OneKeyCommand& probe : rule_.probe(command_))
      Add(probe, locks[PartitionOf(probe.key)].probes);
    if (pops_many()) AddReplyProbes(locks);
    return locks;
  }

  Next OnLocked(ByPartition<StepReply> granted) override {
    ByPartition<std::vector<std::string>> found;
    for (auto& [partition, reply] : granted) found[partition] = std::move(reply.replies);
    Rewritten rewritten = rule_.rewrite(command_, TakeInOrder(found));
    Next next;
    if (pops_many() && !rewritten.commands.empty()) {
      const size_t key = rewritten.commands.front().key;
      const size_t bytes = ReplyBytesOf(key, found);
      next.reply_bytes[PartitionOf(key)] = bytes;
      lack_error_ = RefusalOfReplies(env_.workspace.memory, bytes);
      if (!lack_error_.empty()) return {.error = lack_error_};
    }
    found_nothing_ = rewritten.commands.empty() && rewritten.reply.empty();
    reply_ = std::move(rewritten.reply);
    if (found_nothing_) reply_ = if_empty_.reply;
    needs_replies_ = !found_nothing_ && reply_.empty();
    for (OneKeyCommand& each : rewritten.commands) {
      Work& work = next.work[PartitionOf(each.key)];
      work.resp_version = command_.resp_version;
      Add(each, work.commands);
    }
    for (size_t i = 0; i < command_.keys.size() && command_.row.Has(kRead); ++i)
      next.work[PartitionOf(i)].tracked.push_back({command_.key(i)});
    return next;
  }

  bool needs_replies() const override { return needs_replies_; }

  std::string Reply(ByPartition<std::vector<std::string>> replies) override {
    if (!needs_replies()) return std::move(reply_);
    std::vector<std::string> parts = TakeInOrder(replies);
    // XREADGROUP may have run only to create its consumer.
    std::erase(parts, commands::NullArrayReply(command_.resp_version));
    found_nothing_ = parts.empty();
    if (found_nothing_) return if_empty_.reply;
    return parts.size() == 1 ? std::move(parts.front()) : JoinStreams(parts);
  }

  std::optional<Awaited> Block() override {
    if (!found_nothing_ || if_empty_.block.keys.empty()) return std::nullopt;
    command_.has_blocked = true;
    Awaited awaited = rule_.await(command_);
    awaited.timeout_ms = if_empty_.block.timeout_ms;
    return awaited;
  }

  bool may_join_group() const override { return IsPop(command_.row); }

  // A command in a workspace does not block, and does not know that it has blocked before.
  std::optional<std::string> AdoptReply(std::string reply) override {
    if (command_.has_blocked && resp::IsError(reply)) return std::nullopt;
    found_nothing_ = resp::IsNull(reply);
    if (found_nothing_) return if_empty_.reply;
    return reply;
  }

 private:
  // LMPOP and its like, with COUNT.
  bool pops_many() const {
    return IsPop(command_.row) && command_.row.keys.count_at > 0 &&
           command_.args.size() > command_.keys.back() + 2;
  }
  uint32_t PartitionOf(size_t key) const { return env_.PartitionOf(command_.key(key)); }

  // Only one key will be popped, so each has a probe of its own.
  void AddReplyProbes(ByPartition<LockRequest>& locks) {
    const auto first_key = static_cast<ptrdiff_t>(command_.keys.front());
    std::vector<std::string_view> args(command_.args.begin(), command_.args.end());
    args.erase(args.begin() + first_key + 1, args.begin() + first_key + std::ssize(command_.keys));
    args[command_.keys.front() - 1] = "1";
    reply_probes_.clear();
    for (size_t i = 0; i < command_.keys.size(); ++i) {
      LockRequest& lock = locks[PartitionOf(i)];
      args[command_.keys.front()] = command_.key(i);
      reply_probes_.push_back(lock.probes.size());
      AddReplyProbe(command_.row, args, database_, lock);
    }
  }

  // A participant answers 0 behind a huge size, which in 0.3.0 may be that of an expired key.
  size_t ReplyBytesOf(size_t key, ByPartition<std::vector<std::string>>& found) const {
    const std::vector<std::string>& replies = found[PartitionOf(key)];
    size_t bytes = 0;
    for (size_t i = 0; i <= key; ++i) {
      if (PartitionOf(i) != PartitionOf(key)) continue;
      bytes = std::max(bytes, resp::IntegerOf<size_t>(replies.at(reply_probes_[i])).value_or(0));
    }
    return bytes;
  }

  void Add(OneKeyCommand& command, std::vector<StoredCommand>& to) {
    sent_.emplace_back(PartitionOf(command.key), to.size());
    to.push_back({database_, std::move(command.args)});
  }

  std::vector<std::string> TakeInOrder(ByPartition<std::vector<std::string>>& replies) {
    std::vector<std::string> ordered;
    for (const auto& [partition, index] : std::exchange(sent_, {}))
      ordered.push_back(std::move(replies[partition].at(index)));
    return ordered;
  }

  const RewriteRule& rule_;
  Original command_;
  const int database_;
  const EmptyRun if_empty_;
  const CoordinatorEnvironment& env_;
  std::vector<std::pair<uint32_t, size_t>> sent_;  // Where the reply to each command will be.
  std::vector<size_t> reply_probes_;  // For each key, its probe's index in its partition.
  bool found_nothing_ = false;
  bool needs_replies_ = false;
  std::string reply_;
  std::string lack_error_;
};

}  // namespace

std::unique_ptr<Plan> MakeProbePlan(const PartitionCall& call, const CoordinatorEnvironment& env) {
  const PartitionCall::Step& step = call.steps.front();
  const RewriteRule* rule = call.transaction ? nullptr : RewriteRuleOf(*step.command);
  if (rule == nullptr) return nullptr;
  Original command{*step.command, step.args.copies(), {}, call.caller.resp_version};
  (void)ForEachKeyIndex(command.row, step.views(),
                        [&](size_t index) { command.keys.push_back(index); });
  if (command.keys.empty()) return nullptr;
  EmptyRun if_empty = RunOnEmptyKeys(command, env);
  // The values may decide which of several errors the client gets.
  if (if_empty.failed) return nullptr;
  return std::make_unique<ProbePlan>(*rule, std::move(command), step.database, std::move(if_empty),
                                     env);
}

}  // namespace server
