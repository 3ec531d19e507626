#include "server/partition/partition.h"

#include <algorithm>
#include <cassert>

#include "server/call/command_of.h"
#include "server/call/errors.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/change_count.h"
#include "storage/types/field_deadlines.h"

namespace server {
Partition::Partition(const Options& options, Owner& owner, raft::Transport& transport,
                     std::unique_ptr<raft::LogStorage> log)
    : options_(options),
      owner_(owner),
      transport_(transport),
      log_(std::move(log)),
      keyspace_(std::make_unique<storage::Keyspace>(options.hash_seed)),
      remote_watches_(options.random_seed),
      key_waits_(options.random_seed),
      reads_by_round_(options.reads_by_round),
      thresholds_(options.thresholds),
      random_(options.random_seed) {}

Partition::~Partition() { watches_.AllChanged(); }

void Partition::Start(const raft::Replica::Restored& restored) {
  assert(!started());
  keyspace_->set_observer(this);
  replica_ = std::make_unique<raft::Replica>(options_.raft, restored, transport_, *log_, *this);
  commit_ = replica_->core().commit();
  open_index_ = replica_->core().last().index + 1;
}

void Partition::ReplaceKeyspace(std::unique_ptr<storage::Keyspace> keyspace) {
  watches_.AllChanged();
  receipts_.OnGap();
  digest_task_.reset();
  keyspace->set_access_clock(access_clock());
  keyspace_ = std::move(keyspace);
  keyspace_->set_observer(this);
  evictor_.Forget();
  expire_cursors_.fill(0);
  field_cursors_.fill(0);
}

void Partition::Rebuilt(std::unique_ptr<storage::Keyspace> keyspace, raft::Index executed) {
  ReplaceKeyspace(std::move(keyspace));
  replica_->Rebuilt(executed);
}

void Partition::InstallSnapshot(std::unique_ptr<storage::Keyspace> keyspace,
                                const raft::SnapshotInfo& info) {
  Seal();  // What has run is in the log now, and runs once more if the log outlives this.
  // A log without the snapshot's place is dropped: its entries' indexes say nothing any more.
  const bool keeps_log = replica_->core().log().TermAt(info.last.index) == info.last.term;
  if (!keeps_log && info.last.index > replica_->core().commit()) {
    hazards_.Forget();
    FailGates(commit_, GateFailure::kUnknown);
  }
  ReplaceKeyspace(std::move(keyspace));
  replica_->SnapshotInstalled(info);
  FollowLog();
}

void Partition::SetTime(int64_t wall_ms, uint64_t monotonic_ms) {
  assert(time_ == &own_time_);
  own_time_ = {wall_ms, std::max(own_time_.monotonic_ms, monotonic_ms)};
}

raft::NodeId Partition::leader() const {
  return started() ? replica_->core().leader() : raft::kNobody;
}

raft::Index Partition::open_index() const { return open_index_; }

bool Partition::ReadConfirmed(uint64_t round) const { return replica_->ReadConfirmed() >= round; }

int64_t Partition::ReplicasThatAnswer() const {
  const raft::Core& core = replica_->core();
  return std::ranges::count_if(core.followers(), [&core](const raft::Progress& follower) {
    return core.configuration().IsVoter(follower.id) && core.IsActive(follower.id);
  });
}

int64_t Partition::ReplicasWith(raft::Index index) const {
  const raft::Core& core = replica_->core();
  return std::ranges::count_if(core.followers(), [&](const raft::Progress& follower) {
    return core.configuration().IsVoter(follower.id) && follower.match >= index;
  });
}

Admission Partition::Admit(const Command& command, bool stale, uint64_t monotonic_ms) {
  if (!started()) return Admission::kLoading;
  if (batch_.bytes() > kEntryBytesUsual && running_ == nullptr) [[unlikely]]
    Seal();
  // A turn may have taken leadership away and not ended yet.
  const bool leads = serving_ && replica_->IsServing();
  if (!leads) {
    // A follower's memory holds committed state only, unless it led before and waits to be rebuilt.
    // What a learner has may be as old as the group.
    if (stale && (command.flags & kWrite) == 0 && !IsLeader() && !replica_->rebuilding() &&
        replica_->core().configuration().IsVoter(options_.raft.id)) {
      return Admission::kYes;
    }
    const raft::NodeId leader = replica_->core().leader();
    const bool elsewhere = leader != raft::kNobody && leader != options_.raft.id;
    return elsewhere ? Admission::kMoved : Admission::kNoLeader;
  }
  if ((command.flags & kWrite) != 0) {
    if (!replica_->CanPropose()) return Admission::kNoLeader;
    if (writes_refused_ != Admission::kYes) [[unlikely]]
      return writes_refused_;
    if (replicas_min_ > 0 && ReplicasThatAnswer() < replicas_min_) return Admission::kFewReplicas;
  }
  if ((command.flags & kMayWrite) != 0 && !replica_->CanPropose()) return Admission::kNoLeader;
  if (!reads_by_round_ && !replica_->HasLease(monotonic_ms)) return Admission::kNoLeader;
  // A script has its room made before it begins: what it has read must not go before it writes.
  if ((command.flags & (kGrows | kMayWrite)) != 0 && over_memory()) [[unlikely]] {
    if (running_ == nullptr) has_room_ = EvictSome();
    if ((command.flags & kGrows) != 0 && !has_room_) return Admission::kOutOfMemory;
  }
  return Admission::kYes;
}

// A write that runs during a pause all the same (another node has forwarded it) takes an expired
// key away, or it would act on its old value.
bool Partition::KeepsExpired(const Command* command) const {
  return paused_ && (command == nullptr || (command->flags & kWrite) == 0);
}

Call::Context Partition::ContextFor(const Request& request) {
  return {.keyspace = *keyspace_,
          .database = request.database,
          .now_ms = time_->wall_ms,
          .applying = false,
          .may_expire = serving_ && !KeepsExpired(request.command) && replica_->CanPropose(),
          .log = this,
          .gate = this,
          .random = &random_,
          .lookups = &key_counts_,
          .reads = request.command != nullptr && (request.command->flags & kRead) != 0,
          .deaths = &key_counts_,
          .progress = this,
          .events = event_classes_ != 0 ? this : nullptr,
          .block = request.block,
          .runner = this,
          .user = request.user,
          .touches = request.touches &&
                     (request.command == nullptr || (request.command->flags & kNoTouch) == 0),
          .thresholds = &thresholds_,
          .databases = options_.databases,
          .scope = options_.clustered ? ScopeInCluster(request.any_slot, options_.partitions)
                                      : KeyScope::kAll};
}

Gate Partition::Execute(const Request& request, resp::Writer& reply) {
  if ((request.command->flags & kWrite) != 0) {
    const size_t bytes = request.raw.empty() ? EffectBytesMax(request.args) : request.raw.size();
    if (bytes > Room()) [[unlikely]] {
      reply.Error(commands::kTooMuchAtOnce);
      return {};
    }
  }
  running_ = &request;
  running_wrote_ = false;
  running_read_gate_ = 0;

  Call call(request.args, reply, ContextFor(request));
  if (request.first_key) call.set_first_key(*request.first_key);
  const size_t news_before = notifications_.size();
  request.command->handler(call);
  if (notifications_.size() > news_before && !running_wrote_) [[unlikely]]
    ChangedNothing(news_before);
  running_ = nullptr;
  if (request.tracker != nullptr) [[unlikely]]
    TrackReads(request);

  Gate gate;
  if (running_wrote_) {
    gate.index = open_index_;
    return gate;
  }
  if (running_read_gate_ > commit_) gate.index = running_read_gate_;
  if (reads_by_round_ && serving_) {
    if (iteration_read_round_ == 0) iteration_read_round_ = replica_->StartRead();
    if (!ReadConfirmed(iteration_read_round_)) {
      gate.read = iteration_read_round_;
      has_round_gates_ = true;
    }
  }
  return gate;
}

void Partition::Watch(int database, std::string_view key, std::shared_ptr<WatchState> watcher) {
  ExpireIfDue(database, key);
  watches_.Add(database, key, std::move(watcher));
}

uint64_t Partition::WatchRemotely(int database, std::string_view key) {
  auto state = std::make_shared<WatchState>();
  Watch(database, key, state);
  return remote_watches_.Add(std::move(state));
}

bool Partition::TakeWatch(int database, std::string_view key, uint64_t token) {
  const bool has_expired = ExpireIfDue(database, key);
  return remote_watches_.Take(token) && !has_expired;
}

bool Partition::ExpireIfDue(int database, std::string_view key) {
  if (!serving_) return false;
  if (keyspace_->database(database).Find(keyspace_->Hash(key)) == nullptr) return false;
  Request request;
  request.database = database;
  request.touches = false;
  running_ = &request;
  resp::Writer nowhere(scratch_, 2);
  Call call({}, nowhere, ContextFor(request));
  const bool is_due = call.Find(key) == nullptr;  // Deletes it, and logs that, when it is.
  running_ = nullptr;
  return is_due;
}

CommittedReceipts Partition::TakeReceipts() {
  if (!started() || replica_->rebuilding()) return {};
  const raft::Index index = std::min(commit_, executed());
  return receipts_.Take({.term = replica_->core().log().TermAt(index).value_or(0), .index = index});
}

void Partition::AddWaiter(const Gate& gate, uint64_t token) {
  waiters_.push_back({gate, token, time_->monotonic_ms});
}

void Partition::TakeReady(std::vector<uint64_t>& tokens) {
  while (!waiters_.empty() && IsOpen(waiters_.front().gate)) {
    tokens.push_back(waiters_.front().token);
    waiters_.pop_front();
    held_reply_bytes_ = 0;
  }
}

void Partition::Seal() {
  if (batch_.empty() && !unlogged_changes_) return;
  raft::Payload payload;
  if (!batch_.empty()) payload = std::make_shared<const std::string>(batch_.Take());
  unlogged_changes_ = false;
  const std::optional<raft::Index> index =
      replica_->Propose(raft::EntryKind::kCommands, std::move(payload));
  // Admission was decided before the commands ran, and nothing since then could change the role.
  assert(index && *index == open_index_);
  open_index_ = *index + 1;
}

bool Partition::ProposeConfiguration(const raft::Configuration& target) {
  Seal();  // What ran before stands before it in the log.
  const bool proposed = replica_->ProposeConfiguration(target);
  FollowLog();
  return proposed;
}

void Partition::FollowLog() {
  assert(batch_.empty() && !unlogged_changes_);  // Its index has been told already.
  open_index_ = replica_->core().last().index + 1;
}

void Partition::OnMessage(raft::NodeId from, const raft::Message& message) {
  Seal();
  // What the core promises on this message counts from a moment after it arrived (core.h): counted
  // from before a pause, our promise not to vote would end before the lease that rests on it.
  replica_->Tick(time_->monotonic_ms);
  replica_->OnMessage(from, message);
  FollowLog();
}

bool Partition::TakeQuietly(raft::NodeId from, const raft::Message& message) {
  return idle() && replica_->TakeQuietly(time_->monotonic_ms, from, message);
}

bool Partition::BeatQuietly() { return idle() && replica_->BeatQuietly(monotonic_ms()); }

void Partition::Tick(uint64_t monotonic_ms) {
  own_time_.monotonic_ms = std::max(own_time_.monotonic_ms, monotonic_ms);
  if (!started()) return;
  Seal();
  replica_->Tick(this->monotonic_ms());
  FollowLog();
  FailUndecided();
}

// Without a leader, or without space for its log, nobody knows for how long: a client is told
// "unknown" rather than kept for ever.
void Partition::FailUndecided() {
  if (waiters_.empty() || (IsLeader() && writes_refused_ != Admission::kDiskError)) return;
  if (time_->monotonic_ms - waiters_.front().since_ms <
      static_cast<uint64_t>(options_.unknown_after_ms)) {
    return;
  }
  FailGates(commit_, GateFailure::kUnknown);
}

void Partition::FailGates(raft::Index above, GateFailure failure) {
  std::erase_if(waiters_, [&](const Waiter& waiter) { return waiter.gate.FailsAbove(above); });
  owner_.OnGatesFailed(*this, above, failure);
  if (!waiters_.empty()) owner_.OnGatesOpened(*this);  // Some may only have stood behind others.
}

void Partition::OnStored(uint64_t ticket) {
  Seal();  // What is stored may commit, and what commits may end leadership.
  replica_->OnStored(ticket);
  FollowLog();
}

void Partition::Flush() {
  if (!started()) return;
  Seal();
  replica_->Flush();
  iteration_read_round_ = 0;
  const bool serving = replica_->IsServing();
  if (serving != serving_) {
    serving_ = serving;
    owner_.OnRoleChanged(*this);
  }
  FollowLog();
  if (!notifications_.empty()) SendNotifications();
  if (!waiters_.empty() && waiters_.front().gate.read != 0 && IsOpen(waiters_.front().gate)) {
    owner_.OnGatesOpened(*this);
  }
}

void Partition::Apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return;
  applying_ = true;
  // A new leader runs what may yet be replaced, and must not show it should it be deposed.
  applying_index_ = entry.index > replica_->core().commit() ? entry.index : 0;
  BatchReader reader(*entry.payload);
  int database = 0;
  resp::Parser::Command parsed;
  constexpr size_t kEffectsPerSign = 256;
  for (size_t effects = 1; reader.Next(database, parsed); ++effects) {
    if (effects % kEffectsPerSign == 0) OnProgress();
    if (database == kMarkerDatabase) {
      const std::optional<DigestMarker> marker = DigestMarker::Decode(parsed.args);
      assert(marker && "unknown marker in the log");
      digest_task_ = std::make_unique<DigestTask>(
          *keyspace_, *marker, raft::Position{.term = entry.term, .index = entry.index});
      continue;
    }
    if (receipts_.Read(parsed.args, entry.index)) continue;
    if (storage::Failpoint("partition.skip_effect")) continue;
    const Command* command = CommandOf(parsed.args);
    // An effect that this version does not know: going on would make replicas differ for ever.
    assert(command != nullptr && command->handler != nullptr && "unknown effect in the log");
    assert(database < storage::kDatabases);
    scratch_.clear();
    resp::Writer nowhere(scratch_, 2);
    Call call(parsed.args, nowhere,
              {.keyspace = *keyspace_,
               .database = database,
               .now_ms = reader.now_ms(),
               .applying = true,
               .may_expire = false,
               .log = nullptr,
               .gate = nullptr,
               .random = nullptr,
               .progress = this,
               .thresholds = &thresholds_});
    command->handler(call);
    storage::CountChanges(*keyspace_, 1);
    if (scratch_.starts_with('-')) [[unlikely]]
      owner_.OnEffectFailed(*this, std::string(command->name) + ": " + scratch_);
  }
  assert(reader.valid() && "an effect in the log does not parse");
  applying_ = false;
  applying_index_ = 0;
}

