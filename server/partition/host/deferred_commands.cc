#include "server/partition/host/deferred_commands.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/field_codec.h"
#include "resp/memory_errors.h"
#include "server/call/errors.h"
#include "server/call/lease_read.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/refusals.h"
#include "server/partition/execution/replica_read.h"
#include "server/partition/execution/stream_record.h"
#include "server/partition/host/change_steps.h"
#include "server/partition/host/partition_host.h"
#include "server/partition/host/slot_moves/slot_receiver.h"
#include "server/partition/participant/standby_work.h"
#include "server/partition/replica/memory_shortage.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

// Recovery sends steps to these partitions, and the ledger would keep a wrong one forever.
bool NamesOnlyPartitionsBelow(uint32_t count, const StepRequest& request) {
  const auto exists = [count](uint32_t partition) { return partition < count; };
  return exists(request.decider) && std::ranges::all_of(request.prepared, exists) &&
         std::ranges::all_of(request.awaited, exists, &WritingPartition::partition);
}

// The others address the partition whatever its slots are. A transaction's step depends on them if
// it locks.
bool DependsOnSlots(const Command& command) {
  return &command != &commands::kBarrier && &command != &commands::kCountReplicas &&
         &command != &commands::kSlotChunk && !commands::IsTransactionStep(command);
}

// A command that would wait for a lock is asked again before it runs.
const Command& AdmittedRowOf(const Deferred& command, const Partition& partition) {
  const Command& row = *command.command;
  if (!row.Has(kReadsIfFresh) || !command.call || command.call->transaction) return row;
  const PartitionCall::Step& step = command.call->steps.front();
  const std::vector<std::string_view> args = step.views();
  const Request request{.command = &row, .args = args, .database = step.database};
  return IsFreshRead(partition, request, partition.state().wall_ms()) ? kFreshRead : row;
}

// Whether the command may log a receipt even if it is admitted as a read.
bool MayLogHit(const Deferred& command) {
  return command.command->Has(kReadsIfFresh) && command.call && command.call->origin &&
         command.call->origin->term != 0;
}

// For a leader without a keyspace.
void MendOrRefuse(Deferred command, MemoryShortage& shortage, GatedReplies& replies) {
  Outcome outcome;
  std::optional<Gate> gate;
  if (command.call && !command.call->transaction && MendsShortage(*command.command)) {
    const PartitionCall::Step& step = command.call->steps.front();
    gate = shortage.Mend(step.database, step.views(), outcome.reply);
  }
  if (gate) return replies.AnswerWhenOpen(*gate, std::move(outcome), std::move(command.answer));
  command.answer(Outcome::Of(Outcome::Status::kRefused, "LOADING " + shortage.cause()));
}

// The one argument of a peer command. It may view the call.
template <typename Message>
std::optional<Message> MessageOf(const Deferred& command) {
  if (command.call->transaction) return std::nullopt;
  return base::DecodeFields<Message>(command.call->steps[0].args[1]);
}

}  // namespace

DeferredCommands::DeferredCommands(HostStatus& status, Partition& partition, GatedReplies& replies,
                                   const HostOptions& options)
    : status_(status),
      partition_(partition),
      replies_(replies),
      waiting_commands_max_(options.waiting_commands_max),
      waiting_bytes_max_(options.waiting_bytes_max),
      election_wait_ms_(options.election_wait_ms),
      blocked_(partition, replies),
      participant_(partition),
      lock_queue_(participant_.locks(),
                  {.hash_seed = options.partition.random_seed,
                   .waiters_max = waiting_commands_max_,
                   .bytes_max = waiting_bytes_max_,
                   .has_values = std::bind_front(&AwaitedValues::AreAtHand, &values_),
                   .owed = &blocked_.owed()}) {}

