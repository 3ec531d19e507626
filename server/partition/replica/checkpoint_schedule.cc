#include "server/partition/replica/checkpoint_schedule.h"

#include <algorithm>

namespace server {
namespace {

// Redis's CONFIG_BGSAVE_RETRY_DELAY. After a failure, writes are refused until a retry succeeds.
constexpr uint64_t kRetryFailedMs = 5000;
// Longer than an election, after which a deposed leader learns the fate of its entries.
constexpr uint64_t kUndecidedMsMax = 5000;

}  // namespace

CheckpointSchedule::CheckpointSchedule(HostStatus& status, Partition& partition,
                                       CheckpointSaver* saver, LogRetention& retention,
                                       Snapshots& snapshots, const ReplicaRecovery& recovery,
                                       GroupMembership& membership, NodeLimits* limits,
                                       uint64_t checkpoint_log_bytes)
    : status_(status),
      partition_(partition),
      saver_(saver),
      retention_(retention),
      snapshots_(snapshots),
      recovery_(recovery),
      membership_(membership),
      limits_(limits),
      permit_(limits == nullptr ? nullptr : &limits->checkpoints),
      checkpoint_log_bytes_(checkpoint_log_bytes) {}

void CheckpointSchedule::SetLive(const HostLiveOptions& live) {
  checkpoint_log_bytes_ = live.checkpoint_log_bytes;
  segment_bytes_max_ = live.segment_bytes_max;
}

void CheckpointSchedule::Tick() {
  if (!saver_) return;
  TakeResult();
  // Without a majority, a deposed leader's checkpoint would wait forever for its last entry to
  // commit, and with it SAVE or a shutdown.
  const bool undecided = !state_.IsLeader() && state_.executed() > partition_.commit();
  if (failed_ || concluding_ || undecided) permit_.Return();
  if (!undecided || concluding_) decided_ms_ = state_.monotonic_ms();
  if (state_.monotonic_ms() - decided_ms_ > kUndecidedMsMax) return saver_->AbortUncommitted();
  // With tiering, the values that are written meanwhile cannot leave the memory.
  if ((running() || failed_) && saver_->LacksMemoryNeedlessly() && CanStart()) {
    saver_->Abort();
    is_wanted_ = true;
    if (Start()) (void)saver_->TakeResult();  // SAVE gets the result of the new one.
  }
  if (concluding_) return ContinueConcluding();
  if (failed_) {
    if (state_.monotonic_ms() >= retry_at_ms_ && !running()) Start();
    return;
  }
  // The checkpoint removes the last traces of a re-created replica's old group.
  if (!running() && membership_.recreating() && state_.serving()) Start();
  if (!running() && snapshots_.TakeCheckpointWanted()) Start();
  // An early checkpoint has replaced the last one, and was aborted.
  if (!running() && !undecided && saver_->damaged() && newest().index == 0) Start();
  if (!running()) StartIfLogIsLong();
}

void CheckpointSchedule::TakeResult() {
  if (!saver_) return;
  const auto result = saver_->TakeResult();
  if (!result) return;
  status_.RequestFlush();
  OnEnded(*result);
}

bool CheckpointSchedule::LogIsLong() {
  const uint64_t extra = limits_ == nullptr ? 0 : limits_->extra_log_bytes.load();
  if (checkpoint_log_bytes_ != 0 && retention_.has_log()) {
    const uint64_t share =
        extra == 0 ? 0 : extra / std::max<uint32_t>(state_.map().partitions(), 1);
    if (log_bytes_since() > checkpoint_log_bytes_ + share + retention_.retained_bytes())
      return true;
    const raft::Index saved = std::min(newest().index, state_.executed());
    if (state_.executed() - saved > retention_.entries_max()) return true;
  }
  return segment_bytes_max_ != 0 && !retention_.FreeSegments(segment_bytes_max_ + extra);
}

// Under an even load, the logs of all partitions become too long at the same time.
void CheckpointSchedule::StartIfLogIsLong() {
  if (!is_wanted_ && (state_.monotonic_ms() < postponed_until_ms_ || !LogIsLong()))
    return permit_.Return();
  if (permit_.Admit() && !Start()) permit_.Return();
}

void CheckpointSchedule::Want() {
  is_wanted_ = true;
  status_.set_quiet(false);
  if (!CanStart()) return;
  Tick();
  if (running()) status_.RequestFlush();
}

void CheckpointSchedule::ShortenLog(uint64_t segment_bytes_max) {
  if (!CanStart() || running() || failed_ || concluding_) return;
  if (state_.monotonic_ms() < postponed_until_ms_ && !retention_.CrowdsDisk()) return;
  if (!retention_.FreeSegments(segment_bytes_max) && has_changes()) Want();
}

bool CheckpointSchedule::CanStart() const {
  // The next start would apply the rest of the log to keys that it does not know to be evicted.
  if (state_.has_unlogged_evictions() && !state_.serving()) return false;
  return saver_ && state_.started() && !suspended_ && !snapshots_.receiving() &&
         !snapshots_.loading() && !recovery_.rebuilding() && !state_.replica().rebuilding();
}

bool CheckpointSchedule::Start() {
  if (!CanStart()) return false;
  status_.set_quiet(false);
  partition_.Seal();
  const bool nothing_new = state_.executed() <= saver_->newest().index;
  // After a failure, even a checkpoint without changes shows whether the disk has recovered.
  const bool repairs = saver_->damaged() && state_.executed() == saver_->newest().index;
  if (nothing_new && retention_.has_log() && !failed_ && !repairs && !is_wanted_) return false;
  is_wanted_ = false;
  began_ms_ = state_.monotonic_ms();
  return saver_->Start();
}

bool CheckpointSchedule::Advance(size_t bytes_max) {
  if (!saver_) return false;
  if (saver_->is_behind()) status_.RequestFlush();  // Replies or entries wait for this step.
  return saver_->Advance(bytes_max);
}

void CheckpointSchedule::OnEnded(const CheckpointSaver::Result& result) {
  permit_.Return();
  if (result.outcome == CheckpointSaver::Outcome::kFailed) {
    failed_ = true;
    lacks_memory_ = result.lacks_memory;
    // The retry may fail too, so pause for as long as this attempt took. A longer pause would
    // refuse writes long after the disk has recovered.
    const uint64_t now_ms = state_.monotonic_ms();
    retry_at_ms_ = now_ms + std::max(kRetryFailedMs, now_ms - began_ms_);
  }
  if (result.outcome == CheckpointSaver::Outcome::kDone) {
    failed_ = false;
    retention_.ReleaseLog();
    membership_.OnCheckpointDone();
  }
  if (on_ended) on_ended(status_.host(), result);
}

void CheckpointSchedule::Conclude() {
  concluding_ = true;
  status_.set_quiet(false);
}

// Applies the whole log and saves the result in a checkpoint.
void CheckpointSchedule::ContinueConcluding() {
  if (recovery_.rebuilding() || snapshots_.loading()) return;
  snapshots_.StopReceiving();  // No leader will send the remaining chunks.
  state_.replica().CommitAll();
  const raft::Position last = state_.core().last();
  if (state_.executed() != last.index || running()) return;
  if (last.index != 0 && saver_->newest() != last) {
    if (!failed_ || state_.monotonic_ms() >= retry_at_ms_) Start();
    return;
  }
  concluding_ = false;
  status_.owner().OnConcluded(status_.host(), last);
}

}  // namespace server
