#include "server/partition/replica/snapshots.h"

#include <algorithm>

#include "raft/core/quorum.h"
#include "server/partition/replica/memory_shortage.h"
#include "server/partition/replica/replica_id.h"

namespace server {

Snapshots::Snapshots(HostStatus& status, Partition& partition, CheckpointSaver* saver,
                     CheckpointLoader& loader, LogRetention& retention,
                     const HostEnvironment& environment, size_t chunk_bytes)
    : status_(status),
      partition_(partition),
      saver_(saver),
      loader_(loader),
      retention_(retention),
      store_(environment.store),
      executor_(environment.executor),
      transport_(environment.transport),
      limits_(environment.limits),
      logged_(environment.log != nullptr),
      chunk_bytes_(chunk_bytes),
      permit_(environment.limits == nullptr ? nullptr : &environment.limits->snapshots) {}

void Snapshots::Tick(uint64_t monotonic_ms) {
  // The core repeats its request with each heartbeat that the follower answers.
  constexpr uint64_t kRequestTimeoutMs = 1000;
  if (sender_) sender_->Tick(monotonic_ms);
  DropFinishedSender();
  RetryUnserved();
  if (!sender_ && monotonic_ms - requested_ms_ > kRequestTimeoutMs) permit_.Return();
  if (receiver_) receiver_->Tick(monotonic_ms);
  DropKeptIfUseless();
  DropLateReceiver();
  // The snapshot may be on disk, where it would pass for committed.
  if (committing() && !receiver_) status_.Lose("cannot install a snapshot that its leader awaits");
}

// A sender cannot be destroyed inside its own callback, so it stays until the next call of this.
void Snapshots::DropFinishedSender() {
  if (!sender_) return;
  const bool runs = !sender_->ended() && sender_->term() == state_.term();
  if (runs && MayNeedSnapshot(sender_->follower())) return;
  sender_.reset();
  permit_.Return();
}

// The core waits for a transfer's result without a deadline, because only the sender sees progress.
// So no follower may wait without a sender.
void Snapshots::RetryUnserved() {
  for (const raft::Progress& follower : state_.core().followers()) {
    if (follower.state == raft::Progress::State::kSnapshot && follower.id != sending_to())
      state_.replica().SnapshotSent(follower.id, false);
  }
}

// A follower ignores a snapshot that it is loading already, and then continues from the log.
bool Snapshots::MayNeedSnapshot(raft::NodeId follower) const {
  const auto& followers = state_.core().followers();
  const auto found = std::ranges::find(followers, follower, &raft::Progress::id);
  return state_.IsLeader() && found != followers.end() &&
         (found->state != raft::Progress::State::kReplicate ||
          status_.shortage().IsFollowerShort(follower));
}

// Without a log on disk, the entries after a checkpoint exist only in a bounded window and the
// spool. TermAt alone does not tell: the log remembers the term of an installed snapshot for ever.
bool Snapshots::LogReachesCheckpoint() const {
  const raft::Position newest = saver_->newest();
  const raft::Log& log = state_.core().log();
  if (newest.index < retention_.readable_after()) return false;
  return newest.index != 0 && log.TermAt(newest.index) == newest.term;
}

// Whether the entry is committed as soon as the follower has it, and cannot be without a snapshot.
bool Snapshots::CommitsOnlyWith(raft::NodeId follower, raft::Index index) const {
  const raft::Core& core = state_.core();
  const auto progress = [&](raft::NodeId id) {
    return std::ranges::find(core.followers(), id, &raft::Progress::id);
  };
  const auto follows_log = [&](raft::NodeId id) {
    return id == core.id() ||
           (core.IsActive(id) && progress(id)->state == raft::Progress::State::kReplicate);
  };
  const auto will_have_it = [&](raft::NodeId id) {
    return id == follower || (id == core.id() ? core.log().stored() : progress(id)->match) >= index;
  };
  return !raft::IsQuorum(core.configuration(), follows_log) &&
         raft::IsQuorum(core.configuration(), will_have_it);
}

// A checkpoint waits for a commit, which may wait for the follower that needs the checkpoint. The
// snapshot then replicates the entries, as an append would. Returns true once it can be sent.
bool Snapshots::PrepareUncommitted(raft::NodeId follower) {
  const std::optional<raft::Position> last = saver_->uncommitted();
  if (logged_ || !last || !CommitsOnlyWith(follower, last->index)) return false;
  // A follower of 0.4.0 could vote in a later term while it loads the snapshot.
  if (status_.owner().ProtocolVersionOf(NodeOf(follower)) <= kProtocolOf040) return false;
  if (last->term == state_.term()) return saver_->IngestEarly();
  // Copies commit only an entry of the present term. Raft paper §5.4.2.
  if (state_.executed() >= state_.core().first_own()) {
    saver_->Abort();
    checkpoint_wanted_ = true;
  }
  return false;
}

// A move adds a replica on a node that had none. It is less urgent than restoring a replica.
bool Snapshots::IsMove(raft::NodeId follower) const {
  const raft::Configuration& members = state_.core().configuration();
  if (members.IsVoter(follower)) return false;
  return std::none_of(members.voters.begin(), members.voters.end(),
                      [&](raft::NodeId voter) { return NodeOf(voter) == NodeOf(follower); });
}

void Snapshots::SendTo(raft::NodeId follower) {
  constexpr uint64_t kLoadWaitMs = 500;
  // Only one transfer runs at a time. The core asks again for other followers.
  DropFinishedSender();
  // A follower that has just received a snapshot rejects appends until it has loaded it.
  const bool loads =
      follower == delivered_to_ && state_.monotonic_ms() < delivered_ms_ + kLoadWaitMs;
  if (sender_ || store_ == nullptr || loads || state_.monotonic_ms() < send_due_ms_) {
    return state_.replica().SnapshotSent(follower, false);
  }
  // Moves have their own limits, and may be so slow that they would block the restores.
  requested_ms_ = state_.monotonic_ms();
  if (!IsMove(follower) && !permit_.Admit()) {
    return state_.replica().SnapshotSent(follower, false);
  }
  const bool is_early = saver_->ingests_early();
  checkpoint_wanted_ = !is_early && (saver_->damaged() || (!logged_ && !LogReachesCheckpoint()));
  if ((checkpoint_wanted_ || is_early) && !PrepareUncommitted(follower)) {
    retention_.HoldLogFor(follower, state_.executed());
    return state_.replica().SnapshotSent(follower, false);
  }
  if (!status_.owner().AdmitBulk(follower)) {
    return state_.replica().SnapshotSent(follower, false);
  }
  status_.Report("sends a snapshot to=" + std::to_string(follower));
  retention_.HoldLogFor(follower, (is_early ? *saver_->uncommitted() : saver_->newest()).index);
  SnapshotSender::Pace pace;
  if (IsMove(follower)) {
    permit_.Return();  // It was taken for another follower, which must wait for this transfer.
    pace = [this](size_t bytes) { return status_.owner().TakeMoveBytes(bytes); };
  }
  sender_ = std::make_unique<SnapshotSender>(
      SnapshotSender::Options{
          .partition = state_.id(),
          .follower = follower,
          .term = state_.term(),
          .transfer = ++last_transfer_,
          .chunk_bytes = chunk_bytes_,
          .expands = status_.owner().ProtocolVersionOf(NodeOf(follower)) <= kProtocolOf040},
      *store_, executor_,
      [this](raft::NodeId to, raft::SnapshotChunk chunk) {
        transport_.Send(to, std::move(chunk));
        status_.RequestFlush();
      },
      std::move(pace), [this, follower](bool ok) { OnSent(follower, ok); });
}

void Snapshots::OnSent(raft::NodeId follower, bool ok) {
  permit_.Return();
  delivered_to_ = ok ? follower : raft::kNobody;
  delivered_ms_ = state_.monotonic_ms();
  if (sender_->read_error() && state_.keyspace().has_cold_values()) {
    constexpr uint64_t kRepairMs = 2000;  // The next checkpoint may have the value again.
    send_due_ms_ = state_.monotonic_ms() + kRepairMs;
  }
  if (const auto& error = sender_->read_error()) {
    // Each retry would fail in the same way. The keyspace is intact.
    status_.owner().Report(status_.host(), /*error=*/true,
                           "cannot read its checkpoint, and writes a new one: " + error->what);
    saver_->MarkDamaged();
  } else {
    status_.owner().OnBulkEnded(follower, ok);
  }
  state_.replica().SnapshotSent(follower, ok);
  status_.RequestFlush();
}

void Snapshots::OnReply(raft::NodeId from, const raft::SnapshotReply& reply) {
  if (sender_ && sender_->follower() == from) sender_->OnReply(reply);
}

// The follower cannot apply the entries that have shrunk the data, so it gets their result. It
// repeats its report every second.
void Snapshots::OnFollowerShort(raft::NodeId follower, uint64_t free_bytes) {
  constexpr uint64_t kRetryMs = 10'000;
  status_.shortage().OnFollowerShort(follower);
  if (saver_ == nullptr || sender_ || !state_.serving() || !MayNeedSnapshot(follower)) return;
  const bool has_just_sent = delivered_ms_ != 0 && state_.monotonic_ms() < delivered_ms_ + kRetryMs;
  const storage::Keyspace& keyspace = state_.keyspace();
  const size_t for_disk = saver_->placing().places ? keyspace.tally().movable_bytes : 0;
  if (has_just_sent || keyspace.memory_bytes() - for_disk >= free_bytes) return;
  if (fitting_index_ == 0 || fitting_index_ > state_.executed()) fitting_index_ = state_.executed();
  if (saver_->newest().index < fitting_index_) {
    if (!saver_->running()) WantCheckpoint();
    return;
  }
  SendTo(follower);
  if (sender_) fitting_index_ = 0;
}

// Without a keyspace, any snapshot that is newer than the checkpoint may fit.
raft::Index Snapshots::UselessUpTo() const {
  return status_.shortage().active() ? saver_->newest().index : partition_.commit();
}

void Snapshots::OnLinkBroken(raft::NodeId node) {
  if (sender_ && NodeOf(sender_->follower()) == node) sender_->OnLinkBroken();
}

void Snapshots::OnChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) {
  if (store_ == nullptr) return;
  chunk_ms_ = state_.monotonic_ms();
  const auto reply = [this, from, term = chunk.term, transfer = chunk.transfer](uint64_t sequence,
                                                                                bool accepted) {
    transport_.Send(
        from, raft::SnapshotReply{
                  .term = term, .transfer = transfer, .sequence = sequence, .accepted = accepted});
    status_.RequestFlush();
  };
  if (receiver_ && receiver_->Continues(chunk)) return Receive(chunk);
  // Ignore a resend of the snapshot being loaded. A refusal would trigger another resend at once.
  if (loading_index_ != 0 && chunk.info.last.index == loading_index_) return;
  // The log may continue from that snapshot or from the kept checkpoint, and make this one
  // needless.
  if (loading() || committing() || kept_) {
    refuse_ignored_ = [reply] { reply(0, false); };
    return;
  }
  // A snapshot that did not fit is ignored too.
  if (chunk.info.last.index > partition_.commit() && chunk.info.last.index <= UselessUpTo()) return;
  if (chunk.sequence != 0 || (receiver_ && receiver_->Replaces(chunk))) return reply(0, false);
  // A snapshot must not roll state back.
  if (chunk.info.last.index <= UselessUpTo()) {
    return reply(0, false);
  }
  status_.Report("receives a snapshot index=" + std::to_string(chunk.info.last.index));
  last_before_transfer_ = state_.core().last().index;
  saver_->Abort();
  // The snapshot may replace our checkpoint on disk, so an incremental checkpoint would have the
  // wrong base.
  saver_->set_full_next(true);
  receiver_ = std::make_unique<SnapshotReceiver>(
      state_, *store_, executor_, chunk, reply,
      [this](const raft::SnapshotInfo& info) { InstallReceived(info); }, saver_->placing().places);
  Receive(chunk);
}

