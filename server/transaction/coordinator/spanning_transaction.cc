#include "server/transaction/coordinator/spanning_transaction.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "resp/memory_errors.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/sampling/key_sampler.h"
#include "server/transaction/coordinator/commit_choice.h"
#include "server/transaction/coordinator/reply_probes.h"
#include "storage/disk/failpoint.h"

namespace server {
namespace {

using Kind = StepRequest::Kind;
using Status = StepReply::Status;

// For attempts, and for learning the decision and the replies.
constexpr uint64_t kPersistMs = 5000;
constexpr int kAttemptsMin = 3;

constexpr uint64_t kCarefulMs = 1000;
// A partition that is silent for this long may be down, or held by a stuck transaction.
constexpr uint64_t kRegroupAfterMs = 100;

Outcome Refusal(std::string_view error) { return Outcome::Of(Outcome::Status::kRefused, error); }

}  // namespace

SpanningTransaction::SpanningTransaction(TransactionContext& context, SpanningCall call,
                                         std::shared_ptr<Plan> plan, uint64_t map_version)
    : context_(context),
      client_(std::move(call)),
      plan_(std::move(plan)),
      map_version_(map_version),
      rank_{context.env.time.wall_ms, context.NextId()},
      began_slow_ms_(slow_ms()),
      lifetime_(client_.call->bytes(), context.usual_ms) {
  if (context.env.names_write_kinds && context.env.names_write_kinds())
    write_kind_ = plan_->FindWriteKind(*client_.call);
}

void SpanningTransaction::Attempt() {
  assert(!ended_);
  ++attempts_;
  id_ = context_.NextId();
  lifetime_.BeginAttempt(now_ms());
  shares_.clear();
  conditional_.reset();
  if (context_.env.map.version() != map_version_) return Fail(Outcome::Misrouted());
  ByPartition<LockRequest> locks = plan_->Begin();
  for (const PartitionCall::Step& step : client_.call->steps) {
    const std::optional<uint64_t> token = WatchTokenOf(step);
    if (!token) continue;
    LockRequest& lock = locks[context_.env.PartitionOf(step.args[1])];
    lock.claim.keys.emplace_back(step.args[1]);
    lock.watches.push_back({step.database, std::string(step.args[1]), *token});
  }
  KeepLocksForPrepare(locks);
  if (attempts_ == 1 && plan_->may_regroup()) WatchProgress();
  Lock(std::move(locks));
}

// Leaves only the decider in `locks`. Its lock must exist before anything is prepared, or a late
// commit could follow its answer that there was none.
void SpanningTransaction::KeepLocksForPrepare(ByPartition<LockRequest>& locks) {
  const CoordinatorEnvironment& env = context_.env;
  unlocked_.clear();
  if (attempts_ > 1 || now_ms() < context_.careful_until_ms || locks.size() < 2 ||
      !plan_->only_writes())
    return;
  const auto led = std::ranges::find_if(
      locks, [&env](const auto& each) { return env.leads && env.leads(each.first); });
  auto decider = locks.extract(led != locks.end() ? led : locks.begin());
  unlocked_ = std::exchange(locks, {});
  locks.insert(std::move(decider));
}

void SpanningTransaction::WatchProgress() {
  context_.sender.After(kRegroupAfterMs, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->ended_) return;
    if (const auto round = self->undecided_round_.lock(); round && round->done) {
      std::vector<uint32_t> silent = round->asked;
      std::erase_if(silent, [&](uint32_t each) { return round->replies.contains(each); });
      if (self->OnSilence(std::move(silent))) return self->Abort();
    }
    self->WatchProgress();
  });
}

// Returns true if the plan has regrouped. Prepared locks do not expire, so a conditional decision
// is withdrawn in time. Otherwise a writer that is down would block the keys of the others.
bool SpanningTransaction::OnSilence(std::vector<uint32_t> silent) {
  if (!conditional_ || !commit_.empty()) return ended_ = plan_->Regroup(silent);
  const bool is_overdue = now_ms() - commit_sent_.monotonic_ms >= LockTtlMs() / 2;
  if (is_overdue && std::ranges::count(silent, *decider_) == 0) {
    conditional_->silent = std::move(silent);
    Withdraw();
  }
  return false;
}

void SpanningTransaction::Lock(ByPartition<LockRequest> locks, ByPartition<Work> work) {
  ByPartition<PartitionCall> calls;
  for (auto& [partition, lock] : locks)
    calls[partition] =
        LockCall(partition, {.lock = std::move(lock), .work = std::move(work[partition])});
  if (const std::string_view error = WhyTooLarge(calls); !error.empty())
    return Fail(Refusal(error));
  Send(std::move(calls), /*repeat_ms=*/0, &SpanningTransaction::OnLocked);
}

