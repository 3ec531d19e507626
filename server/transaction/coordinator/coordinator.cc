#include "server/transaction/coordinator/coordinator.h"

#include <algorithm>
#include <string>

#include "base/ascii.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/errors.h"
#include "server/sampling/key_sampler.h"
#include "server/scripting/library.h"

namespace server {
namespace {

bool RunsScript(const PartitionCall::Step& step) {
  return step.command != nullptr && IsScript(*step.command);
}

// A script's digest, or a function's name.
std::string NameOfScript(const PartitionCall::Step& step) {
  const std::string_view argument = step.args[1];
  const Verb verb = step.command->verb();
  if (verb == Verb::kRunSource) return std::string(scripting::Digest(argument).hex());
  return verb == Verb::kRunDigest ? base::ToLower(argument) : std::string(argument);
}

// The scripts of one EXEC share its steps, and each waits for the whole of it.
void ReportScripts(const PartitionCall& call, SpanningCounts::Cost cost, KeySampler& sampler) {
  cost.steps /= static_cast<double>(std::ranges::count_if(call.steps, RunsScript));
  for (const PartitionCall::Step& step : call.steps) {
    if (RunsScript(step)) sampler.AddSpanningScript(NameOfScript(step), cost);
  }
}

// A call may take part in several transactions, so it is counted when it is answered.
void MeterScripts(SpanningCall& client, const CoordinatorEnvironment& env) {
  if (env.sampler == nullptr || !client.call->has_script()) return;
  client.steps = std::make_shared<double>(0);
  client.answer = [&env, call = client.call, steps = client.steps, began_ms = env.time.monotonic_ms,
                   answer = std::move(client.answer)](Outcome outcome) {
    const auto ms = static_cast<double>(env.time.monotonic_ms - began_ms);
    if (*steps > 0) ReportScripts(*call, {*steps, ms}, *env.sampler);
    answer(std::move(outcome));
  };
}

// Commands such as MGET and MSET do not count. They combine any keys of a cache.
void CountJoined(const PartitionCall& call, JoinedKeys& joined) {
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr || (step.command->Has(kEachKey) && !call.transaction)) continue;
    (void)ForEachKey(*step.command, step.views(), [&](std::string_view key) { joined.Add(key); });
  }
}

// A long pipeline is a bulk load, whose commands share the cost of their transaction.
void CountJoined(CommandRun& run, JoinedKeys& joined) {
  constexpr size_t kPortionsMax = 32;
  const auto& portions = run.portions();
  const auto is_with_first = [&](const auto& portion) {
    return portion.partition == portions[0].partition;
  };
  if (portions.size() > kPortionsMax || std::ranges::all_of(portions, is_with_first)) return;
  for (const CommandRun::Portion& portion : portions) {
    if (portion.key == 0 && run.CommandOf(portion).keys.first == 1)
      joined.Add(run.commands().Arg(portion.command, 1));
  }
}

// A plan has its own form of each command, which it copies for each attempt and then encodes. A
// single command's request has reserved its copies.
size_t MemoryToPlan(const PartitionCall& call) {
  constexpr size_t kCopies = 3;
  constexpr size_t kStepBytes = 192;
  if (!call.transaction) return 0;
  const auto reads = std::ranges::count_if(call.steps, [](const PartitionCall::Step& step) {
    return step.command != nullptr && step.command->Has(kRead);
  });
  const size_t probes = call.may_write() ? static_cast<size_t>(reads) : 0;
  return kCopies * call.bytes() + kStepBytes * (call.steps.size() + 2 * probes);
}

// A partition is retired only when its ledger has no transactions.
bool HasRetired(const WritingPartition& writer, const discovery::PartitionMap& map) {
  return map.IsRetired(writer.partition) && map.EpochOf(writer.partition) > writer.epoch;
}

}  // namespace

RunPtr Coordinator::NewRun() {
  if (spare_runs_.empty()) return std::make_shared<CommandRun>(context_.env);
  RunPtr run = std::move(spare_runs_.back());
  spare_runs_.pop_back();
  return run;
}

void Coordinator::Reuse(RunPtr run) {
  constexpr size_t kSpareRunsMax = 128;
  run->Clear();
  if (spare_runs_.size() < kSpareRunsMax) spare_runs_.push_back(std::move(run));
}

void Coordinator::Serve(const RunPtr& run) {
  run->BeginRound();
  if (std::optional<PartitionCall> call = run->CallInsteadOfPortions()) {
    return Run({std::make_shared<const PartitionCall>(std::move(*call)),
                [run](Outcome outcome) { run->EndRoundWith(std::move(outcome)); }});
  }
  const bool may_batch = run->way() == CommandRun::Way::kBatches;
  if (!run->needs_one_instant()) return may_batch ? batcher_.Add(run) : batcher_.AddAsCalls(run);
  if (context_.env.joined != nullptr && run->writes()) CountJoined(*run, *context_.env.joined);
  // A read without locks may have to run again, which would repeat its notifications.
  const bool has_effects =
      run->writes() || (context_.env.notifies_misses && context_.env.notifies_misses());
  const bool needs_locks = !may_batch || has_effects;
  needs_locks ? combiner_.Add(run) : batcher_.Add(run);
}

void Coordinator::Run(SpanningCall call) {
  MeterScripts(call, context_.env);
  if (context_.env.joined != nullptr) CountJoined(*call.call, *context_.env.joined);
  context_.sender.Post([this, call = std::move(call)]() mutable {
    StartWithMemory(std::move(call), context_.env.time.monotonic_ms + kRoomWaitMs);
  });
}