std::optional<raft::Position> Partition::MarkForDigest(const DigestMarker& marker) {
  if (!started() || !serving_ || !replica_->IsServing() || !replica_->CanPropose()) {
    return std::nullopt;
  }
  const raft::Position at = {.term = replica_->core().term(), .index = open_index_};
  if (options_.log_effects) {
    const std::vector<std::string> effect = marker.Encode();
    const std::vector<std::string_view> views(effect.begin(), effect.end());
    batch_.AddCommand(kMarkerDatabase, views, time_->wall_ms);
  }
  digest_task_ = std::make_unique<DigestTask>(*keyspace_, marker, at);
  return at;
}

void Partition::OnCommitted(raft::Index commit) {
  assert(commit >= commit_);
  commit_ = std::min(commit, replaced_above_);
  if (!notifications_.empty()) SendNotifications();
  if (!waiters_.empty()) owner_.OnGatesOpened(*this);
}

// A client is told that its write did not happen only once this member cannot bring it back. Until
// then the gates above must not open: another leader's entries have these indexes now.
void Partition::OnTruncated(const raft::Core::Truncation& truncation) {
  hazards_.Forget();  // Nothing is shown until the state is rebuilt from what is committed.
  // What did not happen is no news; that copies are dropped for nothing does no harm.
  std::erase_if(notifications_, [&](const KeyNotification& news) {
    return news.index > truncation.last_kept && !news.event.empty();
  });
  receipts_.OnGap();
  watches_.AllChanged();
  serving_ = false;
  if (truncation.ours_alone) {
    replaced_above_ = std::min(replaced_above_, truncation.last_kept);
  } else {
    FailGates(truncation.last_kept, GateFailure::kUnknown);
  }
  owner_.OnStateLost(*this, truncation.last_kept);
}