void SpanningTransaction::OnLocked(Replies replies) {
  if (!Succeeded(replies)) return;
  (void)storage::Failpoint("transaction.locked");
  const Command& strictest = *client_.call->strictest();
  for (const auto& [partition, reply] : replies) {
    if (RefusalApplies(reply.error, strictest)) return Fail(Refusal(reply.error));
    shares_[partition].ticket = reply.ticket;
    lifetime_.AddMovedBytes(reply.value_bytes());
  }
  granted_ = std::move(replies);
  // Nothing is sent while a script runs, so all locks must outlast the next run.
  ByPartition<PartitionCall> renewals;
  for (const auto& [partition, share] : shares_) {
    if (plan_->is_unbounded() && share.locks_end_ms < now_ms() + LockTtlMs() / 2)
      renewals[partition] = LockCall(partition, {});
  }
  Send(std::move(renewals), /*repeat_ms=*/0, &SpanningTransaction::OnRenewed);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): all steps' callbacks have this type.
void SpanningTransaction::OnRenewed(Replies replies) {
  if (!Succeeded(replies)) return;
  if (context_.env.map.version() != map_version_) return Fail(Outcome::Misrouted());
  const uint64_t before_ms = now_ms();
  Plan::Next next = plan_->OnLocked(std::exchange(granted_, {}));
  if (!next.error.empty()) return Fail(Refusal(next.error));
  const std::string lack = ReserveReplies(context_.env, next.reply_bytes, reply_memory_);
  if (!lack.empty()) return Fail(Refusal(lack));
  // The reply of a reader asks the budget itself when it arrives, and must not count twice.
  for (const auto& [partition, work] : next.work) {
    if (!work.writes() && context_.env.leads && !context_.env.leads(partition))
      reply_memory_.Settle(kCoordinatorReplyCopies * next.reply_bytes[partition]);
  }
  if (next.relays) lifetime_.OnRelayed();
  next.locks.empty() ? Prepare(std::move(next.work))
                     : Lock(std::move(next.locks), std::move(next.work));
  lifetime_.AddScriptTime(now_ms() - before_ms);  // Sending a step reads the clock.
}

void SpanningTransaction::Prepare(ByPartition<Work> work) {
  decider_.reset();
  prepared_.clear();
  commit_.clear();
  if (!unlocked_.empty()) {
    decider_ = shares_.begin()->first;
    for (const auto& [partition, lock] : unlocked_) shares_.try_emplace(partition);
    // The decider has refused some commands, and left a partition without a write.
    if (!std::ranges::all_of(shares_, [&](const auto& each) { return work[each.first].writes(); }))
      return Retry();
  } else {
    decider_ = ChooseDecider(work, context_.env);
  }
  // Later attempts take two rounds, whose failures need no help from the decider.
  if (attempts_ == 1 && decider_ && MayCommitInOneRound(work, *decider_, context_.env))
    conditional_ = Conditional{};
  // Recovery cannot ask a reader whether it has kept its locks, so reads precede the commit.
  ByPartition<PartitionCall> calls;
  for (auto& [partition, share] : shares_) {
    Work& its = work[partition];
    share.commands = its.commands.size();
    if (!its.writes()) {
      calls[partition] = CallTo(partition, {.kind = Kind::kRead, .work = std::move(its)});
    } else if (partition != decider_) {
      prepared_.push_back(partition);
      (conditional_ ? commit_ : calls)[partition] = PrepareCall(partition, std::move(its));
    }
  }
  assert(work.size() == shares_.size() && "work for a partition without locks");
  if (decider_) commit_[*decider_] = CommitCall(std::move(work[*decider_]));
  for (const std::string_view error : {WhyTooLarge(calls), WhyTooLarge(commit_)}) {
    if (!error.empty()) return Fail(Refusal(error));
  }
  Send(std::move(calls), /*repeat_ms=*/0, &SpanningTransaction::OnPrepared);
}

PartitionCall SpanningTransaction::CommitCall(Work work) {
  StepRequest request{.kind = Kind::kCommit, .work = std::move(work)};
  if (!conditional_) {
    request.prepared = prepared_;
    return CallTo(*decider_, std::move(request));
  }
  request.kind = Kind::kCommitIf;
  request.decider = *decider_;
  for (const uint32_t each : prepared_)
    request.awaited.push_back({each, context_.env.map.EpochOf(each)});
  return CallTo(*decider_, std::move(request));
}

