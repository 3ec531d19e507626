// The faults of Nemesis that aim at the steps of transactions and of moves.
#include <utility>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/host/slot_moves/slot_messages.h"
#include "tests/simulation/cluster/nemesis.h"

namespace sim {
namespace {

using StepKind = server::StepRequest::Kind;

// The steps around the decision come up more often.
constexpr StepKind kAmbushedSteps[] = {
    StepKind::kLock,          StepKind::kRead,   StepKind::kPrepare, StepKind::kPrepare,
    StepKind::kCommit,        StepKind::kCommit, StepKind::kCommit,  StepKind::kFinish,
    StepKind::kFinish,        StepKind::kAbort,  StepKind::kResolve, StepKind::kForget,
    StepKind::kLockAndPrepare};

}  // namespace

void Nemesis::NextStepFault() {
  const Fault fault = random_.Percent(70) ? Fault::kCrashAtStep : Fault::kLostSteps;
  if (environment_.plan.faults.Has(fault)) Strike(fault);
  Later(Duration(4 * kSecond), [this] { NextStepFault(); });
}

// Both count when they hit a step.
void Nemesis::AimAtSteps(Fault fault) {
  if (fault == Fault::kCrashAtStep)
    ambushed_ = kAmbushedSteps[random_.Below(std::size(kAmbushedSteps))];
  if (fault == Fault::kCrashAtStep && environment_.plan.moves_slots)
    ambushed_move_ = static_cast<MoveStep>(random_.Below(4));
  if (fault != Fault::kLostSteps) return;
  lost_steps_percent_ = random_.Between(2, 30);
  Later(Duration(6 * kSecond), [this] { lost_steps_percent_ = 0; });
}

bool Nemesis::OnStep(SimNode& coordinator, uint32_t partition, server::Deferred& step) {
  if (stopped_) return true;
  if (step.command == &server::commands::kSlotChunk) return OnChunk(coordinator, partition, step);
  if (!server::commands::IsTransactionStep(*step.command)) return true;
  if (ambushed_ && server::StepRequestOf(*step.call)->kind == *ambushed_) {
    ambushed_.reset();
    return Ambush(coordinator, partition, step);
  }
  return !random_.Percent(lost_steps_percent_) || Disturb(coordinator, partition, step);
}

bool Nemesis::OnChunk(SimNode& source, uint32_t target, server::Deferred& step) {
  const auto chunk = base::DecodeFields<server::SlotChunk>(step.call->steps[0].args[1]);
  const bool is_ambushed = chunk->is_last
                               ? ambushed_move_ == MoveStep::kLastChunk
                               : ambushed_move_ == MoveStep::kChunk && random_.Percent(30);
  if (!is_ambushed) return !random_.Percent(lost_steps_percent_) || Disturb(source, target, step);
  ambushed_move_ = MoveStep::kNone;
  const discovery::SlotMove* move = source.map().MoveOf(target);
  if (!chunk->is_last || move == nullptr || random_.Percent(50))
    return Ambush(source, target, step);
  // The source fails while it logs the decision.
  ++counts_[static_cast<size_t>(Fault::kCrashAtStep)];
  step.answer = [this, &source, from = move->from, answer = step.answer](server::Outcome outcome) {
    Later(Duration(environment_.plan.disk_max), [this, &source, from] {
      if (source.running()) Fell(source, from);
    });
    answer(std::move(outcome));
  };
  return true;
}

void Nemesis::OnSlotsMoved(SimNode& node, uint32_t partition) {
  if (stopped_ || ambushed_move_ != MoveStep::kDecision) return;
  ambushed_move_ = MoveStep::kNone;
  ++counts_[static_cast<size_t>(Fault::kCrashAtStep)];
  Later(random_.Percent(50) ? 0 : Duration(30 * kMillisecond), [this, &node, partition] {
    if (node.running()) Fell(node, partition);
  });
}

// Strikes before the step leaves, while it is under way, or when its reply arrives.
bool Nemesis::Ambush(SimNode& coordinator, uint32_t partition, server::Deferred& step) {
  ++counts_[static_cast<size_t>(Fault::kCrashAtStep)];
  const bool at_coordinator = random_.Percent(40);
  // Another participant's new leader asks for the decision while the commit is still under way.
  std::vector<uint32_t> others;
  if (server::commands::IsTransactionStep(*step.command))
    others = server::StepRequestOf(*step.call)->prepared;
  const uint32_t target = !others.empty() && random_.Percent(50) ? others.back() : partition;
  const auto strike = [this, &coordinator, target, at_coordinator] {
    SimNode* victim = at_coordinator ? &coordinator : LeaderOf(target);
    if (victim != nullptr && victim->running()) Fell(*victim, target);
  };
  const uint64_t moment = random_.Below(3);
  if (moment == 0) {
    Later(0, strike);
    PassLater(
        coordinator, [partition, step, &coordinator] { coordinator.Submit(partition, step); },
        random_.Percent(50) ? 1 : static_cast<Time>(random_.Below(600 * kMillisecond)));
    return false;
  }
  if (moment == 1) {
    const auto round_trip = environment_.plan.disk_max + 2 * environment_.plan.network.delay_max;
    Later(static_cast<Time>(random_.Below(static_cast<uint64_t>(round_trip))), strike);
    return true;
  }
  step.answer = [this, &coordinator, strike, answer = step.answer](const server::Outcome& outcome) {
    Later(0, strike);
    PassLater(
        coordinator, [answer, outcome] { answer(outcome); }, /*delay=*/1);
  };
  return true;
}

void Nemesis::Fell(SimNode& node, uint32_t partition) {
  environment_.journal.Note(node.seat(),
                            "is struck at a step for partition " + std::to_string(partition));
  const uint64_t kind = random_.Below(10);
  if (kind == 0) {
    node.Pause(Duration(4 * kSecond));
  } else if (kind < 3 && MayCut()) {
    Isolate(node.seat());
    HealLater(Duration(4 * kSecond));
  } else if (kind == 3 || kind == 6) {
    for (const auto& each : environment_.nodes) node.TransferLeadership(partition, each->self());
  } else if (kind == 4) {
    for (const auto& each : environment_.nodes) each->StartCheckpoint(partition);
    Later(Duration(200 * kMillisecond), [this] {
      for (const auto& each : environment_.nodes) each->Kill();
    });
  } else if (kind == 5 && environment_.plan.sync_mode == storage::SyncMode::kAlways) {
    node.LosePower();
  } else {
    node.Kill();
  }
}

// Loses the step or its reply, delays the step beyond its timeout, or repeats it. A late copy comes
// from any node, so it may outlive its coordinator.
bool Nemesis::Disturb(SimNode& coordinator, uint32_t partition, server::Deferred& step) {
  ++counts_[static_cast<size_t>(Fault::kLostSteps)];
  const auto time_out = [this, &coordinator, answer = step.answer](const server::Outcome&) {
    PassLater(
        coordinator, [answer] { answer(server::Outcome::Of(server::Outcome::Status::kUnknown)); },
        Duration(random_.Percent(80) ? 10 * kMillisecond : 2 * kSecond));
  };
  if (random_.Percent(60)) {
    server::Deferred copy = step;
    copy.answer = [](const server::Outcome&) {};
    SimNode& sender = AnyNode();
    PassLater(
        sender, [&sender, partition, copy] { sender.Submit(partition, copy); },
        Duration(random_.Percent(60) ? 30 * kMillisecond : 3 * kSecond));
  }
  const uint64_t fate = random_.Below(3);
  if (fate == 0) time_out({});
  if (fate == 1) step.answer = time_out;
  return fate != 0;
}

// Runs `work` on the node, unless its process has ended by then.
void Nemesis::PassLater(SimNode& node, std::function<void()> work, Time delay) {
  environment_.queue.At(environment_.queue.now() + delay,
                        [&node, incarnation = node.incarnation(), work = std::move(work)] {
                          if (node.incarnation() == incarnation) node.OnClientEvent(work);
                        });
}

}  // namespace sim