// A leader whose address is unknown counts as no leader.
Admission DeferredCommands::Admit(const Deferred& command) {
  // DEBUG OBJECT in a transaction comes between two steps, which must stay in one entry.
  const bool is_nested = (running_ && !command.call) || partition_.execution().running() != nullptr;
  const Admission admission =
      partition_.admission().Admit(AdmittedRowOf(command, partition_), command.caller.stale,
                                   partition_.monotonic_ms(), is_nested);
  // The sender has learned of a move before this node.
  if (admission == Admission::kYes && command.caller.slot_epoch > slot_epoch())
    return Admission::kNoLeader;
  // This must follow admission, which may have sealed the entry that fills the log.
  if (admission == Admission::kYes && MayLogHit(command) && !partition_.CanPropose())
    return Admission::kNoLeader;
  // The successor has been sent the watches already.
  if (admission == Admission::kYes && command.command == &commands::kWatchKey &&
      partition_.state().core().transferring())
    return Admission::kNoLeader;
  const bool nowhere = admission == Admission::kMoved &&
                       status_.owner()
                           .MovedError(command.slot, partition_.leader(), command.caller.encrypted)
                           .empty();
  return nowhere ? Admission::kNoLeader : admission;
}

void DeferredCommands::Submit(Deferred command) {
  status_.set_quiet(false);
  if (status_.shortage().active() && partition_.state().IsLeader()) [[unlikely]]
    return MendOrRefuse(std::move(command), status_.shortage(), replies_);
  const Admission admission = Admit(command);
  if (waiting_.empty() && admission != Admission::kNoLeader) return Run(std::move(command));
  // Queue behind waiting commands to keep the arrival order.
  if (waiting_.size() >= waiting_commands_max_ ||
      waiting_bytes_ + command.capped_bytes() > waiting_bytes_max_) {
    return command.answer(Outcome::Of(Outcome::Status::kNoLeader));
  }
  waiting_bytes_ += command.capped_bytes();
  command.deadline_ms = partition_.state().slow_ms() + static_cast<uint64_t>(election_wait_ms_);
  waiting_.push_back(std::move(command));
}

// `has_waited` means that the lock queue has released the command.
void DeferredCommands::Run(Deferred command, bool has_waited) {
  status_.RequestFlush();
  const Admission admission = Admit(command);
  if (admission != Admission::kYes) command.cold = {};  // It may go to another thread.
  switch (admission) {
    case Admission::kYes:
      break;
    case Admission::kMoved:
      if (status_.owner().TakeElsewhere(status_.host(), partition_.leader(), command)) return;
      return command.answer(Outcome::Of(
          Outcome::Status::kNotLeader,
          status_.owner().MovedError(command.slot, partition_.leader(), command.caller.encrypted)));
    case Admission::kNoLeader:
      return command.answer(Outcome::Of(Outcome::Status::kNoLeader));
    case Admission::kLoading:
      if (!has_waited && DelayForStandbyStep(command)) return;
      return command.answer(Outcome::Of(Outcome::Status::kRefused, kLoadingError));
    default:
      return command.answer(RefusalOutcome(admission));
  }
  if (commands::IsTransactionStep(*command.command)) return RunStep(std::move(command), has_waited);
  if (command.command == &commands::kSlotChunk) return RunChunk(std::move(command));
  if (command.command == &commands::kChangesStep) return RunChanges(std::move(command));
  if (command.command == &commands::kStreamNote) return RunStreamNote(std::move(command));
  if (command.caller.slot_epoch != slot_epoch() && DependsOnSlots(*command.command))
    return command.answer(Outcome::Misrouted());
  if (!has_waited && lock_queue_.Delay(command, partition_.state().slow_ms())) return;
  if (command.cold.is_refused)
    return command.answer(Outcome::Refused(commands::kNoMemoryForCommand));
  // DEBUG OBJECT in a transaction nests this call. Blocked clients are served after the
  // transaction.
  const bool is_nested = std::exchange(running_, true);
  const bool may_block =
      command.call && !command.call->transaction && (command.command->flags & kBlocking) != 0;
  if (may_block) {
    const ColdValues held = std::exchange(command.cold, {});
    if (const size_t bytes = blocked_.Run(command); bytes != 0) {
      command.cold.last_deadline_ms = held.last_deadline_ms;
      AwaitRoom(std::move(command), bytes, has_waited);
    }
  } else {
    RunAtOnce(std::move(command), has_waited, is_nested);
  }
  running_ = is_nested;
  if (!is_nested) ServeBlocked();
}