PartitionCall SpanningTransaction::PrepareCall(uint32_t partition, Work work) {
  StepRequest request{.kind = Kind::kPrepare,
                      .work = std::move(work),
                      .decider = *decider_,
                      .decider_epoch = context_.env.map.EpochOf(*decider_)};
  if (unlocked_.empty()) return CallTo(partition, std::move(request));
  request.kind = Kind::kLockAndPrepare;
  request.lock = std::move(unlocked_.at(partition));
  return LockCall(partition, std::move(request));
}

void SpanningTransaction::OnPrepared(Replies replies) {
  if (!Succeeded(replies)) return;
  KeepReplies(std::move(replies));
  if (!decider_) return OnCommitted();
  (void)storage::Failpoint("transaction.prepared");
  // An element that is popped for a client that has left would be lost.
  if (client_.has_lost_client() || plan_->HasLostClient())
    return Fail(Outcome::Of(Outcome::Status::kRoleChanged));
  commit_sent_ = context_.env.time;
  if (conditional_ && !plan_->may_regroup()) WatchProgress();
  if (conditional_)
    return Send(std::exchange(commit_, {}), /*repeat_ms=*/0, &SpanningTransaction::OnVoted);
  Send(std::move(commit_), kPersistMs, &SpanningTransaction::OnDecided);
  undecided_round_.reset();
}

// If all have prepared, the transaction has committed. But after a long time, a participant may
// have prepared only because it has forgotten its refusal.
void SpanningTransaction::OnVoted(Replies replies) {
  if (AllOk(replies) && !MayBeForgotten(commit_sent_, context_.env.time)) {
    ++context_.counts.one_round_commits;
    return OnCommitted();
  }
  conditional_->votes = std::move(replies);
  Withdraw();
}

// A step that has failed may have run, and recovery may have committed. Only the decider knows.
void SpanningTransaction::Withdraw() {
  ByPartition<PartitionCall> calls;
  calls[*decider_] = CallTo(*decider_, {.kind = Kind::kWithdraw});
  Send(std::move(calls), kPersistMs, &SpanningTransaction::OnDecided);
  undecided_round_.reset();
}

void SpanningTransaction::OnWithdrawn() {
  const Conditional withdrawn = *std::exchange(conditional_, std::nullopt);
  if (!withdrawn.silent.empty()) ended_ = plan_->Regroup(withdrawn.silent);
  if (Succeeded(withdrawn.votes)) Retry();
}

void SpanningTransaction::OnDecided(Replies replies) {
  const Status status = replies.at(*decider_).status;
  const uint64_t ticket = replies.at(*decider_).ticket;
  // A decider that has committed and then forgotten its decision also answers kAborted. So the
  // abort is certain only if the decider still held our ticket, or if it cannot have forgotten yet.
  const bool was_open = ticket != 0 && ticket == shares_[*decider_].ticket;
  if (status == Status::kAborted &&
      (was_open || !MayBeForgotten(commit_sent_, context_.env.time))) {
    if (conditional_) return OnWithdrawn();
    const std::string& refusal = replies.at(*decider_).error;
    return refusal.empty() ? Retry() : Fail(Refusal(refusal), {&*decider_, 1});
  }
  if (status != Status::kOk) {  // The participants ask the deciding partition themselves.
    ++context_.counts.uncertain;
    plan_->OnUncertain();
    return Answer(Outcome::Of(Outcome::Status::kUnknown));
  }
  KeepReplies(std::move(replies));
  OnCommitted();
}

// If the decider restarted empty, the participants that have not finished would abort.
bool SpanningTransaction::MayLoseDecision() const {
  const CoordinatorEnvironment& env = context_.env;
  return decider_ && env.may_restart_empty && env.may_restart_empty(*decider_);
}

// The reply may leave before the others finish, because their locks hide the old values.
void SpanningTransaction::OnCommitted() {
  constexpr double kWeight = 1.0 / 32;
  if (decider_) (void)storage::Failpoint("transaction.committed");
  if (decider_ && client_.on_write) {
    client_.on_write(*decider_);
    std::ranges::for_each(prepared_, client_.on_write);
  }
  context_.usual_ms +=
      kWeight * (static_cast<double>(lifetime_.AttemptMs(now_ms())) - context_.usual_ms);
  ++context_.counts.committed;
  plan_->OnCommitted();
  EndWatchesOfReaders();
  ByPartition<PartitionCall> calls;
  if (conditional_) calls[*decider_] = CallTo(*decider_, {.kind = Kind::kFinish});
  for (const uint32_t partition : prepared_) {
    StepRequest finish{.kind = Kind::kFinish};
    // Until the decider has finished, it may verify the others.
    if (conditional_) finish.prepared = {*decider_};
    calls[partition] = CallTo(partition, std::move(finish));
  }
  Send(std::move(calls), kPersistMs, &SpanningTransaction::OnFinished);
  undecided_round_.reset();
  if (!ended_ && !plan_->needs_replies() && !MayLoseDecision())
    Answer(Outcome::Replied(plan_->Reply({})));
}

