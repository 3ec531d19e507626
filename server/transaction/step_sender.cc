#include "server/transaction/step_sender.h"

namespace server {
namespace {

constexpr uint64_t kResendAfterMs = 20;
constexpr uint64_t kForgetAfterMs = 100;

}  // namespace

void StepSender::Submit(uint32_t partition, Deferred command,
                        std::function<void(std::string)> done) {
  command.forwards = true;
  command.slot = env_.map.FirstSlot(partition);
  command.answer = [weak = std::weak_ptr(tasks_), done = std::move(done)](std::string reply) {
    if (const auto tasks = weak.lock())
      tasks->emplace_back([done, reply = std::move(reply)]() mutable { done(std::move(reply)); });
  };
  env_.submit(partition, std::move(command));
}

void StepSender::Send(ByPartition<PartitionCall> calls, uint64_t until_ms,
                      std::function<void(Replies)> done) {
  if (calls.empty()) return done({});
  struct Round {
    size_t size;
    std::function<void(Replies)> done;
    Replies replies = {};
  };
  const auto round = std::make_shared<Round>(Round{calls.size(), std::move(done)});
  for (auto& [partition, call] : calls) {
    SendUntil(partition, DeferredOf(std::move(call), /*slot=*/0), until_ms,
              [round, from = partition](StepReply reply) {
                round->replies[from] = std::move(reply);
                if (round->replies.size() == round->size) round->done(std::move(round->replies));
              });
  }
}

void StepSender::Send(uint32_t partition, const StepRequest& request,
                      std::function<void(StepReply)> done) {
  Submit(partition, DeferredOf(CallOf(request), /*slot=*/0),
         [done = std::move(done)](const std::string& reply) { done(DecodeStepReply(reply)); });
}

void StepSender::SendUntil(uint32_t partition, const Deferred& step, uint64_t until_ms,
                           const std::function<void(StepReply)>& done) {
  Submit(partition, step, [=, this](const std::string& bytes) {
    StepReply reply = DecodeStepReply(bytes);
    if (reply.status != StepReply::Status::kFailed || env_.time.slow_ms() >= until_ms)
      return done(std::move(reply));
    After(kResendAfterMs, [=, this] { SendUntil(partition, step, until_ms, done); });
  });
}

void StepSender::Forget(uint32_t partition, const TransactionId& id) {
  BatchFor(partition).forgotten.push_back(id);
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
  for (const auto& [partition, batch] : std::exchange(forgotten_, {})) Send(partition, batch);
}

void StepSender::After(uint64_t delay_ms, Task task) {
  timers_.emplace(env_.time.monotonic_ms + delay_ms, std::move(task));
}

// Steps on this shard answer at once. A few passes save iterations, and the limit lets others run.
void StepSender::Flush() {
  constexpr int kPassesMax = 4;
  for (int pass = 0; pass < kPassesMax && has_work(); ++pass) {
    for (const Task& task : std::exchange(*tasks_, {})) task();
  }
}

void StepSender::Tick() {
  while (!timers_.empty() && timers_.begin()->first <= env_.time.monotonic_ms)
    Post(std::move(timers_.extract(timers_.begin()).mapped()));
}

}  // namespace server