// The step that holds an incomplete standby's lock may be about to complete it.
bool DeferredCommands::DelayForStandbyStep(Deferred& command) {
  const PartitionState& state = partition_.state();
  if (!IsIncomplete(state.standby_state()) || !partition_.locked().CoversAll()) return false;
  if (!commands::IsTransactionStep(*command.command))
    return lock_queue_.Delay(command, state.slow_ms());
  const std::optional<StepRequest> step = StepRequestOf(*command.call);
  return step && step->kind == StepRequest::Kind::kLock &&
         lock_queue_.Delay(command, *step, state.slow_ms());
}

void DeferredCommands::RunAtOnce(Deferred command, bool has_waited, bool is_nested) {
  const bool may_miss = partition_.execution().running() == nullptr && values_.MayMiss(command);
  if (may_miss) partition_.keyspace().tier().ExpectMisses();
  const uint64_t began_us = may_miss ? base::ReadThreadCpuMicros() : 0;
  // The values stay at hand until the next Flush. Without handles, each load frees its encoding.
  if (!may_miss) command.cold.handles.clear();
  partition_.execution().set_wanted_bytes(0);
  Outcome outcome;
  const Gate gate = command.run ? command.run(partition_, outcome.reply)
                                : server::Run(*command.call, partition_, outcome, /*block=*/nullptr,
                                              command.reply_bytes_max());
  const size_t wanted_bytes = partition_.execution().wanted_bytes();
  if (may_miss) {
    std::vector<storage::ValueHandle> missed = partition_.keyspace().tier().TakeMissed();
    if (!missed.empty() && wanted_bytes == 0 && outcome.status == Outcome::Status::kSpans) {
      command.cold.handles.insert(command.cold.handles.end(), missed.begin(), missed.end());
      constexpr uint64_t kRoundUs = 500;  // This also bounds the number of runs.
      command.cold.wasted_us += kRoundUs + base::ReadThreadCpuMicros() - began_us;
      return lock_queue_.Repeat(std::move(command), has_waited, partition_.state().slow_ms());
    }
  }
  if (outcome.status == Outcome::Status::kNeedsRoom)
    return AwaitRoom(std::move(command), outcome.wanted_bytes, has_waited);
  const uint64_t now_ms = partition_.state().slow_ms();
  const bool has_time =
      command.cold.last_deadline_ms == 0 || now_ms < command.cold.last_deadline_ms;
  if (wanted_bytes != 0 && has_time && (command.call || (command.local_call && !is_nested))) {
    command.cold.handles.clear();
    command.cold.wanted_bytes = wanted_bytes;
    return lock_queue_.Repeat(std::move(command), has_waited, now_ms);
  }
  replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
}

void DeferredCommands::AwaitRoom(Deferred command, size_t bytes, bool has_waited) {
  const uint64_t now_ms = partition_.state().slow_ms();
  command.cold.handles.clear();
  command.room.wanted_bytes = bytes;
  command.room.asked_ms = now_ms;
  command.answer(Outcome::NeedsRoom(bytes));
  lock_queue_.Repeat(std::move(command), has_waited, now_ms);
}

void DeferredCommands::OnRoom(const ReceiptKey& call, const RoomAnswer& answer) {
  status_.set_quiet(false);
  status_.RequestFlush();
  blocked_.OnRoom(call, answer);
  std::vector<Deferred> refused = lock_queue_.OnRoom(call, answer);
  if (refused.empty()) return;
  const uint64_t client = refused.front().caller.client;
  const Outcome refusal =
      answer.throttles ? Outcome::Of(Outcome::Status::kThrottled)
                       : Outcome::Refused(resp::LackError(refused.front().room.wanted_bytes));
  std::erase_if(waiting_, [&](const Deferred& command) {
    if (!answer.returns_later || command.caller.client != client) return false;
    waiting_bytes_ -= command.capped_bytes();
    refused.push_back(command);
    return true;
  });
  for (const Deferred& command : refused) command.answer(refusal);
}