void SpanningTransaction::EndWatchesOfReaders() {
  for (const PartitionCall::Step& step : client_.call->steps) {
    const std::optional<uint64_t> token = WatchTokenOf(step);
    if (!token) continue;
    const uint32_t partition = context_.env.PartitionOf(step.args[1]);
    if (partition != decider_ && std::ranges::count(prepared_, partition) == 0)
      context_.sender.EndWatch(partition, *token);
  }
}

void SpanningTransaction::OnFinished(Replies replies) {
  const bool all_finished = AllOk(replies);
  const bool all_ran =
      std::ranges::all_of(replies, [](const auto& each) { return each.second.ticket != 0; });
  KeepReplies(std::move(replies));
  CountLookups();
  if (all_ran || !all_finished || ended_ || !MayLoseDecision()) return Conclude(all_finished);
  // A participant has ended the transaction earlier. It has not aborted if the decision still
  // exists.
  ByPartition<PartitionCall> question;
  question[*decider_] = CallTo(*decider_, {.kind = Kind::kResolve});
  Send(std::move(question), kPersistMs, &SpanningTransaction::OnConfirmed);
  undecided_round_.reset();
}

void SpanningTransaction::OnConfirmed(Replies replies) { Conclude(replies.at(*decider_).ok()); }

void SpanningTransaction::Conclude(bool all_finished) {
  if (decider_ && all_finished) {
    (void)storage::Failpoint("transaction.finished");
    Forget();
  }
  if (ended_) return;
  if (!all_finished && MayLoseDecision()) {
    ++context_.counts.uncertain;
    return Answer(Outcome::Of(Outcome::Status::kUnknown));
  }
  plan_->needs_replies() ? AnswerCommitted() : Answer(Outcome::Replied(plan_->Reply({})));
}

void SpanningTransaction::CountLookups() {
  for (const auto& [partition, share] : shares_) {
    if (share.hits + share.misses > 0) context_.env.services.OnLookups(share.hits, share.misses);
  }
}

// A script also comes here if it has only met a lock in its own partition.
void SpanningTransaction::ReportCost() {
  KeySampler* sampler = context_.env.sampler;
  if (sampler == nullptr || shares_.size() < 2) return;
  const auto steps = static_cast<double>(cost_.steps);
  sampler->AddSpanningTransaction(cost_.prefixes,
                                  {steps, static_cast<double>(now_ms() - cost_.began_ms)});
  if (client_.steps) *client_.steps += steps;
}

void SpanningTransaction::Forget() {
  // A step that locks and prepares has no ticket. Only its outcome keeps a repetition from running
  // again, so that must outlast the decision.
  if (!unlocked_.empty()) return context_.sender.Forget(*decider_, id_, prepared_);
  context_.sender.Forget(*decider_, id_);
  for (const uint32_t partition : prepared_) {
    if (conditional_ || shares_[partition].commands > 0) context_.sender.Forget(partition, id_);
  }
}

void SpanningTransaction::AnswerCommitted() {
  ByPartition<std::vector<std::string>> replies;
  for (auto& [partition, share] : shares_) {
    if (share.replies.size() != share.commands) {
      ++context_.counts.uncertain;
      return Answer(Outcome::Of(Outcome::Status::kUnknown, kReplyLostError));
    }
    replies[partition] = std::move(share.replies);
  }
  Answer(Outcome::Replied(plan_->Reply(std::move(replies))));
}

PartitionCall SpanningTransaction::CallTo(uint32_t partition, StepRequest request) {
  request.id = id_;
  request.ticket = shares_[partition].ticket;
  return CallOf(request);
}

PartitionCall SpanningTransaction::LockCall(uint32_t partition, StepRequest request) {
  request.rank = rank_;
  request.write_kind = write_kind_;
  request.replays = plan_->replays();
  request.lock_ttl_ms = static_cast<uint32_t>(LockTtlMs());
  shares_[partition].locks_end_ms = now_ms() + request.lock_ttl_ms;
  request.lock.claim.writes = client_.call->may_write();
  if (const KeySampler* sampler = context_.env.sampler; sampler != nullptr && !request.replays)
    sampler->CollectPrefixes(request.lock.claim.keys, cost_.prefixes);
  PartitionCall call = CallTo(partition, std::move(request));
  call.caller = client_.call->caller;
  call.caller.slot_epoch = context_.env.map.EpochOf(partition);
  call.caller.stale = false;  // Followers take no locks.
  return call;
}

