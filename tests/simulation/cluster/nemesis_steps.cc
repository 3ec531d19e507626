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
    StepKind::kLock,           StepKind::kRead,     StepKind::kPrepare,  StepKind::kPrepare,
    StepKind::kCommit,         StepKind::kCommit,   StepKind::kCommit,   StepKind::kFinish,
    StepKind::kFinish,         StepKind::kAbort,    StepKind::kResolve,  StepKind::kForget,
    StepKind::kLockAndPrepare, StepKind::kCommitIf, StepKind::kCommitIf, StepKind::kCommitIf,
    StepKind::kWithdraw,       StepKind::kVerify};

}  // namespace

void Nemesis::NextStepFault() {
  const Fault fault = random_.Percent(70) ? Fault::kCrashAtStep : Fault::kLostSteps;
  if (plan_.faults.Has(fault)) Strike(fault);
  Later(Duration(4 * kSecond), [this] { NextStepFault(); });
}

// Both count when they hit a step.
void Nemesis::AimAtSteps(Fault fault) {
  if (fault == Fault::kCrashAtStep)
    ambushed_ = kAmbushedSteps[random_.Below(std::size(kAmbushedSteps))];
  if (fault == Fault::kCrashAtStep && plan_.Has("moves"))
    ambushed_move_ = static_cast<MoveStep>(random_.Below(4));
  if (fault != Fault::kLostSteps) return;
  lost_steps_percent_ = random_.Between(2, 30);
  Later(Duration(6 * kSecond), [this] { lost_steps_percent_ = 0; });
}

bool Nemesis::OnStep(const Step& step) {
  if (stopped_) return true;
  if (step.command.command == &server::commands::kSlotChunk) return OnChunk(step);
  if (!server::commands::IsTransactionStep(*step.command.command)) return true;
  if (ambushed_ && server::StepRequestOf(*step.command.call)->kind == *ambushed_) {
    ambushed_.reset();
    return Ambush(step);
  }
  return !random_.Percent(lost_steps_percent_) || Disturb(step);
}

bool Nemesis::OnChunk(const Step& step) {
  const auto chunk = base::DecodeFields<server::SlotChunk>(step.command.call->steps[0].args[1]);
  const bool is_ambushed = chunk->is_last
                               ? ambushed_move_ == MoveStep::kLastChunk
                               : ambushed_move_ == MoveStep::kChunk && random_.Percent(30);
  if (!is_ambushed) return !random_.Percent(lost_steps_percent_) || Disturb(step);
  ambushed_move_ = MoveStep::kNone;
  const discovery::SlotMove* move = step.node.registry()->map.MoveOf(step.partition);
  if (!chunk->is_last || move == nullptr || random_.Percent(50)) return Ambush(step);
  // The source fails while it logs the decision.
  Count(Fault::kCrashAtStep);
  step.command.answer = [this, &source = step.node, from = move->from,
                         answer = step.command.answer](server::Outcome outcome) {
    Later(Duration(plan_.hardware.sync_max), [this, &source, from] {
      if (source.running()) Fell(source, from);
    });
    answer(std::move(outcome));
  };
  return true;
}

// The node is about to announce that the partition has decided a move.
void Nemesis::OnSlotsMoved(NodeMachine& node, const server::PartitionHost& source,
                           discovery::SlotEpoch /*epoch*/) {
  if (stopped_ || ambushed_move_ != MoveStep::kDecision) return;
  ambushed_move_ = MoveStep::kNone;
  Count(Fault::kCrashAtStep);
  Later(random_.Percent(50) ? 0 : Duration(30 * kMillisecond),
        [this, &node, partition = source.id()] {
          if (node.running()) Fell(node, partition);
        });
}

