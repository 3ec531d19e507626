#include "server/partition/participant/participant.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "resp/memory_errors.h"
#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/refusals.h"
#include "server/partition/participant/lock_queue.h"
#include "server/partition/participant/locked_access.h"
#include "server/partition/participant/standby_work.h"

namespace server {
namespace {

constexpr uint64_t kResolveEveryMs = 200;
constexpr uint64_t kCleanUpEveryMs = 5000;
// A pinned lock must also outlast the wait of another partition for its values.
constexpr uint64_t kPinnedMs = LockQueue::kWaitMsMax;
constexpr size_t kKeptReplyBytesMax = 1 << 20;

// For admission.
constexpr Command kGrowingWrite = {"set", -3, kWrite | kGrows, {}, nullptr, nullptr, "", "", ""};

StepReply AbortedStep() { return {.status = StepReply::Status::kAborted}; }

bool CannotHold(const Eviction& eviction, const Work& work) {
  const auto is_too_large = [&eviction](const StoredCommand& command) {
    size_t bytes = 0;
    for (const std::string& arg : command.args) bytes += LoggedBytes(arg);
    return eviction.CannotHold(bytes) && command.row()->Has(kGrows);
  };
  return std::ranges::any_of(work.commands, is_too_large) ||
         std::ranges::any_of(work.effects, is_too_large);
}

// Returns the error of work that would grow beyond maxmemory, or an empty string.
std::string RefusalToGrow(Partition& partition, const Work& work) {
  if (CannotHold(partition.eviction(), work)) return std::string(kOutOfMemoryError);
  Execution& execution = partition.execution();
  for (const auto* list : {&work.commands, &work.effects}) {
    if (!partition.eviction().over_memory() && !partition.eviction().exhausted()) break;
    for (const StoredCommand& command : *list) {
      if (!execution.MayGrow(*command.row()))
        return resp::LackError(execution.memory().End(/*kept_bytes=*/0));
    }
  }
  return {};
}

// An attempt also holds memory for its other partitions, which is free again before the next one.
// Nobody knows how much, so the room grows as long as refusals follow each other.
size_t PlanRoom(Partition& partition, RefusedWork& refused, size_t bytes) {
  constexpr uint64_t kStepMs = 250;
  constexpr uint64_t kGapMsMax = 1000;
  const base::BudgetRef budget = partition.options().memory;
  const uint64_t now_ms = partition.state().monotonic_ms();
  if (now_ms - std::exchange(refused.last_ms, now_ms) > kGapMsMax) refused.first_ms = now_ms;
  const size_t steps = (now_ms - refused.first_ms) / kStepMs;
  const size_t wanted = budget.PlanRetry({.needed_bytes = bytes, .kept_bytes = steps * bytes});
  return wanted != 0 ? wanted : budget.PlanRetry({.needed_bytes = bytes});
}

// Work is refused before the decision or never, because the other partitions run their shares.
// Returns the error for the coordinator, or an empty string.
std::string ReserveWork(Partition& partition, LockHolder& holder, const Work& work,
                        RefusedWork& refused) {
  constexpr size_t kUnreservedWorkBytes = 1 << 20;  // A full node must still run deletions.
  constexpr size_t kCopies = 3;  // The ledger or the keys, the entry, and the log.
  const bool replays = IsStandbyWork(work);
  std::string refusal =
      replays ? RefusalOfStandbyWork(partition, work) : RefusalToGrow(partition, work);
  if (!refusal.empty()) return refusal;
  const base::BudgetRef budget = partition.options().memory;
  const size_t work_bytes = replays ? 0 : work.bytes();
  const size_t run_bytes = MemoryToRun(partition, holder, work);
  const size_t bytes = run_bytes + (work_bytes > kUnreservedWorkBytes ? kCopies * work_bytes : 0);
  if (bytes <= base::kUnreservedBytes) return {};
  holder.work_memory = base::Reservation(budget, base::MemoryUse::kWork);
  if (!holder.work_memory.Grow(bytes)) return resp::LackError(PlanRoom(partition, refused, bytes));
  refused = {};
  holder.work_memory.ShrinkTo(run_bytes);
  return {};
}

// Only the leader that has prepared the work has reserved its memory. A successor may have to run
// the shares of several partitions, so each waits until the values of the others are on disk.
// Returns the bytes that it waits for, or 0. Work for which no wait can help must run anyway.
size_t ReserveLoads(Partition& partition, const LockHolder& holder, base::Reservation& memory) {
  size_t bytes = BytesToLoad(partition.keyspace(), holder.work);
  bytes -= std::min(bytes, holder.work_memory.bytes());
  if (bytes <= base::kUnreservedBytes) return 0;
  const auto ask = [&](base::MemoryUse use) {
    memory = base::Reservation(partition.options().memory, use);
    return memory.GrowOrWait(bytes);
  };
  // Beyond the limit, too little is left for what does not ask. So it first waits for room below.
  constexpr uint64_t kBelowLimitMs = 10'000;
  const bool has_time = partition.monotonic_ms() < holder.since_ms + kBelowLimitMs;
  base::Grant grant = has_time ? ask(base::MemoryUse::kUpkeep) : base::Grant::kNever;
  if (grant == base::Grant::kNever) grant = ask(base::MemoryUse::kReplica);
  return grant == base::Grant::kLater ? bytes : 0;
}

// A move of slots, a stream for Redis replicas and a log's readers need whole effects.
bool IsWorthBorrowing(Partition& partition, const Work& work) {
  CommandServices& services = partition.services();
  return work.bytes() >= ArgumentBorrower::kBytesMin && partition.entry().listener() == nullptr &&
         services.FindRedisReplicas() == RedisReplicas::kNone && !HasReaders(partition.keyspace());
}

}  // namespace

Gate Participant::Run(StepRequest request, const PartitionCall& call, std::string& out) {
  using Kind = StepRequest::Kind;
  assert(term_ != 0);
  const Kind kind = request.kind;
  const bool logs =
      kind > Kind::kRead || request.lock.staged || (request.replays && request.work.writes());
  StepReply reply;
  Gate gate;
  switch (kind) {
    case Kind::kLock:  // It needs no gate: a later step vouches for what it has read.
      reply = Lock(request, call);
      break;
    case Kind::kRead:
      reply = Read(request, gate);
      break;
    case Kind::kPrepare:
    case Kind::kCommitIf:
      reply = Prepare(std::move(request));
      break;
    case Kind::kLockAndPrepare:
      reply = LockAndPrepare(std::move(request), call);
      break;
    case Kind::kCommit:
      reply = Commit(request);
      break;
    case Kind::kFinish:
      reply = Finish(request);
      break;
    case Kind::kResolve:
      reply = Resolve(request.id);
      break;
    case Kind::kWithdraw:
      reply = Withdraw(request.id);
      break;
    case Kind::kVerify:
      reply = Verify(request.id);
      break;
    case Kind::kAbort:
      Abort(request.id);
      break;
    case Kind::kForget:
      for (const TransactionId& id : request.forgotten) Forget(id);
      EndWatches(request.lock.watches);
      break;
  }
  // The coordinator acts on the reply, so the reply must wait until the step's entry is committed.
  if (logs) gate.index = partition_.entry().last_write();
  out = EncodeStepReply(reply);
  return gate;
}

StepReply Participant::Lock(const StepRequest& request, const PartitionCall& call) {
  const LockRequest& wanted = request.lock;
  StepReply reply{.event_classes = partition_.notifier().event_classes()};
  // Admission may evict, so it precedes the check of the watched keys.
  if (wanted.claim.writes && !request.replays && partition_.CanPropose()) {
    reply.error = MakeRoom(wanted.claim.keys.size(), request.write_kind);
    if (!partition_.CanPropose()) return AbortedStep();  // The evictions have filled the log.
  }
  // As in Redis, an admitted command may exceed maxmemory. Its own pieces must not stop it.
  if (reply.error == kOutOfMemoryError && (wanted.staged || !wanted.pieces.empty()))
    reply.error.clear();
  LockHolder* holder = Grant(request, call);
  if (holder == nullptr) return AbortedStep();
  holder->due_ms = partition_.state().slow_ms() + holder->lock_ttl_ms;
  reply.ticket = holder->ticket;
  for (const WatchToken& watch : wanted.watches) {
    if (!partition_.watches().IsUnchanged(watch.database, watch.key, watch.token))
      return {.status = StepReply::Status::kWatchedChanged};
  }
  if (wanted.staged && wanted.staged->number > holder->last_piece) {
    const std::string_view error = reply.error.empty() ? staging_.Add(*wanted.staged) : reply.error;
    if (!error.empty()) return {.status = StepReply::Status::kFailed, .error = std::string(error)};
    holder->last_piece = wanted.staged->number;
  }
  if (request.replays && IsStandbyWork(request.work)) {
    std::string error = RefusalOfStandbyWork(partition_, request.work);
    if (!error.empty()) return {.status = StepReply::Status::kFailed, .error = std::move(error)};
    holder->is_pinned = true;
    RunStandbyWork(partition_, request.work);  // If it fails, the last work finds another record.
  }
  if (holder->is_pinned) holder->due_ms += kPinnedMs;
  return ReadLocked(partition_, *holder, wanted, std::move(reply));
}

// Evicts as much as that many single writes would. Returns the refusal of a write, if any.
std::string_view Participant::MakeRoom(size_t writes, WriteKind kind) {
  Admission admission = Admission::kYes;
  do {
    admission = partition_.Admit(kGrowingWrite, /*stale=*/false, partition_.monotonic_ms());
  } while (admission == Admission::kYes && writes-- > 1 && partition_.eviction().over_memory());
  if (admission == Admission::kYes &&
      !partition_.execution().ReserveAllows(kind, /*request_bytes=*/0))
    return kOutOfMemoryError;
  return RefusalText(admission);
}

// Returns null if the request adds to locks that are gone, or comes after the commit.
LockHolder* Participant::Grant(const StepRequest& request, const PartitionCall& call) {
  const Claim& claim = request.lock.claim;
  if (LockHolder* holder = locks_.Find(request.id)) {
    const bool same = request.ticket == 0 || request.ticket == holder->ticket;
    if (!same || holder->decider || holder->claim.writes != claim.writes) return nullptr;
    locks_.Extend(*holder, claim);
    holder->lock_ttl_ms = std::max(holder->lock_ttl_ms, request.lock_ttl_ms);
    return holder;
  }
  if (request.ticket != 0 || outcomes_.contains(request.id)) return nullptr;
  return &locks_.Add({.id = request.id,
                      .rank = request.rank,
                      .claim = claim,
                      .locked_ms = partition_.state().wall_ms(),
                      .since_ms = partition_.monotonic_ms(),
                      .lock_ttl_ms = request.lock_ttl_ms,
                      .watches = request.lock.watches,
                      .caller = call.caller,
                      .write_kind = request.write_kind,
                      .replays = request.replays},
                     term_);
}

StepReply Participant::Read(const StepRequest& request, Gate& gate) {
  LockHolder* holder = locks_.Find(request.id, request.ticket);
  if (holder == nullptr) return AbortedStep();
  if (std::string error = ReserveWork(partition_, *holder, request.work, refused_); !error.empty())
    return {.status = StepReply::Status::kFailed, .error = std::move(error)};
  const Claim claim = holder->claim;
  const size_t queued = partition_.notifier().size();
  StepReply reply = RunAndRelease(*holder, request.work);
  Gates& gates = partition_.gates();
  gates.BeginCommand();
  if (claim.all) gates.OnReadAll();
  for (const std::string& key : claim.keys) gates.OnRead(0, partition_.keyspace().Hash(key));
  partition_.notifier().Regate(queued, gates.newest_read());
  gate = gates.GateOfRead();
  // A reply may outgrow its estimate. Nothing is decided yet, so the attempt can be repeated.
  for (const std::string& each : reply.replies) {
    if (const size_t wanted = resp::WantedMemoryOf(each); wanted != 0)
      return {.status = StepReply::Status::kFailed, .error = resp::LackError(wanted)};
  }
  return reply;
}

StepReply Participant::Prepare(StepRequest request) {
  LockHolder* holder = locks_.Find(request.id, request.ticket);
  if (holder == nullptr) return AbortedStep();
  if (std::string error = ReserveWork(partition_, *holder, request.work, refused_);
      !error.empty()) {
    locks_.Release(request.id);
    return {.status = StepReply::Status::kFailed, .error = std::move(error)};
  }
  holder->decider = request.decider;
  holder->decider_epoch = request.decider_epoch;
  holder->due_ms = partition_.state().slow_ms() + holder->lock_ttl_ms;
  LedgerRecord record{.decider = request.decider,
                      .decider_epoch = request.decider_epoch,
                      .locked_ms = holder->locked_ms,
                      .claim = std::move(holder->claim),
                      .work = std::move(request.work),
                      .awaited = std::move(request.awaited)};
  ledger_.Put(request.id, record);
  holder->awaited = std::move(record.awaited);
  holder->claim = std::move(record.claim);
  holder->work = std::move(record.work);
  return {};
}

// After a refusal the coordinator takes the separate steps, which tell it the reason.
StepReply Participant::LockAndPrepare(StepRequest request, const PartitionCall& call) {
  const StepReply locked = Lock(request, call);
  if (!locked.ok() || !locked.error.empty()) {
    if (locked.ticket != 0) locks_.Release(request.id);
    return AbortedStep();
  }
  request.ticket = locked.ticket;
  return Prepare(std::move(request));
}

StepReply Participant::Commit(const StepRequest& request) {
  LockHolder* holder = locks_.Find(request.id, request.ticket);
  if (holder == nullptr) return RepeatOutcome(request.id);
  if (std::string error = ReserveWork(partition_, *holder, request.work, refused_);
      !error.empty()) {
    StepReply refusal = Withdraw(request.id);
    refusal.error = std::move(error);
    return refusal;
  }
  LogReaders(partition_.state(), partition_.entry()).MarkWork(request.id);
  StepReply reply = RunAndRelease(*holder, request.work);
  KeepOutcome(request.id, request.prepared, reply);
  return reply;
}

StepReply Participant::Finish(const StepRequest& request) {
  const TransactionId& id = request.id;
  LockHolder* holder = locks_.Find(id);
  if (holder == nullptr || !holder->decider) return {.replies = RepeatOutcome(id).replies};
  base::Reservation loads;
  if (const size_t wanted = ReserveLoads(partition_, *holder, loads); wanted != 0)
    return {.status = StepReply::Status::kFailed, .error = resp::LackError(wanted)};
  const uint64_t ticket = holder->ticket;
  std::vector<uint32_t> outlasted = request.prepared;
  if (!holder->awaited.empty()) outlasted.clear();
  for (const WritingPartition& each : holder->awaited) outlasted.push_back(each.partition);
  LogReaders(partition_.state(), partition_.entry()).MarkWork(id);
  StepReply reply = RunAndRelease(*holder, holder->work, std::move(loads));
  reply.ticket = ticket;  // It proves that the work has run; a repetition cannot tell.
  const bool keeps = !reply.replies.empty() || !outlasted.empty();
  keeps ? KeepOutcome(id, std::move(outlasted), reply) : ledger_.Erase(id);
  return reply;
}

// The client may have been told of a conditional decision, so the question must not abort it.
StepReply Participant::Resolve(const TransactionId& id) {
  const LockHolder* holder = locks_.Find(id);
  if (holder != nullptr && !holder->awaited.empty()) return {.status = StepReply::Status::kFailed};
  return Withdraw(id);
}

// Without its ticket the transaction cannot commit any more, so the abort needs no record.
StepReply Participant::Withdraw(const TransactionId& id) {
  const LockHolder* holder = locks_.Find(id);
  const uint64_t ticket =
      holder != nullptr ? holder->ticket : 0;  // It proves the abort at any age.
  Abort(id);
  return {.status = RepeatOutcome(id).status, .ticket = ticket};
}

// A step that locks and prepares needs no ticket, so only a record can keep it out.
StepReply Participant::Verify(const TransactionId& id) {
  if (const LockHolder* holder = locks_.Find(id); holder != nullptr && holder->decider) {
    ledger_.LogNothing();
    return {};
  }
  locks_.Release(id);
  if (!outcomes_.contains(id)) KeepOutcome(id, {.kind = LedgerRecord::Kind::kRefused});
  return {.status = RepeatOutcome(id).status};
}

void Participant::Abort(const TransactionId& id) {
  const LockHolder* holder = locks_.Find(id);
  if (holder != nullptr && holder->decider) ledger_.Erase(id);
  locks_.Release(id);
}

void Participant::Forget(const TransactionId& id) {
  if (outcomes_.erase(id) != 0) ledger_.Erase(id);
}

void Participant::EndWatches(const std::vector<WatchToken>& watches) {
  for (const WatchToken& watch : watches) partition_.watches().End(watch.token);
}

// The locks need not wait for the entry's commit: gates keep later commands from revealing it.
StepReply Participant::RunAndRelease(LockHolder& holder, const Work& work,
                                     base::Reservation loads) {
  const size_t reserved_bytes = std::exchange(holder.work_memory, {}).bytes();
  // After a read, another partition may still abort, and the next attempt checks the watches again.
  if (work.writes()) EndWatches(holder.watches);
  KeyCounts& counts = partition_.state().key_counts();
  const KeyCounts before = counts;
  std::optional<ArgumentBorrower> borrower;
  if (holder.decider && IsWorthBorrowing(partition_, work))
    partition_.entry().set_borrower(&borrower.emplace(holder.id, partition_.keyspace()));
  partition_.execution().set_transaction_kind(holder.write_kind);
  StepReply reply{.replies = RunWork(partition_, holder, work, reserved_bytes, std::move(loads))};
  partition_.execution().set_transaction_kind(std::nullopt);
  partition_.entry().set_borrower(nullptr);
  reply.hits = std::exchange(counts.hits, before.hits) - before.hits;
  reply.misses = std::exchange(counts.misses, before.misses) - before.misses;
  locks_.Release(holder.id);
  return reply;
}

void Participant::KeepOutcome(const TransactionId& id, std::vector<uint32_t> prepared,
                              const StepReply& reply) {
  LedgerRecord record{.kind = LedgerRecord::Kind::kCommitted, .prepared = std::move(prepared)};
  size_t bytes = 0;
  for (const std::string& each : reply.replies) bytes += each.size();
  if (bytes <= kKeptReplyBytesMax) record.replies = reply.replies;
  KeepOutcome(id, record);
}

void Participant::KeepOutcome(const TransactionId& id, const LedgerRecord& record) {
  assert(!outcomes_.contains(id));  // The work has run once.
  ledger_.Put(id, record);
  outcomes_[id] = partition_.state().slow_ms() + kOutcomeKeptMs;
}

// The reply waits for a new entry. That proves, without a lease, that the ledger is current.
StepReply Participant::RepeatOutcome(const TransactionId& id) {
  ledger_.LogNothing();
  if (!outcomes_.contains(id)) return AbortedStep();
  LedgerRecord record = *ledger_.Find(id);
  if (record.kind == LedgerRecord::Kind::kRefused) return AbortedStep();
  return {.replies = std::move(record.replies)};
}

void Participant::OnRoleChanged() {
  const raft::Term term = partition_.serving() ? partition_.term() : 0;
  if (std::exchange(term_, term) == term) return;
  locks_.Clear();
  outcomes_.clear();
  if (term == 0) return;
  const uint64_t now_ms = partition_.monotonic_ms();
  ledger_.ForEach([&](const TransactionId& id, LedgerRecord record) {
    if (record.kind != LedgerRecord::Kind::kPrepared) {
      outcomes_[id] = partition_.state().slow_ms() + kOutcomeKeptMs;
      return;
    }
    locks_.Add({.id = id,
                .claim = std::move(record.claim),
                .decider = record.decider,
                .decider_epoch = record.decider_epoch,
                .awaited = std::move(record.awaited),
                .locked_ms = record.locked_ms,
                .since_ms = now_ms,
                .due_ms = partition_.state().slow_ms(),
                .work = std::move(record.work)},
               term);
  });
}

std::vector<Overdue> Participant::Tick() {
  const uint64_t now_ms = partition_.state().slow_ms();
  std::vector<Overdue> overdue;
  for (auto next = locks_.holders().begin(); next != locks_.holders().end();) {
    LockHolder& holder = next++->second;
    if (now_ms < holder.due_ms) continue;
    holder.due_ms = now_ms + kResolveEveryMs;
    holder.decider
        ? overdue.push_back({holder.id, holder.decider, {}, holder.decider_epoch, holder.awaited})
        : locks_.Release(holder.id);
  }
  for (auto& [id, due_ms] : outcomes_) {
    if (now_ms < due_ms) continue;
    due_ms = now_ms + kCleanUpEveryMs;
    // A single server that has loaded other data has lost the record, but kept its term.
    overdue.push_back({id, std::nullopt, ledger_.Find(id).value_or({}).prepared});
  }
  if (term_ != 0 && term_ == partition_.term()) staging_.DropAbandoned();
  return overdue;
}

bool Participant::HasPreparedFor(uint64_t duration_ms) const {
  return std::ranges::any_of(locks_.holders(), [&](const auto& each) {
    return each.second.decider && each.second.since_ms + duration_ms <= partition_.monotonic_ms();
  });
}

void Participant::AddCountsTo(LockCounts& counts) const {
  for (const auto& [id, holder] : locks_.holders()) {
    ++counts.holders;
    counts.prepared += holder.decider ? 1 : 0;
    counts.oldest_ms = std::max(counts.oldest_ms, partition_.monotonic_ms() - holder.since_ms);
  }
}

}  // namespace server