void DeferredCommands::OnLinkBroken(raft::NodeId node) {
  for (const ReceiptKey& call : lock_queue_.RoomWaitersOf(node))
    OnRoom(call, {.returns_later = true, .throttles = true});
}

void DeferredCommands::RunStep(Deferred command, bool has_waited) {
  std::optional<StepRequest> request = StepRequestOf(*command.call);
  const discovery::PartitionMap& map = partition_.state().map();
  if (!request) return command.answer(Outcome::Of(Outcome::Status::kUnsupported));
  if (!NamesOnlyPartitionsBelow(map.groups(), *request))  // This node may not know them yet.
    return command.answer(Outcome::Of(Outcome::Status::kNotExecuted));
  using Kind = StepRequest::Kind;
  const Kind kind = request->kind;
  const bool locks = kind == Kind::kLock || kind == Kind::kLockAndPrepare;
  if (locks && command.caller.slot_epoch != slot_epoch())
    return command.answer(Outcome::Misrouted());
  const LockHolder* holder = participant_.locks().Find(request->id);
  const bool has_all_locks = kind == Kind::kLock && holder != nullptr && holder->is_pinned;
  const bool may_wait = kind == Kind::kLock && !has_waited && !has_all_locks;
  if (may_wait && lock_queue_.Delay(command, *request, partition_.state().slow_ms())) return;
  // This step fails instead of waiting. The transaction may be prepared on other partitions, where
  // its locks cannot be revoked, so a wait could end in a deadlock.
  if (kind == Kind::kLockAndPrepare && !lock_queue_.IsFreeFor(*request))
    return command.answer(Outcome::Replied(EncodeStepReply({StepReply::Status::kAborted})));
  const bool runs_work = kind == Kind::kRead || kind == Kind::kCommit || kind == Kind::kFinish;
  if ((runs_work || has_all_locks) && !has_waited &&
      lock_queue_.DelayForValues(command, partition_.state().slow_ms()))
    return;
  std::optional<storage::Compressor::Pause> pause;
  if (kind == Kind::kLock && !IsStandbyWork(request->work)) {
    pause.emplace(partition_.keyspace());
    if (std::string error = values_.Load(*request); !error.empty()) {
      return command.answer(Outcome::Replied(
          EncodeStepReply({.status = StepReply::Status::kFailed, .error = std::move(error)})));
    }
  }

  Outcome outcome;
  const bool was_standby = partition_.state().is_standby();
  const Gate gate = participant_.Run(std::move(*request), *command.call, outcome.reply);
  pause.reset();
  if (!was_standby && partition_.state().is_standby()) blocked_.EndAll(/*stale_too=*/false);
  replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
  blocked_.OnUnlocked(runs_work);
  ServeBlocked();
}

void DeferredCommands::RunChunk(Deferred command) {
  std::optional<SlotChunk> chunk;
  if (!command.call->transaction)
    chunk = base::DecodeFields<SlotChunk>(command.call->steps[0].args[1]);
  if (!chunk || !partition_.CanPropose())
    return command.answer(Outcome::Of(Outcome::Status::kUnsupported));
  Outcome outcome;
  const auto report = [this](const storage::Error& error) {
    status_.Report("cannot read a value that is moving in, so the move starts again: " +
                   error.what);
  };
  const Gate gate = ReceiveChunk(partition_, std::move(*chunk), outcome.reply, report);
  replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
}

// A reader follows a log whatever its slots are, but it attaches to the partitions of one map.
void DeferredCommands::RunChanges(Deferred command) {
  const std::optional<ChangesStep> step = MessageOf<ChangesStep>(command);
  if (!step || !partition_.CanPropose())
    return command.answer(Outcome::Of(Outcome::Status::kUnsupported));
  if (step->kind != ChangesStep::Kind::kRead && command.caller.slot_epoch != slot_epoch())
    return command.answer(Outcome::Misrouted());
  Outcome outcome;
  const Gate gate = RunChangesStep(partition_, *step, status_.host().logged(), outcome.reply);
  replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
}