void Snapshots::Receive(const raft::SnapshotChunk& chunk) {
  receiver_->OnChunk(chunk);
  if (chunk.done && !receiver_->failed()) arrived_index_ = chunk.info.last.index;
}

void Snapshots::RefuseIgnored() {
  if (refuse_ignored_) std::exchange(refuse_ignored_, nullptr)();
}

bool Snapshots::OnOffered(raft::NodeId node, const raft::Position& position) {
  const raft::Core& core = state_.core();
  if (position.index > core.commit() || position.index < retention_.readable_after() ||
      state_.TermAt(position.index) != position.term)
    return false;
  for (const raft::NodeId learner : core.configuration().learners) {
    if (NodeOf(learner) == node) retention_.HoldLogFor(learner, position.index);
  }
  return true;
}

void Snapshots::OnOfferAnswered(raft::NodeId node, const raft::Position& position,
                                bool is_accepted) {
  DropKeptIfUseless();
  if (!kept_ || position != kept_->last || node != NodeOf(state_.leader())) return;
  if (!is_accepted) return DropKept();
  status_.Report("continues from its own checkpoint index=" + std::to_string(position.index));
  const raft::SnapshotInfo info = *kept_;
  kept_.reset();
  saver_->set_full_next(true);
  InstallReceived(info);
}