// Strikes before the step leaves, while it is under way, or when its reply arrives.
bool Nemesis::Ambush(const Step& step) {
  Count(Fault::kCrashAtStep);
  const bool at_coordinator = random_.Percent(40);
  // Another participant's new leader asks for the decision while the commit is still under way.
  std::vector<uint32_t> others;
  if (server::commands::IsTransactionStep(*step.command.command)) {
    const auto request = server::StepRequestOf(*step.command.call);
    others = request->prepared;
    for (const auto& each : request->awaited) others.push_back(each.partition);
  }
  const uint32_t target = !others.empty() && random_.Percent(50) ? others.back() : step.partition;
  const auto strike = [this, &coordinator = step.node, target, at_coordinator] {
    NodeMachine* victim = at_coordinator ? &coordinator : cluster_.LeaderOf(target);
    if (victim != nullptr && victim->running()) Fell(*victim, target);
  };
  const uint64_t moment = random_.Below(3);
  if (moment == 0) {
    Later(0, strike);
    PassFor(step)(random_.Percent(50) ? 1 : static_cast<Time>(random_.Below(600 * kMillisecond)),
                  std::bind_front(&NodeMachine::Submit, &step.node, step.shard, step.partition,
                                  step.command));
    return false;
  }
  if (moment == 1) {
    const auto round_trip = plan_.hardware.sync_max + 2 * plan_.network.delay_max;
    Later(static_cast<Time>(random_.Below(static_cast<uint64_t>(round_trip))), strike);
    return true;
  }
  step.command.answer = [this, pass = PassFor(step), strike,
                         answer = step.command.answer](const server::Outcome& outcome) {
    Later(0, strike);
    pass(/*delay=*/1, [answer, outcome] { answer(outcome); });
  };
  return true;
}

void Nemesis::Fell(NodeMachine& node, uint32_t partition) {
  node.Note("is struck at a step for partition " + std::to_string(partition));
  const uint64_t kind = random_.Below(10);
  if (kind == 0) {
    node.Pause(Duration(4 * kSecond));
  } else if (kind < 3 && MayCut()) {
    Isolate(node.seat());
    HealLater(Duration(4 * kSecond));
  } else if (kind == 3 || kind == 6) {
    for (const auto& each : cluster_.nodes()) node.TransferLeadership(partition, each->self());
  } else if (kind == 4) {
    for (const auto& each : cluster_.nodes()) each->StartCheckpoint(partition);
    Later(Duration(200 * kMillisecond), [this] {
      for (const auto& each : cluster_.nodes()) each->Kill();
    });
  } else if (kind == 5 && plan_.synced) {
    node.LosePower();
  } else {
    node.Kill();
  }
}

// Loses the step or its reply, delays the step beyond its timeout, or repeats it. A late copy comes
// from any node, so it may outlive its coordinator.
bool Nemesis::Disturb(const Step& step) {
  Count(Fault::kLostSteps);
  const auto time_out = [this, pass = PassFor(step),
                         answer = step.command.answer](const server::Outcome&) {
    pass(Duration(random_.Percent(80) ? 10 * kMillisecond : 2 * kSecond),
         [answer] { answer(server::Outcome::Of(server::Outcome::Status::kUnknown)); });
  };
  if (random_.Percent(60)) {
    server::Deferred copy = step.command;
    copy.answer = [](const server::Outcome&) {};
    cluster_.After(
        Duration(random_.Percent(60) ? 30 * kMillisecond : 3 * kSecond),
        std::bind_front(&NodeMachine::Submit, &AnyNode(), step.shard, step.partition, copy));
  }
  const uint64_t fate = random_.Below(3);
  if (fate == 0) time_out({});
  if (fate == 1) step.command.answer = time_out;
  return fate != 0;
}

Nemesis::Pass Nemesis::PassFor(const Step& step) {
  return
      [this, &node = step.node, shard = step.shard](Time delay, const std::function<void()>& work) {
        cluster_.After(delay, [=, &node, incarnation = node.incarnation()] {
          if (node.incarnation() == incarnation) node.Post(shard, work);
        });
      };
}

}  // namespace sim
