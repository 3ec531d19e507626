#include "server/replica/log_retention.h"

namespace server {

LogRetention::LogRetention(HostStatus& status, Partition& partition,
                           const HostEnvironment& environment, const CheckpointSaver* saver,
                           const GroupMembership& membership, const HostOptions& options)
    : status_(status),
      partition_(partition),
      log_(environment.log),
      saver_(saver),
      membership_(membership),
      kept_log_bytes_(options.kept_log_bytes),
      held_log_bytes_max_(options.held_log_bytes_max),
      window_(environment.limits == nullptr ? nullptr : &environment.limits->log, has_log()) {}

// The newest checkpoint may be ahead of the keyspace, if it is a received snapshot and the replica
// caught up from the log instead.
raft::Index LogRetention::ReleasableUpTo() const {
  return std::min(saver_->newest().index, partition_.executed());
}

void LogRetention::ReleaseLog() {
  if (log_ == nullptr) return;
  // Keep a tail for followers and Redis replicas that are slightly behind.
  raft::Index index = ReleasableUpTo();
  if (!membership_.alone() || partition_.feed().active()) {
    const raft::Index tail = log_->IndexBefore(partition_.id(), index, kept_log_bytes_);
    index -= std::min(index - tail, entries_max());
  }
  const raft::Index held = log_holds_.lowest().value_or(index);
  log_->Release(partition_.id(), std::min(index, held));
  held_log_bytes_ = held < index ? log_->bytes_since(partition_.id()) : 0;
}

// Partitions share log segments, so one that rarely writes, such as the control group, would pin
// all newer segments. It therefore takes a checkpoint and keeps no tail.
bool LogRetention::FreeSegments(uint64_t segment_bytes_max) {
  if (log_ == nullptr || segment_bytes_max == 0) return true;
  const storage::PartitionId id = partition_.id();
  const raft::Index checkpoint = saver_->newest().index;
  if (log_->SegmentBytesAbove(id, checkpoint) > segment_bytes_max) return false;
  const raft::Index needless = std::min(ReleasableUpTo(), log_holds_.lowest().value_or(checkpoint));
  const bool keeps_old = log_->SegmentBytesAbove(id, 0) > segment_bytes_max;
  if (keeps_old && log_->FirstIndex(id) <= needless) log_->Release(id, needless);
  return true;
}

// The transfer may use a newer checkpoint. The hold then keeps slightly more than needed.
void LogRetention::HoldLogFor(raft::NodeId follower, raft::Index index) {
  log_holds_.Begin(follower, index, partition_.monotonic_ms());
}

void LogRetention::TrimWindow() {
  raft::Replica& replica = partition_.replica();
  if (has_log()) return window_.Trim(replica, std::nullopt, partition_.monotonic_ms());
  window_.Trim(replica, log_holds_.lowest(), partition_.monotonic_ms());
  // A hold that has lost an entry is useless, and its memory may let another transfer succeed.
  if (log_holds_.DropBelow(replica.core().log().window_start()))
    status_.Report(
        "keeps no more log for a follower that is far behind: wal-memory-size is used up");
}

void LogRetention::Tick(uint64_t monotonic_ms, raft::NodeId sending) {
  constexpr uint64_t kEveryMs = 1000;
  if (log_holds_.empty() || monotonic_ms - holds_watched_ms_ < kEveryMs) return;
  holds_watched_ms_ = monotonic_ms;
  log_holds_.Update(partition_.core(), sending, monotonic_ms);
  if (has_log() && !log_holds_.empty() && !MayHoldLog()) {
    status_.Report("keeps no more log for a follower that is far behind");
    log_holds_.Clear();
  }
  if (log_holds_.empty()) ReleaseLog();
}

bool LogRetention::MayHoldLog() const {
  const uint64_t bytes = log_->SegmentBytesAbove(partition_.id(), *log_holds_.lowest());
  return bytes <= held_log_bytes_max_ && !status_.owner().DiskIsShort();
}

}  // namespace server
