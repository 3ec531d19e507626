// PartitionHost: when it takes checkpoints, and what of the log they make free.
#include <algorithm>
#include <utility>

#include "server/partition/partition_host.h"

namespace server {
namespace {

// Redis's CONFIG_BGSAVE_RETRY_DELAY. Nothing else ends the refusal of writes that a failure brings.
constexpr uint64_t kRetryFailedMs = 5000;

}  // namespace

bool PartitionHost::StartCheckpoint() {
  if (!checkpointer_ || receiver_ || rebuilding_ || !partition_.started()) return false;
  quiet_ = false;
  partition_.Seal();
  const bool nothing_new = partition_.executed() <= checkpointer_->newest().index;
  // After a failure one is taken all the same: it shows whether the disk is well.
  if (nothing_new && environment_.log != nullptr && !checkpoint_failed_) return false;
  checkpoint_began_ms_ = partition_.monotonic_ms();
  return checkpointer_->Start();
}

uint64_t PartitionHost::log_bytes_since_checkpoint() const {
  return environment_.log == nullptr ? 0 : environment_.log->bytes_since(options_.partition.id);
}

void PartitionHost::MaybeCheckpoint() {
  if (!checkpointer_) return;
  if (const std::optional<Checkpointer::Result> result = checkpointer_->TakeResult()) {
    OnCheckpointEnded(*result);
  }
  if (checkpoint_failed_) {
    if (partition_.monotonic_ms() >= retry_checkpoint_ms_ && !checkpoint_running()) {
      StartCheckpoint();
    }
    return;
  }
  if (concluding_) return ContinueConcluding();
  // From its next checkpoint on nothing is left of the group that it was in.
  if (recreated_ && partition_.serving() && !checkpoint_running()) StartCheckpoint();
  if (checkpoint_wanted_ && !checkpoint_running()) {
    checkpoint_wanted_ = false;
    StartCheckpoint();
  }
  if (environment_.log != nullptr && live_.checkpoint_log_bytes != 0 && !checkpoint_running() &&
      log_bytes_since_checkpoint() >
          live_.checkpoint_log_bytes + std::max(options_.kept_log_bytes, held_log_bytes_)) {
    StartCheckpoint();
  }
  FreeSegments();
}

void PartitionHost::OnCheckpointEnded(const Checkpointer::Result& result) {
  using Outcome = Checkpointer::Outcome;
  if (result.outcome == Outcome::kFailed) {
    checkpoint_failed_ = true;
    // The next one may fail likewise, and costs as much.
    const uint64_t now_ms = partition_.monotonic_ms();
    retry_checkpoint_ms_ = now_ms + std::max(kRetryFailedMs, 4 * (now_ms - checkpoint_began_ms_));
  }
  if (result.outcome == Outcome::kDone) {
    checkpoint_failed_ = false;
    ReleaseLog();
    if (std::exchange(recreated_, false)) environment_.owner.OnRecreated(*this);
  }
  if (on_checkpoint) on_checkpoint(*this, result);
}

// A snapshot that was received may be the newest checkpoint while the log itself brought the
// keyspace on, which has not come as far yet.
raft::Index PartitionHost::NeedlessUpTo() const {
  return std::min(checkpointer_->newest().index, partition_.executed());
}

void PartitionHost::ReleaseLog() {
  if (environment_.log == nullptr) return;
  // A tail stays for followers that are a little behind; a group of one has none.
  raft::Index index = NeedlessUpTo();
  if (!alone()) {
    index = std::min(index, environment_.log->IndexBefore(id(), index, options_.kept_log_bytes));
  }
  const raft::Index held = log_holds_.lowest().value_or(index);
  environment_.log->Release(id(), std::min(index, held));
  held_log_bytes_ = held < index ? environment_.log->bytes_since(id()) : 0;
}

// Partitions share the segments of a log. Who writes little (the control group does) would keep all
// that the others have written since: it takes a checkpoint for their sake, and no tail stays.
void PartitionHost::FreeSegments() {
  if (environment_.log == nullptr || live_.segment_bytes_max == 0 || checkpoint_running()) return;
  storage::SharedLog& log = *environment_.log;
  const raft::Index checkpoint = checkpointer_->newest().index;
  if (log.SegmentBytesAbove(id(), checkpoint) > live_.segment_bytes_max) {
    StartCheckpoint();
    return;
  }
  const raft::Index needless = std::min(NeedlessUpTo(), log_holds_.lowest().value_or(checkpoint));
  const bool keeps_old = log.SegmentBytesAbove(id(), 0) > live_.segment_bytes_max;
  if (keeps_old && log.FirstIndex(id()) <= needless) log.Release(id(), needless);
}

// The snapshot may turn out to be a newer checkpoint: then a little more is kept than needed.
void PartitionHost::HoldLogFor(raft::NodeId follower) {
  log_holds_.Begin(follower, checkpointer_->newest().index, partition_.monotonic_ms());
  if (no_log_ != nullptr) partition_.replica().KeepWindowAbove(*log_holds_.lowest());
}

void PartitionHost::WatchLogHolds(uint64_t monotonic_ms) {
  constexpr uint64_t kEveryMs = 1000;
  if (log_holds_.empty() || monotonic_ms - holds_watched_ms_ < kEveryMs) return;
  holds_watched_ms_ = monotonic_ms;
  log_holds_.Update(partition_.replica().core(), sender_ ? sender_->follower() : raft::kNobody,
                    monotonic_ms);
  if (!log_holds_.empty() && !MayHoldLog()) {
    environment_.owner.Report(*this, false, "keeps no more log for a follower that is far behind");
    log_holds_.Clear();
  }
  if (no_log_ != nullptr) {
    partition_.replica().KeepWindowAbove(log_holds_.lowest().value_or(raft::kIndexMax));
  }
  if (log_holds_.empty()) ReleaseLog();
}

bool PartitionHost::MayHoldLog() const {
  if (no_log_ != nullptr) {
    return partition_.replica().core().log().window_bytes() <= options_.held_log_bytes_max;
  }
  const uint64_t bytes = environment_.log->SegmentBytesAbove(id(), *log_holds_.lowest());
  return bytes <= options_.held_log_bytes_max && !environment_.owner.DiskIsShort();
}

}  // namespace server