std::string_view SpanningTransaction::WhyTooLarge(const ByPartition<PartitionCall>& calls) const {
  const bool is_large = plan_->is_unbounded();
  const bool fits = std::ranges::all_of(calls, [is_large](const auto& each) {
    return each.second.bytes() <= (is_large ? kExtendedBytesMax : kTransactionBytesMax);
  });
  if (fits) return {};
  return is_large ? commands::kTooMuchAtOnce : kTooLargeToSpanError;
}

void SpanningTransaction::Send(ByPartition<PartitionCall> calls, uint64_t repeat_ms,
                               void (SpanningTransaction::*next)(Replies)) {
  for (const auto& [partition, call] : calls) lifetime_.AddMovedBytes(call.bytes());
  cost_.steps += calls.size();
  if (calls.empty()) return (this->*next)({});
  const auto done = [self = shared_from_this(), next, round = ++rounds_](Replies replies) {
    if (round == self->rounds_) (*self.*next)(std::move(replies));  // Withdraw abandons a round.
  };
  undecided_round_ = context_.sender.Send(std::move(calls), slow_ms() + repeat_ms,
                                          /*may_refuse=*/repeat_ms == 0, done);
}

// For the steps before the decision. Returns false after ending the attempt.
bool SpanningTransaction::Succeeded(const Replies& replies) {
  if (ended_) {  // Steps that were slow have taken locks since its plan regrouped.
    Abort();
    return false;
  }
  for (const auto& [partition, reply] : replies) {
    if (reply.status == Status::kFailed && !IsWorthRetrying(reply.failure)) {
      Fail(Outcome::Of(reply.failure, reply.error), FailedAlike(replies, reply.error));
      return false;
    }
    if (reply.status == Status::kWatchedChanged) {
      Abort();
      Answer(Outcome::Replied(commands::NullArrayReply(client_.call->caller.resp_version)));
      return false;
    }
  }
  if (!AllOk(replies)) Retry();
  return AllOk(replies);
}

void SpanningTransaction::KeepReplies(Replies replies) {
  for (auto& [partition, reply] : replies) {
    Share& share = shares_[partition];
    share.replies = std::move(reply.replies);
    share.hits = reply.hits;
    share.misses = reply.misses;
  }
}

// If an abort is lost, the locks expire.
void SpanningTransaction::Abort() {
  reply_memory_ = {};
  plan_->OnAborted();
  for (const auto& [partition, share] : shares_)
    context_.sender.Send(partition, {.kind = Kind::kAbort, .id = id_});
}

void SpanningTransaction::Retry() {
  constexpr int kAttemptsAtOnce = 16;
  if (attempts_ >= kAttemptsMin && slow_ms() - began_slow_ms_ >= kPersistMs)
    return Fail(Outcome::Of(Outcome::Status::kNotExecuted, kAttemptsFailedError));
  Abort();
  ++context_.counts.retried;
  if (!unlocked_.empty()) context_.careful_until_ms = now_ms() + kCarefulMs;
  lifetime_.OnRetry(now_ms());
  if (attempts_ < kAttemptsAtOnce) return Attempt();
  context_.sender.After(1, [self = shared_from_this()] { self->Attempt(); });
}

void SpanningTransaction::Fail(Outcome outcome, std::span<const uint32_t> partitions) {
  Abort();
  const size_t wanted = resp::WantedMemoryOf(outcome.reply);
  const bool may_wait = wanted != 0 && now_ms() < cost_.began_ms + kRoomWaitMs;
  if (may_wait || (outcome.status == Outcome::Status::kRefused && plan_->Shrink())) {
    commit_.clear();
    shares_.clear();
    return context_.sender.AfterRoom(wanted, cost_.began_ms + kRoomWaitMs,
                                     [self = shared_from_this()] {
                                       self->began_slow_ms_ = self->slow_ms();
                                       self->Attempt();
                                     });
  }
  plan_->OnFailed(partitions);
  Answer(std::move(outcome));
}

void SpanningTransaction::Answer(Outcome outcome) {
  assert(!ended_);
  ended_ = true;
  reply_memory_ = {};
  ReportCost();
  client_.answer(std::move(outcome));
}

}  // namespace server