// It keeps no reservation, which would compete with those of the transaction's own steps.
void Coordinator::StartWithMemory(SpanningCall call, uint64_t until_ms) {
  constexpr size_t kUnreservedPlanBytes = 1 << 20;  // A full node must still run deletions.
  const size_t bytes = MemoryToPlan(*call.call);
  if (bytes <= kUnreservedPlanBytes) return Start(std::move(call));
  const base::Grant grant = context_.env.workspace.memory.AwaitRoom(base::MemoryUse::kWork, bytes);
  if (grant == base::Grant::kLater && context_.env.time.monotonic_ms < until_ms)
    return context_.sender.After(kRoomPollMs, [=, this] { StartWithMemory(call, until_ms); });
  if (grant != base::Grant::kYes)
    return call.answer(Outcome::Refused(kNoMemoryForTransactionError));
  Start(std::move(call));
}

void Coordinator::Submit(uint32_t partition, Deferred command) {
  context_.sender.Post([this, partition, command = std::move(command)] {
    context_.sender.SubmitOwn(partition, command, command.answer);
  });
}

void Coordinator::Start(SpanningCall call) {
  const CoordinatorEnvironment& env = context_.env;
  const uint64_t version = env.map.version();
  call.answer = [this, call, version](Outcome outcome) {
    if (outcome.status != Outcome::Status::kMisrouted) return call.answer(std::move(outcome));
    context_.sender.AwaitNextMap(version, {[this, call] { Start(call); }, call.answer});
  };
  std::shared_ptr<Plan> plan = MakeStandbyPlan(*call.call, env);
  if (!plan) plan = MakeProbePlan(*call.call, env);
  if (!plan) plan = MakeSplitPlan(*call.call, env);
  if (!plan) plan = MakeWorkspacePlan(*call.call, env, context_.NextSeed());
  if (!call.wait) return groups_.Run(std::move(call), std::move(plan), version);
  const uint64_t id = context_.NextId().number;
  const auto wait = waits_[id] = std::make_shared<SpanningWait>(context_, groups_, alarms_, id,
                                                                std::move(call), std::move(plan));
  wait->Run();
}

void Coordinator::Recover(uint32_t partition, const Overdue& transaction) {
  context_.sender.Post([=, this] {
    if (!transaction.awaited.empty()) return Decide(partition, transaction);
    transaction.decider ? Resolve(partition, transaction) : CleanUp(partition, transaction);
  });
}

void Coordinator::Settle(uint32_t partition, const TransactionId& id, bool has_committed) {
  ++context_.counts.recovered;
  context_.sender.Send(
      partition,
      {.kind = has_committed ? StepRequest::Kind::kFinish : StepRequest::Kind::kAbort, .id = id});
}

void Coordinator::Resolve(uint32_t partition, const Overdue& transaction) {
  const TransactionId id = transaction.id;
  if (HasRetired({*transaction.decider, transaction.decider_epoch}, context_.env.map))
    return Settle(partition, id, /*has_committed=*/false);
  context_.sender.Send(*transaction.decider, {.kind = StepRequest::Kind::kResolve, .id = id},
                       [=, this](const StepReply& decision) {
                         if (decision.status != StepReply::Status::kFailed)
                           Settle(partition, id, decision.ok());
                       });
}

// Turns a conditional decision into a final one. The other participants ask for it themselves.
void Coordinator::Decide(uint32_t partition, const Overdue& transaction) {
  const TransactionId id = transaction.id;
  ByPartition<PartitionCall> calls;
  for (const WritingPartition& each : transaction.awaited) {
    if (HasRetired(each, context_.env.map)) return Settle(partition, id, /*has_committed=*/false);
    calls[each.partition] = CallOf({.kind = StepRequest::Kind::kVerify, .id = id});
  }
  const auto has_refused = [](const auto& each) {
    return each.second.status == StepReply::Status::kAborted;
  };
  context_.sender.Send(std::move(calls), /*until_ms=*/0, /*may_refuse=*/false,
                       [=, this](const StepSender::Replies& replies) {
                         if (AllOk(replies) || std::ranges::any_of(replies, has_refused))
                           Settle(partition, id, AllOk(replies));
                       });
}

// A decision must outlast every prepared record, whose partition would otherwise abort.
void Coordinator::CleanUp(uint32_t partition, const Overdue& transaction) {
  const TransactionId id = transaction.id;
  ByPartition<PartitionCall> calls;
  for (const uint32_t each : transaction.prepared) {
    // A partition is retired only after it has finished its transactions.
    if (!context_.env.map.IsRetired(each))
      calls[each] = CallOf({.kind = StepRequest::Kind::kFinish, .id = id});
  }
  context_.sender.Send(std::move(calls), /*until_ms=*/0, /*may_refuse=*/false,
                       [=, this](const StepSender::Replies& replies) {
                         if (AllOk(replies)) context_.sender.Forget(partition, id);
                       });
}

void Coordinator::Tick() {
  if (!spare_runs_.empty()) spare_runs_.pop_back();  // Those of a past crowd would displace keys.
  context_.sender.Tick();
  batcher_.Tick();
  for (const uint64_t id : alarms_.TakeDue(context_.env.time.monotonic_ms)) {
    const auto found = waits_.find(id);
    if (found == waits_.end()) continue;
    found->second->Tick();
    if (found->second->answered()) waits_.erase(found);
  }
}

}  // namespace server
