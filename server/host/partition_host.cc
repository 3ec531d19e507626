#include "server/host/partition_host.h"

#include <algorithm>

namespace server {
namespace {

constexpr uint64_t kQuietTickMs = 1000;

bool HasStableLeader(const Partition& partition) {
  const raft::Core& core = partition.core();
  if (core.role() == raft::Role::kLeader) return !core.transferring();
  return core.HearsItsLeader(partition.monotonic_ms());
}

}  // namespace

PartitionHost::PartitionHost(const Options& options, const Environment& environment)
    : status_(*this, environment.owner),
      transport_(environment.transport),
      log_(environment.log == nullptr
               ? nullptr
               : std::make_unique<PartitionLog>(*environment.log, options.partition.id)),
      partition_(options.partition, *this, environment.owner),
      verifier_(partition_, options.partition.raft.id,
                [this](raft::NodeId to, const std::string& report) {
                  status_.owner().SendDigest(*this, to, report);
                }),
      saver_(environment.store == nullptr
                 ? nullptr
                 : std::make_unique<CheckpointSaver>(partition_, *environment.store,
                                                     environment.executor)),
      loader_(partition_, environment.store, environment.executor),
      membership_(status_, partition_, options),
      retention_(status_, partition_, environment, saver_.get(), membership_, options),
      snapshots_(status_, partition_, saver_.get(), loader_, retention_, environment,
                 options.snapshot_chunk_bytes),
      recovery_(status_, partition_, environment.log, log_.get(), saver_.get(), loader_, snapshots_,
                options),
      checkpoints_(status_, partition_, saver_.get(), retention_, snapshots_, recovery_,
                   membership_, environment.limits, options.checkpoint_log_bytes),
      leader_watch_(status_, partition_),
      replies_(status_, partition_),
      deferred_(status_, partition_, replies_, options) {}

void PartitionHost::Load() {
  recovery_.Load([this](const raft::Replica::Restored& restored) {
    partition_.Start(restored, transport_, log_ ? static_cast<raft::LogStorage&>(*log_) : no_log_);
    // An unreadable entry may have held the group's configuration.
    if (!recovery_.CheckLogReadable()) return;
    status_.RequestFlush();
    status_.owner().OnRoleChanged(*this);
    deferred_.RunWaiting();
  });
}

void PartitionHost::SetLive(const Live& live) {
  status_.set_quiet(false);
  deferred_.set_election_wait_ms(live.election_wait_ms);
  checkpoints_.SetLive(live);
  partition_.gates().set_reads_by_round(live.reads_by_round);
  partition_.set_thresholds(live.thresholds);
  partition_.eviction().SetPolicy(live.eviction, live.evictions_at_once);
}

std::vector<Deferred> PartitionHost::Close() {
  if (partition_.started()) replies_.ServeWaiters();
  verifier_.Abandon();
  partition_.feed().OnGap();
  replies_.FailAll();
  return deferred_.Close();
}

uint64_t PartitionHost::entries_to_apply() const {
  if (lost()) return 0;
  if (!partition_.started()) return UINT64_MAX;
  const raft::Replica& replica = partition_.replica();
  return replica.core().last().index - std::min(replica.executed(), replica.core().last().index);
}

void PartitionHost::OnMessage(raft::NodeId from, const raft::Message& message) {
  if (!partition_.started()) return;  // Raft resends dropped messages.
  // Waiting commands need a Flush, because the message may renew the lease.
  if (!deferred_.has_waiting() && !active_mark && partition_.TakeQuietly(from, message)) return;
  status_.set_quiet(false);
  status_.RequestFlush();
  if (const auto* reply = std::get_if<raft::SnapshotReply>(&message)) {
    snapshots_.OnReply(from, *reply);
  }
  partition_.OnMessage(from, message);
}

void PartitionHost::Tick(uint64_t monotonic_ms) {
  partition_.Tick(monotonic_ms);
  if (!partition_.started() || !recovery_.CheckLogReadable()) return;
  status_.RequestFlush();
  snapshots_.Tick(monotonic_ms);
  verifier_.Tick(monotonic_ms);
  deferred_.Tick(monotonic_ms);
  retention_.Tick(monotonic_ms, snapshots_.sending_to());
  checkpoints_.Tick();
  leader_watch_.Tick(monotonic_ms, snapshots_.loading());
  membership_.Reconfigure(monotonic_ms);
  status_.set_quiet(HasNothingToWaitFor());
  quiet_last_ = partition_.core().last().index;
  full_tick_at_ms_ = monotonic_ms + kQuietTickMs;
}

bool PartitionHost::HasNothingToWaitFor() const {
  return HasStableLeader(partition_) && membership_.idle() && partition_.idle() &&
         deferred_.idle() && !snapshots_.transferring() && !snapshots_.checkpoint_wanted() &&
         !checkpoints_.running() && !checkpoints_.waiting() && !recovery_.rebuilding() &&
         !verifier_.running() && !verifier_.digesting();
}

bool PartitionHost::TickQuietly(uint64_t monotonic_ms) {
  if (!quiet() || active_mark || monotonic_ms >= full_tick_at_ms_) return false;
  const raft::Core& core = partition_.core();
  if (core.last().index != quiet_last_) return false;
  if (core.role() == raft::Role::kFollower) return core.HearsItsLeader(monotonic_ms);
  return partition_.BeatQuietly();
}

bool PartitionHost::WantsTick(uint64_t monotonic_ms) const {
  if (!partition_.started() || deferred_.WantsTick(monotonic_ms) || snapshots_.transferring())
    return true;
  return partition_.core().WantsTick(monotonic_ms);
}

void PartitionHost::Flush() {
  deferred_.ServeBlocked();  // Applied entries may unblock READONLY clients on a follower.
  deferred_.ServeUnlocked();
  partition_.Flush();
  // The replica may have been told to hand over or to suspect its leader.
  status_.set_quiet(quiet() && HasStableLeader(partition_));
  // The flush may have established a leader or renewed the lease.
  if (deferred_.has_waiting()) {
    deferred_.RunWaiting();
    partition_.Flush();
  }
  if (log_ == nullptr) {
    // Without a log, storing completes at once. Each completion may produce more to store.
    while (const std::optional<uint64_t> ticket = no_log_.TakeStored()) {
      partition_.OnStored(*ticket);
      partition_.Flush();
    }
  }
  if (partition_.started()) TrimWindow();
}

// A long backlog is applied over several event loop iterations. But a follower acknowledges entries
// before it applies them, so a backlog in memory would grow if it applied less than arrives.
void PartitionHost::TrimWindow() {
  constexpr int kExtraFlushesMax = 16;
  retention_.TrimWindow();
  const raft::Replica& replica = partition_.replica();
  for (int i = 0; i < kExtraFlushesMax; ++i) {
    if (!retention_.window_overdrawn() || !replica.HasMoreToApply()) break;
    partition_.Flush();
    retention_.TrimWindow();
  }
  if (replica.HasMoreToApply()) status_.RequestFlush();
}

void PartitionHost::OnLogSafe(uint64_t sequence) {
  if (log_ == nullptr) return;
  const std::optional<uint64_t> ticket = log_->TakeStored(sequence);
  if (!ticket) return;
  status_.set_quiet(false);
  partition_.OnStored(*ticket);
  status_.RequestFlush();
}

void PartitionHost::OnStateLost(raft::Index last_kept) {
  status_.Report("rebuilds its keyspace: entries above " + std::to_string(last_kept) +
                 " were replaced by a new leader's");
  if (saver_) saver_->Abort();
  recovery_.Rebuild();
}

void PartitionHost::OnEffectFailed(const std::string& reply) {
  status_.owner().Report(*this, /*error=*/true, "cannot do what its leader did: " + reply);
}

void PartitionHost::OnRoleChanged() {
  status_.set_quiet(false);
  deferred_.OnRoleChanged();
  status_.owner().OnRoleChanged(*this);
  status_.RequestFlush();
}

void PartitionHost::OnForgot() {
  status_.Lose("its log ends before what this replica has acknowledged to its leader");
}

// Without a log this can follow a truncation: the rebuild needs old entries, and memory keeps only
// the ones that followers may request.
void PartitionHost::OnEntryGone(raft::Index index) {
  if (!recovery_.CheckLogReadable()) return;
  status_.Lose("has to run entry " + std::to_string(index) +
               ", which is neither in memory nor in a log");
}

}  // namespace server
