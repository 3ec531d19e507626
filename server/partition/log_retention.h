// Decides how much of the log below the newest checkpoint a partition keeps for its followers.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/partition/checkpointer.h"
#include "server/partition/group_membership.h"
#include "server/partition/host_options.h"
#include "server/partition/host_status.h"
#include "server/partition/log_holds.h"
#include "server/partition/partition.h"

namespace server {

class LogRetention {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  LogRetention(HostStatus& status, Partition& partition, storage::SharedLog* log,
               const Checkpointer* checkpointer, const GroupMembership& membership,
               const HostOptions& options);

  // Releases the entries that neither this replica nor a follower needs.
  void ReleaseLog();
  // Keeps the entries that `follower` needs after the snapshot that it is about to receive.
  void HoldLogFor(raft::NodeId follower);
  // `sending` is the follower that is being sent a snapshot, or kNobody.
  void Tick(uint64_t monotonic_ms, raft::NodeId sending);
  // Enforces HostLiveOptions::segment_bytes_max. Returns false if that needs a new checkpoint.
  [[nodiscard]] bool FreeSegments(uint64_t segment_bytes_max);

  bool has_log() const { return log_ != nullptr; }
  uint64_t log_bytes() const { return log_ == nullptr ? 0 : log_->bytes_since(partition_.id()); }
  // Returns how many bytes of log a checkpoint is not expected to release.
  uint64_t retained_bytes() const { return std::max(kept_log_bytes_, held_log_bytes_); }

 private:
  bool MayHoldLog() const;
  raft::Index ReleasableUpTo() const;

  HostStatus& status_;
  Partition& partition_;
  storage::SharedLog* const log_;
  const Checkpointer* const checkpointer_;
  const GroupMembership& membership_;
  const uint64_t kept_log_bytes_;
  const uint64_t held_log_bytes_max_;
  LogHolds log_holds_;
  uint64_t holds_watched_ms_ = 0;
  uint64_t held_log_bytes_ = 0;  // The log's size if a hold limited the last release, else 0.
};

}  // namespace server
