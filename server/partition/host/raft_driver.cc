#include "server/partition/host/raft_driver.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/clock.h"
#include "server/partition/execution/log_readers.h"

namespace server {
namespace {

// For a backlog, in each Flush. Without the upper bound, several backlogs would inflate each other.
constexpr uint64_t kApplyNsMin = 2'000'000;
constexpr uint64_t kApplyNsMax = 25'000'000;

}  // namespace

RaftDriver::RaftDriver(HostStatus& status, Partition& partition, CheckpointSaver* saver,
                       LogRetention& retention, Snapshots& snapshots, ReplicaRecovery& recovery,
                       DeferredCommands& deferred, ReplicaTier& tier, KeyRestorer& restorer)
    : status_(status),
      partition_(partition),
      saver_(saver),
      retention_(retention),
      snapshots_(snapshots),
      recovery_(recovery),
      deferred_(deferred),
      tier_(tier),
      restorer_(restorer) {}

void RaftDriver::Start(const raft::Replica::Restored& restored, raft::Transport& transport,
                       raft::LogStorage& log) {
  state_.Start(restored, transport, log, *this);
  ObserveLastStamp(state_);
  gates_.OnCommitted(state_.core().commit());
  entry_.FollowLog();
}

void RaftDriver::OnMessage(raft::NodeId from, const raft::Message& message) {
  if (const auto* reply = std::get_if<raft::SnapshotReply>(&message)) {
    snapshots_.OnReply(from, *reply);
  } else if (const auto* request = std::get_if<raft::SnapshotRequest>(&message)) {
    snapshots_.OnFollowerShort(from, request->free_bytes);
  }
  entry_.Seal();
  // The core needs a time from after the message arrived (core.h). With a time from before a pause,
  // our promise not to vote would end before the lease that depends on it.
  state_.replica().Tick(state_.monotonic_ms());
  state_.replica().OnMessage(from, message);
  entry_.FollowLog();
}

void RaftDriver::Tick(uint64_t monotonic_ms) {
  state_.AdvanceTime(monotonic_ms);
  if (!state_.started()) return;
  entry_.Seal();
  state_.replica().Tick(state_.monotonic_ms());
  entry_.FollowLog();
  ReportStored();
  if (held_commit_ != 0) status_.RequestFlush();
  // Without leadership or disk space, a reply could wait indefinitely.
  if (!state_.IsLeader() || partition_.admission().disk_full()) gates_.FailUndecided();
}

void RaftDriver::OnStored(uint64_t write_id) {
  stored_id_ = write_id;
  ReportStored();
}

void RaftDriver::ReportStored() {
  // A vote is never delayed, because the voter knows no leader.
  if (state_.IsLeader() || partition_.leader() == raft::kNobody || state_.replica().rebuilding() ||
      state_.core().known_commit() > state_.core().last().index) {
    pace_ = {};
  } else {
    pace_.Update(state_.monotonic_ms(), state_.executed(), state_.core().commit());
  }
  const uint64_t delay_ms = state_.keyspace().has_cold_values() ? pace_.delay_ms() : 0;
  if (stored_id_ == 0 || state_.monotonic_ms() - reported_ms_ < delay_ms) return;
  reported_ms_ = state_.monotonic_ms();
  entry_.Seal();  // Stored entries may commit, and a commit may end leadership.
  if (state_.IsLeader()) state_.replica().Tick(state_.monotonic_ms());  // It times its disk.
  state_.replica().OnStored(std::exchange(stored_id_, 0));
  entry_.FollowLog();
}

void RaftDriver::Flush() {
  if (!state_.started()) return;
  entry_.Seal();
  // No message moves the core's clock while the follower that it relies on is silent.
  if (state_.core().holds_appends()) state_.replica().Tick(state_.monotonic_ms());
  if (held_commit_ != 0 && !HoldsReplies()) [[unlikely]]
    OpenGates(held_commit_);
  // A backlog gets as much time as the other work has taken since it yielded. A fixed time would
  // starve it on a thread with slow clients.
  const uint64_t yielded_ns = std::exchange(yield_at_ns_, 0);
  if (yielded_ns != 0 && state_.replica().HasMoreToApply()) {
    const uint64_t now_ns = base::ReadAwakeNs();
    yield_at_ns_ =
        now_ns + std::clamp(now_ns - std::min(now_ns, yielded_ns), kApplyNsMin, kApplyNsMax);
  }
  state_.replica().Flush();
  gates_.CloseRound();
  if (const bool serves = state_.replica().IsServing(); serves != state_.serving()) {
    state_.set_serving(serves);
    AnnounceRole();
  }
  entry_.FollowLog();
  notifier_.SendUpTo(gates_.commit());
  if (gates_.HasConfirmedRead()) status_.owner().OnGatesOpened(status_.host());
}

// A long backlog is applied over several event loop iterations. But a follower acknowledges entries
// before it applies them, so a backlog in memory would grow if it applied less than arrives.
void RaftDriver::TrimWindow() {
  constexpr int kExtraFlushesMax = 16;
  retention_.TrimWindow();
  for (int i = 0; i < kExtraFlushesMax; ++i) {
    if (!retention_.window_overdrawn() || !state_.replica().HasMoreToApply()) break;
    Flush();
    retention_.TrimWindow();
  }
  if (state_.replica().HasMoreToApply()) status_.RequestFlush();
}

void RaftDriver::Apply(const raft::Entry& entry) {
  constexpr uint64_t kWrittenPerLoggedByte = 8;
  tier_.AddWriteCredit(kWrittenPerLoggedByte * entry.payload_bytes());
  MemoryShortage& shortage = status_.shortage();
  EntryApplier::Lack lack =
      partition_.applier().Apply(entry, shortage.memory(), [&] { tier_.MakeRoomWithin(entry); });
  if (lack.bytes != 0) [[unlikely]]
    shortage.Begin(state_.keyspace().memory_bytes() + lack.bytes, std::move(lack.keys));
}

// A short entry may take long, such as a change deep in a large JSON document.
bool RaftDriver::ShouldYield() {
  const uint64_t now_ns = base::ReadAwakeNs();
  if (yield_at_ns_ == 0) yield_at_ns_ = now_ns + kApplyNsMin;
  return now_ns >= yield_at_ns_;
}

bool RaftDriver::IsPaused() {
  if (restorer_.holds_entries()) return true;
  // Such a replica takes no checkpoint, so it must not wait for one.
  if (state_.has_unlogged_evictions() || restorer_.active()) return status_.shortage().IsPaused();
  // After a crash, the log may hold more values than memory does. A leader has to wait then too.
  if (tier_.is_behind() && state_.IsLeader() && state_.executed() <= gates_.commit()) return true;
  return status_.shortage().IsPaused() ||
         (IsBehind() && !state_.IsLeader() && !retention_.window_overdrawn());
}

bool RaftDriver::HasRoomFor(const raft::Entry& entry) {
  return tier_.HasValuesFor(entry) &&
         status_.shortage().HasRoomFor(entry,
                                       !retention_.has_log() && retention_.window_overdrawn());
}

// Writers wait for a checkpoint as they would for a slow log, wherever they are connected.
bool RaftDriver::HoldsReplies() const {
  constexpr uint64_t kHeldMsMax = 100;
  return (IsBehind() || retention_.CrowdsDisk()) && state_.replica().IsServing() &&
         state_.monotonic_ms() < opened_ms_ + kHeldMsMax;
}

void RaftDriver::OnCommitted(raft::Index commit) {
  held_commit_ = commit;
  if (partition_.feed().active()) partition_.feed().OnCommitted(state_.core().log(), commit);
  if (!HoldsReplies()) OpenGates(commit);
}

void RaftDriver::OpenGates(raft::Index commit) {
  held_commit_ = 0;
  opened_ms_ = state_.monotonic_ms();
  gates_.OnCommitted(commit);
  notifier_.SendUpTo(gates_.commit());
  if (gates_.has_waiters()) status_.owner().OnGatesOpened(status_.host());
}

bool RaftDriver::TakeBack(std::span<const raft::Entry> entries) {
  if (saver_ != nullptr) saver_->Abort();  // It would preserve the values.
  return restorer_.TakeBack(entries);
}

void RaftDriver::OnTruncated(const raft::Core::Truncation& truncation) {
  notifier_.OnTruncated(truncation.last_kept);
  partition_.applier().OnGap();
  watchers_.AllChanged();
  state_.set_serving(false);
  if (saver_ != nullptr) saver_->Abort();
  // An early checkpoint with these entries is on disk until the worker has dropped it.
  const bool may_be_on_disk = saver_ != nullptr && saver_->damaged() && !retention_.has_log();
  gates_.OnTruncated(
      {.last_kept = truncation.last_kept, .ours_alone = truncation.ours_alone && !may_be_on_disk});
  if (restorer_.active()) return;
  status_.Report("rebuilds its keyspace: entries above " + std::to_string(truncation.last_kept) +
                 " were replaced by a new leader's");
  recovery_.Rebuild();
}

void RaftDriver::OnReplacedStored() {
  if (gates_.FailReplaced()) OnCommitted(state_.core().commit());
}

void RaftDriver::OnRoleChanged() {
  state_.set_serving(state_.replica().IsServing());
  if (!state_.serving()) partition_.watches().OnNotServing();
  gates_.OnRoleChanged();
  AnnounceRole();
}

void RaftDriver::AnnounceRole() {
  status_.set_quiet(false);
  deferred_.OnRoleChanged();
  status_.owner().OnRoleChanged(status_.host());
  status_.RequestFlush();
}

void RaftDriver::OnForgot() {
  status_.Lose("its log ends before what this replica has acknowledged to its leader");
}

// Without a log this can follow a truncation: the rebuild needs old entries, and memory keeps only
// the ones that followers may request.
void RaftDriver::OnEntryGone(raft::Index index) {
  if (!recovery_.CheckLogReadable()) return;
  status_.Lose("has to run entry " + std::to_string(index) +
               ", which is neither in memory nor in a log");
}

}  // namespace server
