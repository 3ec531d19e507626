#include "server/transaction/coordinator.h"

#include <algorithm>

#include "base/random.h"

namespace server {

RunPtr Coordinator::NewRun() {
  if (spare_runs_.empty()) return std::make_shared<CommandRun>();
  RunPtr run = std::move(spare_runs_.back());
  spare_runs_.pop_back();
  return run;
}

void Coordinator::Reuse(RunPtr run) {
  constexpr size_t kSpareRunsMax = 128;
  run->Clear();
  if (spare_runs_.size() < kSpareRunsMax) spare_runs_.push_back(std::move(run));
}

void Coordinator::Serve(const RunPtr& run, std::function<void()> done) {
  run->BeginRound(context_.env.map, std::move(done));
  const bool needs_locks = run->way() != CommandRun::Way::kBatches ||
                           !context_.env.peers_are_current ||
                           (run->writes() && run->needs_one_instant());
  needs_locks ? combiner_.Add(run) : batcher_.Add(run);
}

void Coordinator::Run(SpanningCall call) {
  context_.sender.Post([this, call = std::move(call)]() mutable { Start(std::move(call)); });
}

void Coordinator::Start(SpanningCall call) {
  if (const RunPtr run = call.may_combine ? RunOf(*call.call) : nullptr)
    return ServeCall(run, call);
  const CoordinatorEnvironment& env = context_.env;
  const TransactionId seed = context_.NextId();
  std::shared_ptr<Plan> plan = MakeProbePlan(*call.call, env);
  if (!plan) plan = MakeSplitPlan(*call.call, env);
  if (!plan) plan = MakeCopyPlan(*call.call, env, base::MixBits(seed.coordinator + seed.number));
  if (!call.wait)
    return std::make_shared<SpanningTransaction>(context_, std::move(call), std::move(plan))
        ->Attempt();
  const auto wait = waits_[seed.number] = std::make_shared<SpanningWait>(
      context_, alarms_, seed.number, std::move(call), std::move(plan));
  wait->Run();
}

// Returns null unless the call is a small transaction of commands that a run may hold.
RunPtr Coordinator::RunOf(const PartitionCall& call) {
  if (!call.transaction || call.bytes() > CommandRun::kCommandBytesMax) return nullptr;
  RunPtr run = NewRun();
  run->options = {.order = CommandRun::Options::Order::kAtomic,
                  .resp_version = call.resp_version,
                  .touches = call.touches,
                  .client = call.client};
  resp::Parser::Command parsed;
  for (const PartitionCall::Step& step : call.steps) {
    parsed.args.assign(step.args.begin(), step.args.end());
    const std::optional<uint16_t> slot =
        step.command != nullptr ? CommandRun::SlotFor(*step.command, parsed.args, context_.env.map)
                                : std::nullopt;
    if (!slot) {
      Reuse(std::move(run));
      return nullptr;
    }
    run->Add({step.command, *slot, step.database}, parsed);
  }
  return run;
}

void Coordinator::ServeCall(const RunPtr& run, const SpanningCall& call) {
  Serve(run, [this, weak = std::weak_ptr(run), call] {
    const RunPtr served = weak.lock();  // The batcher or the combiner holds it.
    if (!served->error().empty()) return call.answer(Outcome::Recognize(served->error()));
    std::string replies;
    resp::Writer(replies, 2).Array(served->commands().size());
    served->TakeReplies([&](const Command& command, std::string_view reply) {
      context_.env.services.OnNested(command, /*ticks=*/0, reply);
      replies += reply;
    });
    if (!served->complete()) return ServeCall(served, call);
    for (const CommandRun::Piece& piece : served->pieces()) {
      if (call.on_write && served->CommandOf(piece).Has(kWrite)) call.on_write(piece.partition);
    }
    Reuse(served);
    call.answer(Outcome::Replied(std::move(replies)));
  });
}

void Coordinator::Recover(uint32_t partition, const Overdue& transaction) {
  context_.sender.Post([=, this] {
    transaction.decider ? Resolve(partition, transaction) : CleanUp(partition, transaction);
  });
}

void Coordinator::Resolve(uint32_t partition, const Overdue& transaction) {
  const TransactionId id = transaction.id;
  const auto settle = [=, this](const StepReply& decision) {
    if (decision.status == StepReply::Status::kFailed) return;
    ++context_.counts.recovered;
    context_.sender.Send(
        partition,
        {.kind = decision.ok() ? StepRequest::Kind::kFinish : StepRequest::Kind::kAbort, .id = id});
  };
  context_.sender.Send(*transaction.decider, {.kind = StepRequest::Kind::kResolve, .id = id},
                       settle);
}

// A decision must outlast every prepared record, whose partition would otherwise abort.
void Coordinator::CleanUp(uint32_t partition, const Overdue& transaction) {
  const TransactionId id = transaction.id;
  ByPartition<PartitionCall> calls;
  for (const uint32_t each : transaction.prepared)
    calls[each] = CallOf({.kind = StepRequest::Kind::kFinish, .id = id});
  context_.sender.Send(
      std::move(calls), /*until_ms=*/0, [=, this](const StepSender::Replies& replies) {
        if (std::ranges::all_of(replies, [](const auto& each) { return each.second.ok(); }))
          context_.sender.Forget(partition, id);
      });
}

void Coordinator::Tick() {
  context_.sender.Tick();
  for (const uint64_t id : alarms_.TakeDue(context_.env.time.monotonic_ms)) {
    const auto found = waits_.find(id);
    if (found == waits_.end()) continue;
    found->second->Tick();
    if (found->second->answered()) waits_.erase(found);
  }
}

}  // namespace server