// Quorum loss recovery may reuse terms, but no ids. So a position means the same only to a leader
// that the checkpoint knows.
void Snapshots::DropKeptIfUseless() {
  constexpr uint64_t kAnswerWithinMs = 3000;  // The offer or its answer may be lost.
  if (!kept_ || state_.leader() == raft::kNobody) return;
  if (kept_until_ms_ == 0) kept_until_ms_ = state_.slow_ms() + kAnswerWithinMs;
  if (!kept_->configuration.IsMember(state_.leader()) || state_.core().last().index != 0 ||
      state_.slow_ms() > kept_until_ms_)
    DropKept();
}

void Snapshots::DropKept() {
  kept_.reset();
  saver_->set_full_next(true);
  const auto dropped = std::make_shared<storage::Status>();
  executor_.Run(
      [dropped, store = store_, id = state_.id()] { *dropped = store->DropPartition(id); },
      lifetime_.Guard([this, dropped] {
        if (!*dropped) status_.Lose("cannot remove an old checkpoint: " + dropped->error().what);
      }));
  RefuseIgnored();
}

bool Snapshots::UnloadIfLimited() {
  if (status_.shortage().active()) return true;
  const bool is_limited = limits_ != nullptr && limits_->has_process_limit;
  if (!is_limited || state_.IsLeader()) return false;
  saver_->Abort();
  state_.replica().Unload();
  auto empty = std::make_unique<storage::Keyspace>(state_.keyspace().hash_seed());
  std::shared_ptr<storage::Keyspace> old = partition_.ReplaceKeyspace(std::move(empty));
  executor_.Run([old = std::move(old)]() mutable { old.reset(); }, [] {});
  return true;
}

