#include "server/transaction/coordinator/step_sender.h"

#include <algorithm>
#include <cassert>

#include "resp/memory_errors.h"

namespace server {
namespace {

constexpr uint64_t kResendAfterMs = 20;
constexpr uint64_t kForgetAfterMs = 100;

}  // namespace

std::vector<uint32_t> FailedAlike(const StepSender::Replies& replies, std::string_view error) {
  std::vector<uint32_t> partitions;
  for (const auto& [partition, reply] : replies) {
    if (reply.status == StepReply::Status::kFailed && reply.error == error)
      partitions.push_back(partition);
  }
  return partitions;
}

void StepSender::SubmitOwn(uint32_t partition, Deferred command, OnOutcome done) {
  command.caller.forwards = true;
  command.slot = env_.map.FirstSlot(partition);
  Submit(partition, std::move(command), std::move(done));
}

void StepSender::Submit(uint32_t partition, Deferred command, OnOutcome done) {
  command.answer = [this, alive = lifetime_.token(),
                    done = std::move(done)](Outcome outcome) mutable {
    if (!alive) return;
    Post([done = std::move(done), outcome = std::move(outcome)]() mutable {
      done(std::move(outcome));
    });
  };
  env_.submit(partition, std::move(command));
}

std::weak_ptr<const StepSender::Round> StepSender::Send(ByPartition<PartitionCall> calls,
                                                        uint64_t until_ms, bool may_refuse,
                                                        std::function<void(Replies)> done) {
  if (calls.empty()) {
    done({});
    return {};
  }
  const auto round = std::make_shared<Round>(Round{{}, std::move(done)});
  round->may_refuse = may_refuse;
  for (const auto& [partition, call] : calls) round->asked.push_back(partition);
  for (auto& [partition, call] : calls)
    SendUntil(partition, DeferredOf(std::move(call), /*slot=*/0), until_ms, round);
  return round;
}

void StepSender::Send(uint32_t partition, const StepRequest& request,
                      std::function<void(StepReply)> done) {
  SubmitOwn(partition, DeferredOf(CallOf(request), /*slot=*/0),
            [done = std::move(done)](const Outcome& outcome) { done(DecodeStepReply(outcome)); });
}

void StepSender::AfterRoom(size_t bytes, uint64_t until_ms, const std::function<void()>& task) {
  After(kRoomPollMs, [=, this] {
    const base::BudgetRef budget = env_.workspace.memory;
    if (env_.time.monotonic_ms < until_ms &&
        budget.AwaitRoom(base::MemoryUse::kWork, bytes) == base::Grant::kLater)
      return AfterRoom(bytes, until_ms, task);
    task();
  });
}

void StepSender::SendUntil(uint32_t partition, const Deferred& step, uint64_t until_ms,
                           const std::shared_ptr<Round>& round) {
  SubmitOwn(partition, step, [=, this, call = step.call](const Outcome& outcome) {
    StepReply reply = DecodeStepReply(outcome);
    const size_t bytes = round->joined_bytes + outcome.reply.size();
    for (const std::string& each : reply.replies) round->joined_bytes += each.size();
    // A reply waits for the other steps, and many transactions may wait at once. The memory for
    // pieces was reserved before they were requested, unless they are only passed on.
    if (round->may_refuse && reply.pieces.empty() &&
        !base::MayAllocate(env_.workspace.memory, base::MemoryUse::kWork, bytes)) {
      // The replies will be freed, so they count as room that was not enough.
      const base::BudgetRef budget = env_.workspace.memory;
      size_t wanted = budget.PlanRetry({.needed_bytes = bytes, .kept_bytes = bytes});
      if (wanted == 0) wanted = budget.PlanRetry({.needed_bytes = bytes});
      reply = DecodeStepReply(Outcome::Refused(resp::LackError(wanted)));
    }
    // Decided work waits for memory as long as any other, or its reply would be lost.
    if (!round->may_refuse && until_ms != 0 && resp::WantedMemoryOf("-" + reply.error) != 0)
      round->extra_wait_ms = kRoomWaitMs;
    if (reply.status == StepReply::Status::kFailed &&
        env_.time.slow_ms() < until_ms + round->extra_wait_ms) {
      return After(kResendAfterMs, [=, this] {
        SendUntil(partition, DeferredOf(*call, /*slot=*/0), until_ms, round);
      });
    }
    const bool is_first = round->replies.emplace(partition, std::move(reply)).second;
    assert(is_first);
    if (round->replies.size() == round->asked.size())
      std::exchange(round->done, nullptr)(std::move(round->replies));
  });
}

void StepSender::Forget(uint32_t partition, const TransactionId& id,
                        std::span<const uint32_t> then) {
  BatchFor(partition).forgotten.push_back(id);
  for (const uint32_t each : then) forgotten_next_[partition].emplace_back(each, id);
}

void StepSender::EndWatch(uint32_t partition, uint64_t token) {
  BatchFor(partition).lock.watches.emplace_back().token = token;
}

StepRequest& StepSender::BatchFor(uint32_t partition) {
  if (forgotten_.empty()) After(kForgetAfterMs, [this] { SendForgotten(); });
  return forgotten_.try_emplace(partition, StepRequest{StepRequest::Kind::kForget}).first->second;
}

// If this fails, the partition reports the outcomes as overdue.
void StepSender::SendForgotten() {
  for (const auto& [partition, batch] : std::exchange(forgotten_, {})) {
    Send(partition, batch,
         [this, next = std::move(forgotten_next_[partition])](const StepReply& reply) {
           if (!reply.ok()) return;
           for (const auto& [each, id] : next) Forget(each, id);
         });
  }
  forgotten_next_.clear();
}

void StepSender::After(uint64_t delay_ms, Task task) {
  timers_.emplace(env_.time.monotonic_ms + delay_ms, std::move(task));
}

void StepSender::AwaitNextMap(uint64_t version, Rerouting then) {
  const auto soon = [this](Task task) {
    After(1, std::move(task));
    if (env_.tick_after) env_.tick_after(1);
  };
  server::AwaitNextMap(env_.map, version, soon, std::move(then));
}

// Steps on this shard answer at once. A few passes save iterations, and the limit lets others run.
void StepSender::Flush() {
  constexpr int kPassesMax = 4;
  for (int pass = 0; pass < kPassesMax && has_work(); ++pass) {
    std::swap(tasks_, running_);
    for (const Task& task : running_) task();
    running_.clear();
  }
}

void StepSender::Tick() {
  while (!timers_.empty() && timers_.begin()->first <= env_.time.monotonic_ms)
    Post(std::move(timers_.extract(timers_.begin()).mapped()));
}

}  // namespace server