void Partition::OnReplacedStored() {
  const raft::Index above = std::exchange(replaced_above_, raft::kIndexMax);
  if (above == raft::kIndexMax) return;
  FailGates(above, GateFailure::kNotExecuted);
  OnCommitted(replica_->core().commit());
}

void Partition::OnRoleChanged() {
  serving_ = replica_->IsServing();
  if (!serving_) watches_.AllChanged();
  // A round of an earlier term must not confirm a read: others may have led, and written, since.
  const raft::Term term = IsLeader() ? replica_->core().term() : 0;
  if (term != read_term_) {
    iteration_read_round_ = 0;
    if (std::exchange(has_round_gates_, false)) {
      FailGates(raft::kIndexMax, GateFailure::kNotExecuted);
    }
  }
  read_term_ = term;
  owner_.OnRoleChanged(*this);
}

void Partition::OnSnapshotNeeded(raft::NodeId follower) {
  owner_.OnSnapshotNeeded(*this, follower);
}

void Partition::OnSnapshotChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) {
  owner_.OnSnapshotChunk(*this, from, chunk);
}

void Partition::LogAsIs(int database) {
  assert(running_ != nullptr);
  running_wrote_ = true;
  storage::CountChanges(*keyspace_, 1);
  if (!options_.log_effects) {
    unlogged_changes_ = true;
  } else if (!running_->raw.empty()) {
    batch_.AddRaw(database, running_->raw, time_->wall_ms);
  } else {
    batch_.AddCommand(database, running_->args, time_->wall_ms);
  }
}

void Partition::Log(int database, std::span<const std::string_view> command) {
  running_wrote_ = true;
  if (options_.log_effects) {
    batch_.AddCommand(database, command, time_->wall_ms);
  } else {
    unlogged_changes_ = true;
  }
}

void Partition::OnRead(uint64_t key_hash) {
  running_read_gate_ = std::max(running_read_gate_, hazards_.LastWrite(key_hash));
}

void Partition::OnReadAll() {
  running_read_gate_ = std::max(running_read_gate_, hazards_.newest());
}

}  // namespace server
