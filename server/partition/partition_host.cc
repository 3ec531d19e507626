#include "server/partition/partition_host.h"

#include <algorithm>
#include <cassert>

#include "server/call/replies.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/partition/refusals.h"
#include "server/partition/replica_id.h"
#include "storage/disk/failpoint.h"

namespace server {
namespace {

// Tokens of waiters: connections have their own numbers, held replies have this bit set.
constexpr uint64_t kHeldBit = uint64_t{1} << 63;

constexpr uint64_t kQuietTickMs = 1000;

using commands::ErrorReply;

}  // namespace

PartitionHost::PartitionHost(const Options& options, const Environment& environment)
    : options_(options),
      environment_(environment),
      partition_(options.partition, *this, environment.transport, MakeLog()),
      verifier_(partition_, options.partition.raft.id,
                [this](raft::NodeId to, const std::string& report) {
                  environment_.owner.SendDigest(*this, to, report);
                }),
      loaded_keys_(std::make_shared<std::atomic<uint64_t>>(0)),
      keys_to_load_(std::make_shared<std::atomic<uint64_t>>(0)),
      alive_(std::make_shared<bool>(true)),
      blocked_(partition_,
               [this](const Gate& gate, std::string reply, Deferred command) {
                 AnswerWhenOpen(gate, std::move(reply), std::move(command));
               }),
      live_{.election_wait_ms = options.election_wait_ms,
            .checkpoint_log_bytes = options.checkpoint_log_bytes,
            .reads_by_round = options.partition.reads_by_round,
            .thresholds = options.partition.thresholds,
            .eviction = {}} {
  if (environment_.store != nullptr) {
    checkpointer_ =
        std::make_unique<Checkpointer>(partition_, *environment_.store, environment_.executor);
  }
}

PartitionHost::~PartitionHost() { *alive_ = false; }

std::unique_ptr<raft::LogStorage> PartitionHost::MakeLog() {
  if (environment_.log == nullptr) {
    auto log = std::make_unique<NoLog>();
    no_log_ = log.get();
    return log;
  }
  auto log = std::make_unique<PartitionLog>(*environment_.log, options_.partition.id);
  shared_log_ = log.get();
  return log;
}

void PartitionHost::LoadCheckpoint(std::function<void(std::shared_ptr<LoadedCheckpoint>)> done) {
  auto loaded = std::make_shared<LoadedCheckpoint>();
  // A copy, since it is another thread that loads: what was loaded counts as used now.
  const storage::AccessClock* clock = partition_.access_clock();
  environment_.executor.Run(
      [loaded, store = environment_.store, id = id(), count = loaded_keys_, total = keys_to_load_,
       now = clock == nullptr ? storage::AccessClock() : *clock] {
        if (storage::Failpoint("checkpoint.load")) {
          loaded->error = "failpoint checkpoint.load";
          return;
        }
        auto reader = store->NewReader(id);
        if (!reader) {
          if (reader.error().code != storage::Code::kNotFound) loaded->error = reader.error().what;
          return;
        }
        const storage::CheckpointInfo& info = (*reader)->info();
        total->store(info.keys);
        auto keyspace = std::make_unique<storage::Keyspace>(info.hash_seed);
        keyspace->set_access_clock(&now);
        auto loader = storage::Loader::Begin(*keyspace);
        uint64_t keys = 0;
        while (true) {
          auto row = (*reader)->Next();
          storage::Status status;
          if (row && *row) status = loader->Add(**row);
          if (!row || !status) {
            loaded->error = row ? status.error().what : row.error().what;
            return;
          }
          if (!*row) break;
          if (++keys % 1024 == 0) count->store(keys, std::memory_order_relaxed);
        }
        loader.reset();
        keyspace->set_access_clock(nullptr);
        count->store(keys);
        loaded->snapshot = info.snapshot;
        loaded->keyspace = std::move(keyspace);
      },
      [loaded, done = std::move(done), alive = alive_] {
        if (*alive) done(loaded);
      });
}

void PartitionHost::Load() {
  if (environment_.store == nullptr)
    return StartReplica({.last = {}, .configuration = options_.initial});
  LoadCheckpoint([this](const std::shared_ptr<LoadedCheckpoint>& loaded) {
    if (!loaded->error.empty()) {
      // Starting without it would forget acknowledged writes.
      return Lose("cannot load its checkpoint: " + loaded->error);
    }
    if (loaded->keyspace) partition_.ReplaceKeyspace(std::move(loaded->keyspace));
    if (loaded->snapshot.last.index == 0 || options_.recreated) {
      loaded->snapshot.configuration = options_.initial;
    }
    if (checkpointer_) checkpointer_->set_newest(loaded->snapshot.last);
    StartReplica(loaded->snapshot);
  });
}

void PartitionHost::StartReplica(const raft::SnapshotInfo& snapshot) {
  const storage::SharedLog::Recovered& recovered = options_.recovered;
  if (options_.recreated && recovered.corrupt) {
    // It goes on from its checkpoint alone, and its log is sound from here on.
    options_.recovered = {};
    if (environment_.log != nullptr) environment_.log->Reset(id(), snapshot.last, {});
  }
  if (options_.recreated && shared_log_ != nullptr) {
    shared_log_->IgnoreConfigurationsTo(recovered.last.index);
  }
  raft::Replica::Restored restored;
  restored.hard_state = recovered.hard_state;
  restored.snapshot = snapshot;
  restored.last = recovered.last;
  restored.executed = snapshot.last.index;
  if (restored.hard_state.term < snapshot.last.term) {
    // A term is stored before anything is promised in it, so a member of a group whose log knows
    // none has lost its votes.
    const bool sole = snapshot.configuration.voters.size() == 1;
    if (!sole && restored.hard_state.term == 0) {
      return Lose("has a checkpoint, and its log is gone");
    }
    // Else the term was on its way to the log when its first entries were; or no log is kept at
    // all.
    restored.hard_state = {.term = snapshot.last.term};
  }
  if (!LogContinues(snapshot.last)) {
    // The log ends below its checkpoint or conflicts with it. Either the process stopped between
    // ingesting a snapshot and resetting the log, or no log is kept.
    restored.last = snapshot.last;
    if (environment_.log != nullptr && recovered.last != snapshot.last) {
      environment_.log->Reset(id(), snapshot.last);
    }
  } else if (recovered.start.index > snapshot.last.index) {
    return Lose("has a gap between its checkpoint at " + std::to_string(snapshot.last.index) +
                " and its log from " + std::to_string(recovered.start.index + 1));
  }
  // The snapshot's term may have reached the disk before the hard state that adopted it. No vote of
  // ours can have left in a term that was not stored.
  if (restored.hard_state.term < restored.last.term) {
    restored.hard_state = {.term = restored.last.term, .voted_for = raft::kNobody};
  }
  partition_.Start(restored);
  // Who are its members may have been among what cannot be read.
  if (shared_log_ != nullptr && shared_log_->unreadable()) {
    return Lose("cannot read its log: " + *shared_log_->unreadable());
  }
  environment_.owner.OnActive(*this);
  environment_.owner.OnRoleChanged(*this);
  RunWaiting();
}

void PartitionHost::SetLive(const Live& live) {
  quiet_ = false;
  live_ = live;
  partition_.set_reads_by_round(live.reads_by_round);
  partition_.set_thresholds(live.thresholds);
  partition_.set_eviction(live.eviction, live.evictions_at_once);
}

// Whether what the log holds goes on from this checkpoint, or there is none to go on from.
bool PartitionHost::LogContinues(const raft::Position& checkpoint) const {
  if (checkpoint.index == 0) return true;
  const storage::SharedLog::Recovered& recovered = options_.recovered;
  if (environment_.log == nullptr || recovered.last.index <= checkpoint.index) return false;
  const std::optional<raft::Term> term = environment_.log->TermAt(id(), checkpoint.index);
  return !term || *term == checkpoint.term;
}

// A leader that nobody can be sent to yet is as good as none.
Admission PartitionHost::AdmitDeferred(const Deferred& command) {
  const Admission admission =
      partition_.Admit(*command.command, command.stale, partition_.monotonic_ms());
  const bool nowhere =
      admission == Admission::kMoved &&
      environment_.owner.MovedError(command.slot, partition_.leader(), command.encrypted).empty();
  return nowhere ? Admission::kNoLeader : admission;
}

void PartitionHost::Submit(Deferred command) {
  quiet_ = false;
  const Admission admission = AdmitDeferred(command);
  if (waiting_.empty() && admission != Admission::kNoLeader) return RunDeferred(std::move(command));
  // First come, first served: what came earlier runs earlier.
  if (waiting_.size() >= options_.waiting_commands_max ||
      waiting_bytes_ + command.bytes > options_.waiting_bytes_max) {
    return command.answer(ErrorReply(kClusterDownError));
  }
  waiting_bytes_ += command.bytes;
  command.deadline_ms = partition_.monotonic_ms() + static_cast<uint64_t>(live_.election_wait_ms);
  waiting_.push_back(std::move(command));
}

void PartitionHost::RunDeferred(Deferred command) {
  environment_.owner.OnActive(*this);
  const Admission admission = AdmitDeferred(command);
  switch (admission) {
    case Admission::kYes:
      break;
    case Admission::kMoved:
      if (environment_.owner.TakeElsewhere(*this, partition_.leader(), command)) return;
      return command.answer(ErrorReply(
          environment_.owner.MovedError(command.slot, partition_.leader(), command.encrypted)));
    case Admission::kNoLeader:
      return command.answer(ErrorReply(kClusterDownError));
    case Admission::kLoading:
      return command.answer(ErrorReply(kLoadingError));
    default:
      return command.answer(ErrorReply(RefusalText(admission)));
  }
  // True for DEBUG OBJECT in a transaction: clients that wait for keys are served when that is
  // over.
  const bool is_nested = std::exchange(running_, true);
  const bool may_block =
      command.call && !command.call->transaction && (command.command->flags & kBlocking) != 0;
  if (may_block) {
    blocked_.Run(std::move(command));
  } else {
    std::string reply;
    const Gate gate = command.run(partition_, reply);
    AnswerWhenOpen(gate, std::move(reply), std::move(command));
  }
  running_ = is_nested;
  if (!is_nested) ServeBlocked();
}

void PartitionHost::AnswerWhenOpen(const Gate& gate, std::string reply, Deferred command) {
  if (partition_.IsOpen(gate)) return command.answer(std::move(reply));
  const uint64_t token = kHeldBit | ++last_held_;
  partition_.AddWaiter(gate, token);
  held_.emplace(token, Held{gate, std::move(reply), std::move(command.answer)});
}

void PartitionHost::RunWaiting() {
  while (!waiting_.empty()) {
    Deferred& first = waiting_.front();
    if (AdmitDeferred(first) == Admission::kNoLeader) return;
    waiting_bytes_ -= first.bytes;
    Deferred command = std::move(first);
    waiting_.pop_front();
    RunDeferred(std::move(command));
  }
}

void PartitionHost::ExpireWaiting(uint64_t monotonic_ms) {
  while (!waiting_.empty() && waiting_.front().deadline_ms <= monotonic_ms) {
    waiting_bytes_ -= waiting_.front().bytes;
    const auto answer = std::move(waiting_.front().answer);
    waiting_.pop_front();
    answer(ErrorReply(kClusterDownError));
  }
}

void PartitionHost::OnMessage(raft::NodeId from, const raft::Message& message) {
  if (!partition_.started()) return;  // What was lost here is sent again.
  // Commands may wait for the lease that an answer brings.
  if (waiting_.empty() && !active_mark && partition_.TakeQuietly(from, message)) return;
  quiet_ = false;
  environment_.owner.OnActive(*this);
  if (const auto* reply = std::get_if<raft::SnapshotReply>(&message)) {
    if (sender_ && sender_->follower() == from) sender_->OnReply(*reply);
  }
  partition_.OnMessage(from, message);
}

void PartitionHost::OnLinkBroken(raft::NodeId node) {
  if (sender_ && NodeOf(sender_->follower()) == node) sender_->OnLinkBroken();
}

uint64_t PartitionHost::entries_to_apply() const {
  if (lost_) return 0;
  if (!partition_.started()) return UINT64_MAX;
  const raft::Replica& replica = partition_.replica();
  return replica.core().last().index - std::min(replica.executed(), replica.core().last().index);
}

void PartitionHost::Lose(const std::string& reason) {
  if (!std::exchange(lost_, true)) environment_.owner.OnLost(*this, reason);
}

std::vector<Deferred> PartitionHost::Close() {
  if (partition_.started()) ServeWaiters();
  verifier_.Abandon();
  for (const auto& [token, held] : std::exchange(held_, {})) {
    held.answer(ErrorReply(kUncertainError));
  }
  blocked_.EndAll(kUnblockedError, /*stale_too=*/true);
  waiting_bytes_ = 0;
  const auto waiting = std::exchange(waiting_, {});
  return {waiting.begin(), waiting.end()};
}

void PartitionHost::Tick(uint64_t monotonic_ms) {
  partition_.Tick(monotonic_ms);
  if (!partition_.started()) return;
  if (shared_log_ != nullptr && shared_log_->unreadable()) {
    return Lose("cannot read its log: " + *shared_log_->unreadable());
  }
  environment_.owner.OnActive(*this);
  if (sender_) {
    sender_->Tick(monotonic_ms);
    if (!partition_.IsLeader()) sender_.reset();
  }
  DropLateReceiver();
  verifier_.Tick(monotonic_ms);
  RunWaiting();
  ExpireWaiting(monotonic_ms);
  blocked_.Tick(monotonic_ms);
  WatchLogHolds(monotonic_ms);
  MaybeCheckpoint();
  WatchLeader(monotonic_ms);
  Reconfigure(monotonic_ms);
  quiet_ = HasNothingToWaitFor();
  quiet_last_ = partition_.replica().core().last().index;
  full_tick_at_ms_ = monotonic_ms + kQuietTickMs;
}

bool PartitionHost::HasNothingToWaitFor() const {
  const raft::Core& core = partition_.replica().core();
  const bool members_are_right = core.role() != raft::Role::kLeader || wanted_.empty() ||
                                 settled_revision() == wanted_revision_;
  return IsAtRest() && members_are_right && partition_.idle() && waiting_.empty() &&
         blocked_.empty() && !sender_ && !receiver_ && !checkpoint_running() &&
         !checkpoint_wanted_ && !rebuilding_ && !recreated_ && !verifier_.running() &&
         !verifier_.digesting();
}

bool PartitionHost::IsAtRest() const {
  const raft::Core& core = partition_.replica().core();
  if (core.role() == raft::Role::kLeader) return !core.transferring();
  return core.HearsItsLeader(partition_.monotonic_ms());
}

bool PartitionHost::TickQuietly(uint64_t monotonic_ms) {
  if (!quiet_ || active_mark || monotonic_ms >= full_tick_at_ms_) return false;
  const raft::Core& core = partition_.replica().core();
  if (core.last().index != quiet_last_) return false;
  if (core.role() == raft::Role::kFollower) return core.HearsItsLeader(monotonic_ms);
  return partition_.BeatQuietly();
}

bool PartitionHost::WantsTick(uint64_t monotonic_ms) const {
  if (!partition_.started() || !waiting_.empty() || sender_ || receiver_) return true;
  if (!blocked_.empty()) return true;
  return partition_.replica().core().WantsTick(monotonic_ms);
}

void PartitionHost::Flush() {
  ServeBlocked();  // What a leader's entries have changed here, for readers of followers.
  partition_.Flush();
  // It may have been told to hand over, or to suspect its leader.
  quiet_ = quiet_ && IsAtRest();
  // Somebody leads now, perhaps, or proves it again: what waits for that goes on in this turn.
  if (!waiting_.empty()) {
    RunWaiting();
    partition_.Flush();
  }
  // A long backlog is applied in pieces, and the loop turns in between.
  if (partition_.started() && partition_.replica().HasMoreToApply()) {
    environment_.owner.OnActive(*this);
  }
  if (no_log_ != nullptr) {
    // Nothing is written, so all is stored; what follows from that may be stored again.
    while (const std::optional<uint64_t> ticket = no_log_->TakeStored()) {
      partition_.OnStored(*ticket);
      partition_.Flush();
    }
  }
}

void PartitionHost::OnLogSafe(uint64_t sequence) {
  if (shared_log_ == nullptr) return;
  const std::optional<uint64_t> ticket = shared_log_->TakeStored(sequence);
  if (!ticket) return;
  quiet_ = false;
  partition_.OnStored(*ticket);
  environment_.owner.OnActive(*this);
}

void PartitionHost::AddConnectionWaiter(const Gate& gate, uint64_t connection) {
  assert((connection & kHeldBit) == 0);
  quiet_ = false;
  partition_.AddWaiter(gate, connection);
}

void PartitionHost::ServeWaiters() {
  std::vector<uint64_t> tokens;
  std::swap(tokens, ready_);
  tokens.clear();
  partition_.TakeReady(tokens);
  std::vector<uint64_t> connections;
  for (const uint64_t token : tokens) {
    if ((token & kHeldBit) == 0) {
      connections.push_back(token);
    } else if (const auto found = held_.find(token); found != held_.end()) {
      const Held held = std::move(found->second);
      held_.erase(found);
      held.answer(held.reply);
    }
  }
  if (!connections.empty()) environment_.owner.OnReady(connections);
  std::swap(tokens, ready_);
}

void PartitionHost::OnGatesOpened(Partition&) { environment_.owner.OnGatesOpened(*this); }

void PartitionHost::OnGatesFailed(Partition&, raft::Index above, GateFailure failure) {
  const std::string_view error =
      failure == GateFailure::kUnknown ? kUncertainError : kNotExecutedError;
  std::vector<std::function<void(std::string)>> failed;
  std::erase_if(held_, [&](auto& entry) {
    if (!entry.second.gate.FailsAbove(above)) return false;  // Its waiter stays as well.
    failed.push_back(std::move(entry.second.answer));
    return true;
  });
  for (const auto& answer : failed) answer(ErrorReply(error));
  environment_.owner.OnGatesFailed(*this, above, failure);
}

void PartitionHost::OnRoleChanged(Partition&) {
  quiet_ = false;
  if (!partition_.serving()) blocked_.EndAll(kUnblockedError, /*stale_too=*/false);
  environment_.owner.OnRoleChanged(*this);
  environment_.owner.OnActive(*this);
}

void PartitionHost::OnForgot(Partition&) {
  Lose("its log ends before what this replica has acknowledged to its leader");
}

// Without a log that is what comes of a truncation: what ran before is on no disk, and in memory
// only what followers may ask for.
void PartitionHost::OnEntryGone(Partition&, raft::Index index) {
  if (shared_log_ != nullptr && shared_log_->unreadable()) {
    return Lose("cannot read its log: " + *shared_log_->unreadable());
  }
  Lose("has to run entry " + std::to_string(index) + ", which is neither in memory nor in a log");
}

void PartitionHost::OnStateLost(Partition&, raft::Index last_kept) {
  environment_.owner.Report(*this, false,
                            "rebuilds its keyspace: entries above " + std::to_string(last_kept) +
                                " were replaced by a new leader's");
  if (checkpointer_) checkpointer_->Abort();
  Rebuild();
}

// The newest checkpoint, then the log again: the replica applies what is above.
void PartitionHost::Rebuild() {
  if (std::exchange(rebuilding_, true)) {
    rebuild_again_ = true;
    return;
  }
  LoadCheckpoint([this](const std::shared_ptr<LoadedCheckpoint>& loaded) {
    rebuilding_ = false;
    if (std::exchange(rebuild_again_, false)) return Rebuild();
    if (!loaded->error.empty()) {
      return Lose("cannot load its checkpoint: " + loaded->error);
    }
    if (!partition_.replica().rebuilding()) return;  // A snapshot came in the meantime.
    if (!loaded->keyspace) {
      loaded->keyspace = std::make_unique<storage::Keyspace>(partition_.keyspace().hash_seed());
    }
    // A received snapshot may have come first, and be the checkpoint that was loaded.
    if (!partition_.replica().rebuilding()) return;
    if (loaded->snapshot.last.index > partition_.replica().core().commit()) {
      Install(std::move(loaded->keyspace), loaded->snapshot);
    } else {
      partition_.Rebuilt(std::move(loaded->keyspace), loaded->snapshot.last.index);
    }
    environment_.owner.OnActive(*this);
  });
}

}  // namespace server