void Snapshots::InstallReceived(const raft::SnapshotInfo& info) {
  loading_index_ = info.last.index;
  const auto on_loaded = [this, info, unloaded = UnloadIfLimited()](LoadedCheckpoint& loaded) {
    loading_index_ = 0;
    receiver_.reset();
    RefuseIgnored();
    if (loaded.needed_bytes != 0) {
      saver_->set_newest(loaded.snapshot.last);
      if (state_.replica().rebuilding() || state_.replica().WantsSnapshot(loaded.snapshot))
        status_.shortage().Begin(loaded.needed_bytes, std::move(loaded.largest));
      return;
    }
    if (!loaded.error.empty() || !loaded.keyspace) {
      return status_.Lose("cannot load a received snapshot: " + loaded.error);
    }
    // The log may have caught up while the snapshot was on its way.
    if (state_.replica().WantsSnapshot(loaded.snapshot)) {
      Install(std::move(loaded.keyspace), loaded.snapshot);
    } else {
      saver_->set_newest(loaded.snapshot.last);
      if (unloaded && state_.replica().rebuilding()) {
        partition_.ReplaceKeyspace(std::move(loaded.keyspace));
        state_.replica().Rebuilt(loaded.snapshot.last.index);
        status_.shortage().End();
      }
    }
    status_.RequestFlush();
  };
  loader_.Load(on_loaded, {status_.shortage().memory()});
}

// Drops a transfer that has failed, that the log has overtaken, or whose leader is gone. It would
// otherwise block checkpoints forever. Silence alone proves nothing, because moves are paced.
void Snapshots::DropLateReceiver() {
  constexpr uint64_t kOrphanTimeoutMs = 10'000;
  if (!receiver_ || loading_index_ != 0) return;
  const bool has_sender =
      receiver_->term() == state_.term() && partition_.leader() != raft::kNobody;
  const bool is_orphan = !has_sender && receiver_->awaits_chunk() &&
                         state_.monotonic_ms() > chunk_ms_ + kOrphanTimeoutMs;
  // The leader abandons its transfer once the log continues, which may be far behind the snapshot.
  const bool is_needless = state_.core().last().index > last_before_transfer_ &&
                           receiver_->awaits_chunk() && !status_.shortage().active();
  if (is_orphan || is_needless || receiver_->failed() || receiver_->last().index <= UselessUpTo())
    receiver_.reset();
}

void Snapshots::Install(std::unique_ptr<storage::Keyspace> keyspace,
                        const raft::SnapshotInfo& info) {
  if (status_.lost()) return;  // It would acknowledge entries beyond its reported end.
  if (saver_) {
    saver_->Abort();
    saver_->set_newest(info.last);
    saver_->set_full_next(receiver_ != nullptr);
  }
  partition_.InstallSnapshot(std::move(keyspace), info);
  status_.shortage().End();
}

}  // namespace server