void DeferredCommands::RunStreamNote(Deferred command) {
  std::optional<StreamNote> note = MessageOf<StreamNote>(command);
  if (!note || !partition_.CanPropose())
    return command.answer(Outcome::Of(Outcome::Status::kUnsupported));
  Outcome outcome;
  const Gate gate = LogStreamNote(partition_, std::move(*note), outcome.reply);
  replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
}

void DeferredCommands::ServeUnlocked() {
  if (lock_queue_.empty()) return;
  lock_queue_.Serve(
      [this](const Deferred& command) { return Admit(command) != Admission::kNoLeader; },
      [this](Deferred command) { Run(std::move(command), /*has_waited=*/true); });
}

// They arrived before the commands that wait for a leader.
void DeferredCommands::RequeueLockWaiters() {
  std::vector<Deferred> waiters = lock_queue_.TakeAll();
  for (Deferred& command : waiters) {
    waiting_bytes_ += command.capped_bytes();
    command.deadline_ms = partition_.state().slow_ms() + static_cast<uint64_t>(election_wait_ms_);
  }
  waiting_.insert(waiting_.begin(), std::move_iterator(waiters.begin()),
                  std::move_iterator(waiters.end()));
}

// A forwarded call that names an earlier term is refused, and its sender repeats it. The calls that
// wait behind it have passed the RefusedCalls already, and must not overtake it.
void DeferredCommands::RunWaiting() {
  while (!waiting_.empty()) {
    Deferred& first = waiting_.front();
    if (Admit(first) == Admission::kNoLeader) return;
    const raft::Term term = first.call && first.call->origin ? first.call->origin->term : 0;
    if (term != 0 && term != partition_.term() && first.caller.remote) {
      RefuseRemoteWaiting();
      continue;
    }
    waiting_bytes_ -= first.capped_bytes();
    Deferred command = std::move(first);
    waiting_.pop_front();
    Run(std::move(command));
  }
}

void DeferredCommands::RefuseRemoteWaiting() {
  std::vector<OnOutcome> refused;
  std::erase_if(waiting_, [&](const Deferred& command) {
    if (!command.caller.remote) return false;
    waiting_bytes_ -= command.capped_bytes();
    refused.push_back(command.answer);
    return true;
  });
  for (const OnOutcome& answer : refused) answer(Outcome::Of(Outcome::Status::kNotLeader));
}

void DeferredCommands::RefuseAllWaiting() {
  RequeueLockWaiters();
  waiting_bytes_ = 0;
  for (const Deferred& command : std::exchange(waiting_, {}))
    command.answer(Outcome::Of(Outcome::Status::kNotExecuted));
}

void DeferredCommands::ExpireWaiting() {
  while (!waiting_.empty() && waiting_.front().deadline_ms <= partition_.state().slow_ms()) {
    waiting_bytes_ -= waiting_.front().capped_bytes();
    const auto answer = std::move(waiting_.front().answer);
    waiting_.pop_front();
    answer(Outcome::Of(Outcome::Status::kNoLeader));
  }
}

void DeferredCommands::Tick(uint64_t monotonic_ms) {
  RunWaiting();
  ExpireWaiting();
  for (const Overdue& overdue : participant_.Tick())
    status_.owner().OnOverdue(status_.host(), overdue);
  lock_queue_.Tick(partition_.state().slow_ms());
  blocked_.Tick(monotonic_ms);
}

void DeferredCommands::OnRoleChanged() {
  participant_.OnRoleChanged();
  if (!partition_.serving()) RequeueLockWaiters();
  if (!partition_.serving() || partition_.state().follows_master())
    blocked_.EndAll(/*stale_too=*/false);
}

std::vector<Deferred> DeferredCommands::Close() {
  blocked_.EndAll(/*stale_too=*/true);
  RequeueLockWaiters();
  waiting_bytes_ = 0;
  const auto waiting = std::exchange(waiting_, {});
  return {waiting.begin(), waiting.end()};
}

}  // namespace server
