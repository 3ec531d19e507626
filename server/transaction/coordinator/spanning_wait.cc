#include "server/transaction/coordinator/spanning_wait.h"

#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"

namespace server {

SpanningWait::SpanningWait(TransactionContext& context, CallGroups& groups, WaitAlarms& alarms,
                           uint64_t id, SpanningCall call, std::shared_ptr<Plan> plan)
    : context_(context),
      groups_(groups),
      alarms_(alarms),
      id_(id),
      client_(std::move(call)),
      plan_(std::move(plan)),
      map_version_(context.env.map.version()),
      began_ms_(context.env.time.monotonic_ms) {}

void SpanningWait::Run() {
  // Only the probe plan blocks, and it looks up its partitions for each attempt.
  if (has_blocked_) map_version_ = context_.env.map.version();
  SpanningCall attempt = client_;
  attempt.answer = std::bind_front(&SpanningWait::OnReply, shared_from_this());
  groups_.Run(std::move(attempt), plan_, map_version_);
}

void SpanningWait::OnReply(Outcome outcome) {
  if (outcome.status == Outcome::Status::kMisrouted && has_blocked_) {
    const auto self = shared_from_this();
    return context_.sender.AwaitNextMap(map_version_,
                                        {[self] { self->OnWoken(/*failed=*/false); },
                                         std::bind_front(&SpanningWait::Answer, self)});
  }
  const std::optional<Awaited> awaited = outcome.is_error() ? std::nullopt : plan_->Block();
  if (!awaited) return Answer(std::move(outcome));
  has_blocked_ = true;
  timeout_ms_ = static_cast<uint64_t>(awaited->timeout_ms);
  if (!EndIfDue()) Await(*awaited);
}

void SpanningWait::Await(const Awaited& awaited) {
  ByPartition<std::vector<std::string_view>> calls;
  for (const auto& [key, detail] : awaited.keys) {
    std::vector<std::string_view>& args = calls[context_.env.PartitionOf(key)];
    if (args.empty()) args = {commands::kAwaitKeys.name, awaited.kind};
    args.insert(args.end(), {key, detail});
  }
  client_.wait->waits.store(true);
  alarms_.Add(id_, client_.wait.get(), deadline_ms());
  for (const auto& [partition, args] : calls) {
    Deferred command = DeferredOf(
        CallOf(commands::kAwaitKeys, args, client_.call->steps[0].database, 2), /*slot=*/0);
    SetSlotEpoch(command, context_.env.map.EpochOf(partition));
    const auto wait = command.wait = waits_.emplace_back(std::make_shared<KeyWait>());
    context_.sender.SubmitOwn(partition, std::move(command),
                              [weak = weak_from_this(), wait](const Outcome& outcome) {
                                const auto self = weak.lock();
                                if (self && wait->end.load() == KeyWait::End::kNone)
                                  self->OnWoken(outcome.is_error());
                              });
  }
}

// A wait fails if its leader changes. The command itself then finds the next one, or an error.
void SpanningWait::OnWoken(bool failed) {
  constexpr uint64_t kPauseMs = 10;
  CancelWaits();
  if (client_.wait->end.load() != KeyWait::End::kNone && EndIfDue()) return;
  failed ? context_.sender.After(kPauseMs, [self = shared_from_this()] { self->Run(); }) : Run();
}

void SpanningWait::Tick() {
  if (blocked()) EndIfDue();
}

bool SpanningWait::EndIfDue() {
  const KeyWait::End end = client_.wait->end.load();
  const bool late = has_timeout() && context_.env.time.monotonic_ms >= deadline_ms();
  if (end == KeyWait::End::kNone && !late) return false;
  Answer(end == KeyWait::End::kError
             ? Outcome::Of(Outcome::Status::kUnblocked)
             : Outcome::Replied(commands::NullArrayReply(client_.call->caller.resp_version)));
  return true;
}

void SpanningWait::CancelWaits() {
  alarms_.RemoveDeadline(id_, deadline_ms());
  for (const auto& wait : std::exchange(waits_, {})) wait->Stop(KeyWait::End::kGone);
}

void SpanningWait::Answer(Outcome outcome) {
  CancelWaits();
  answered_ = true;
  alarms_.Raise(id_);
  client_.answer(std::move(outcome));
}

}  // namespace server
