#include "server/partition/host/slot_moves/slot_sender.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "base/random.h"
#include "server/call/peer_commands.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/partition_call.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/staged_value.h"

namespace server {
namespace {

constexpr uint64_t kRepeatChunkMs = 20;
// If the target does not answer, the partition's commands wait this long. It grows with each
// failure, because a slow target may need longer.
constexpr uint32_t kFirstLockMs = 100;
constexpr uint32_t kLockMsMax = 2000;

uint32_t LockTtlMs(uint64_t locks) {
  return std::min(kFirstLockMs << std::min<uint64_t>(locks - 1, 8), kLockMsMax);
}

// Staged values do not move. A client begins its own again, but a standby's source cannot.
bool StagesForSource(Partition& partition, const discovery::KeySet& keys) {
  if (!partition.state().is_standby()) return false;
  return std::ranges::any_of(
      storage::StagedValue::Names(partition.keyspace()), [&](std::string_view name) {
        return commands::IsStagedBySource(name) && keys.ContainsKey(commands::KeyOfStaged(name));
      });
}

// A partition without slots takes no part in a standby's steps, and so none in its promotion.
void EndStandbyIfEmptied(Partition& partition, const discovery::KeySet& leaving) {
  PartitionState& state = partition.state();
  if (!state.is_standby() || !state.map().SlotsOf(state.id()).Without(leaving.slots).empty())
    return;
  Ledger(state, partition.entry()).Log(kStandbyKey, "");
  state.ReadStandbyState();
}

}  // namespace

SlotSender::SlotSender(const Environment& env, const discovery::SlotMove& move, uint64_t replaces,
                       const SlotCopier::Options& options)
    : env_(env),
      move_(move),
      leaving_(env.partition.state().map().LeavingKeys(move)),
      attempt_(base::NextRandom(env.partition.state().random_state()) | 1),
      replaces_(replaces),
      copier_(env.partition, leaving_, options) {}

template <typename Handle>
OnOutcome SlotSender::Await(Handle handle) {
  awaits_ = true;
  return lifetime_.Guard([this, handle](const Outcome& outcome) {
    awaits_ = false;
    handle(outcome);
    env_.status.RequestFlush();
  });
}

void SlotSender::Pause(uint64_t duration_ms) {
  paused_until_ms_ = env_.partition.monotonic_ms() + duration_ms;
}

bool SlotSender::WalksNext() const {
  return !awaits_ && env_.partition.monotonic_ms() >= paused_until_ms_ && !unsent_ &&
         chunks_ != 0 && !copier_.has_walked();
}

void SlotSender::Continue() {
  if (awaits_ || env_.partition.monotonic_ms() < paused_until_ms_) return;
  if (!is_proven_) return ProveLeadership();
  if (unsent_) return SendChunk();
  if (ticket_ != 0 && !HoldsLock()) {
    ticket_ = 0;
    return Pause(uint64_t{4} * LockTtlMs(locks_));  // The clients get most of the time.
  }
  const bool locks = ticket_ == 0 && ShouldLock();
  if ((locks || ticket_ != 0) && StagesForSource(env_.partition, leaving_)) {
    ticket_ = 0;
    return WaitFor("a large value of the standby's source is arriving");
  }
  if (locks) return Lock();
  env_.partition.Seal();
  if (ticket_ != 0 && is_last_ && copier_.backlog() == 0) return Leave();

  SlotChunk chunk{
      .move = move_.epoch, .attempt = attempt_, .number = chunks_, .replaces = replaces_};
  if (chunks_ != 0) {
    if (ticket_ == 0) HoldWriters(copier_.KeysToHold());
    // The limit on bandwidth must not prolong the wait of writers.
    const bool walks = !copier_.has_walked() &&
                       (env_.status.owner().TakeMoveBytes(unpaid_bytes_) || !held_keys_.empty());
    if (walks) unpaid_bytes_ = 0;
    const size_t postponed = copier_.has_walked() ? 0 : copier_.large_backlog();
    if (!walks && copier_.backlog() == postponed && ticket_ == 0) return Pause(1);
    chunk.changes = copier_.Next(walks);
    for (const KeyChange& change : chunk.changes) unpaid_bytes_ += walks ? change.bytes() : 0;
    if (chunk.changes.empty() && copier_.awaits_disk()) return Pause(1);
    if (chunk.changes.empty() && copier_.is_blocked())
      return WaitFor("a large value needs more memory");
    CountChunk();
    if (copier_.reads_huge_value() && std::exchange(ticket_, 0) != 0) Unlock();
  }
  is_last_ = chunk.is_last = ticket_ != 0 && copier_.backlog() == 0;
  if (is_last_) {
    chunk.watches = env_.partition.watches().ListUnchanged(leaving_);
    chunk.readers = ReadersOf(env_.partition.keyspace());
    if (env_.partition.state().is_standby())
      chunk.standby = LedgerBytesOf(kStandbyKey, env_.partition.keyspace());
  }
  unsent_ = std::make_shared<const PartitionCall>(PeerCallOf(commands::kSlotChunk, chunk.Encode()));
  SendChunk();
}

void SlotSender::CountChunk() {
  if (!copier_.has_walked() || copier_.is_paced()) return;
  const bool progresses =
      copier_.reads_huge_value() || copier_.large_backlog() < large_backlog_min_;
  large_backlog_min_ = std::min(large_backlog_min_, copier_.large_backlog());
  chunks_since_walk_ = progresses ? 1 : chunks_since_walk_ + 1;
}

void SlotSender::WaitFor(std::string_view reason) {
  constexpr uint64_t kAskAgainMs = 100;
  constexpr uint64_t kReportEveryMs = 60'000;
  Unlock();
  Pause(kAskAgainMs);
  if (env_.partition.monotonic_ms() < next_report_ms_) return;
  next_report_ms_ = env_.partition.monotonic_ms() + kReportEveryMs;
  env_.status.Report("waits with its move of slots: " + std::string(reason));
}

// A leader that commits an entry now was still the leader when it learned `replaces_`. So a deposed
// leader cannot replace the attempt of its successor.
void SlotSender::ProveLeadership() {
  Ledger(env_.partition.state(), env_.partition.entry()).LogNothing();
  env_.status.RequestFlush();
  env_.replies.AnswerWhenOpen({.index = env_.partition.entry().index()}, {},
                              Await([this](const Outcome& outcome) {
                                is_proven_ = outcome.status == Outcome::Status::kReplied;
                              }));
}

void SlotSender::SendChunk() {
  if (copier_.has_flushed()) {
    std::optional<SlotChunk> chunk = base::DecodeFields<SlotChunk>(unsent_->steps[0].args[1]);
    assert(chunk);
    copier_.AddFlushes(chunk->changes);
    if (copier_.broken()) return;
    unsent_ =
        std::make_shared<const PartitionCall>(PeerCallOf(commands::kSlotChunk, chunk->Encode()));
  }
  Deferred command;
  command.command = &commands::kSlotChunk;
  command.bytes = unsent_->bytes();
  command.call = unsent_;
  command.answer = Await([this](const Outcome& outcome) { OnReply(outcome); });
  env_.status.owner().SubmitTo(env_.status.host(), move_.to, std::move(command));
}

void SlotSender::OnReply(const Outcome& outcome) {
  std::optional<SlotChunkReply> reply;
  if (outcome.status == Outcome::Status::kReplied && !outcome.reply.empty())
    reply = base::DecodeFields<SlotChunkReply>(std::string_view(outcome.reply).substr(1));
  if (!reply || reply->status == SlotChunkReply::Status::kNotYet) {
    Unlock();
    return Pause(kRepeatChunkMs);
  }
  if (reply->status == SlotChunkReply::Status::kNoRoom)
    return WaitFor("a replica of partition " + std::to_string(move_.to) + " lacks the memory");
  // The target may have run its part of a flush of which the chunk knew nothing.
  const bool may_flush =
      copier_.has_flushed() || (env_.partition.locked().CoversAll() && !HoldsLock());
  if (reply->status == SlotChunkReply::Status::kStartAgain && chunks_ != 0 && may_flush)
    return Pause(1);
  replaces_ = reply->attempt;
  unsent_.reset();
  if (reply->status == SlotChunkReply::Status::kStored) {
    tallies_ = std::move(reply->tallies);
    ++chunks_;
  } else if (chunks_ == 0) {
    is_proven_ = false;  // It has only learned which attempt it must replace.
  } else {
    failed_ = true;
  }
}

bool SlotSender::ShouldLock() const {
  constexpr size_t kBacklogMax = 256;
  constexpr int kChunksToCatchUpMax = 16;
  if (!copier_.has_walked() || copier_.is_blocked() || copier_.is_paced()) return false;
  return (copier_.backlog() <= kBacklogMax && copier_.large_backlog() == 0) ||
         chunks_since_walk_ > kChunksToCatchUpMax;
}

void SlotSender::SubmitStep(const StepRequest& step, OnOutcome answer) {
  Deferred command = DeferredOf(CallOf(step), /*slot=*/0);
  SetSlotEpoch(command, env_.partition.state().slot_record().epoch);
  command.caller.remote = true;  // It must not follow the leadership to another node.
  command.answer = std::move(answer);
  env_.deferred.Submit(std::move(command));
}

// The lock has the lowest rank, so it revokes the locks of transactions that are not prepared, and
// waits for the others. While it waits, no transaction gets new locks.
//
// So no transaction holds a lock here when the slots leave. If the target stops answering, the lock
// expires, and the partition serves again.
void SlotSender::Lock() {
  constexpr uint64_t kStuckMs = 200;
  if (env_.deferred.participant().HasPreparedFor(kStuckMs)) return Pause(kRepeatChunkMs);
  ++locks_;
  is_last_ = false;
  SubmitStep({.id = {attempt_, locks_},
              .lock_ttl_ms = LockTtlMs(locks_),
              .lock = {.claim = {.all = true, .writes = true}},
              .replays = env_.partition.state().is_standby()},
             Await([this](const Outcome& outcome) {
               ticket_ = DecodeStepReply(outcome).ticket;
               if (ticket_ == 0) Pause(kRepeatChunkMs);
             }));
}

// Takes, renews or releases a read lock. Only the lock on the partition ranks lower, and revokes
// it.
void SlotSender::HoldWriters(std::vector<std::string> keys) {
  constexpr uint32_t kHoldMs = 500;
  const TransactionId id{attempt_, UINT64_MAX};
  const bool holds = env_.deferred.participant().locks().holders().contains(id);
  const bool renews = holds && !keys.empty() && keys == held_keys_;
  held_keys_ = keys;
  if (holds && !renews)
    SubmitStep({.kind = StepRequest::Kind::kAbort, .id = id}, [](const Outcome&) {});
  if (keys.empty()) return;
  if (renews) keys.clear();
  SubmitStep({.id = id,
              .rank = {.began_ms = 1},
              .lock_ttl_ms = kHoldMs,
              .lock = {.claim = {.keys = std::move(keys)}}},
             [](const Outcome&) {});
}

bool SlotSender::HoldsLock() const {
  return env_.deferred.participant().locks().holders().contains({attempt_, locks_});
}

void SlotSender::Unlock() {
  HoldWriters({});
  if (!HoldsLock()) return;
  SubmitStep({.kind = StepRequest::Kind::kAbort, .id = {attempt_, locks_}}, [](const Outcome&) {});
}

// This entry decides the move. The partition then admits nothing until its node has the new map.
void SlotSender::Leave() {
  (void)storage::Failpoint("slots.leaving");
  LogReaders(env_.partition.state(), env_.partition.entry()).MarkDeparture(move_);
  EndStandbyIfEmptied(env_.partition, leaving_);
  const SlotRecord& before = env_.partition.state().slot_record();
  env_.partition.slots().Log({SlotEdit::Kind::kLeave,
                              {.epoch = move_.epoch,
                               .foreign = leaving_.ToString(),
                               .attempt = before.attempt,
                               .tallies = tallies_}});
  env_.status.RequestFlush();
}

}  // namespace server
