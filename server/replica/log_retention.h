// Decides how much of its log a partition keeps for its followers, on disk and in memory.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/partition/partition.h"
#include "server/replica/checkpoint_saver.h"
#include "server/replica/group_membership.h"
#include "server/replica/host_options.h"
#include "server/replica/host_status.h"
#include "server/replica/log_holds.h"
#include "server/replica/log_window.h"

namespace server {

class LogRetention {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  LogRetention(HostStatus& status, Partition& partition, const HostEnvironment& environment,
               const CheckpointSaver* saver, const GroupMembership& membership,
               const HostOptions& options);

  // Releases the entries that neither this replica nor a follower needs.
  void ReleaseLog();
  // Keeps the entries that `follower` needs after a snapshot that includes at least `index`.
  void HoldLogFor(raft::NodeId follower, raft::Index index);
  // Releases entries from memory; see LogWindow. Call it after each flush.
  void TrimWindow();
  bool window_overdrawn() const { return window_.overdrawn(); }
  // `sending` is the follower that is being sent a snapshot, or kNobody.
  void Tick(uint64_t monotonic_ms, raft::NodeId sending);
  // Enforces HostLiveOptions::segment_bytes_max. Returns false if that needs a new checkpoint.
  [[nodiscard]] bool FreeSegments(uint64_t segment_bytes_max);

  bool has_log() const { return log_ != nullptr; }
  uint64_t log_bytes() const { return log_ == nullptr ? 0 : log_->bytes_since(partition_.id()); }
  // Returns how many bytes of log a checkpoint is not expected to release.
  uint64_t retained_bytes() const { return std::max(kept_log_bytes_, held_log_bytes_); }
  // The log on disk has an address in memory for each entry. This many may follow the checkpoint
  // before the next one is due, and as many may precede it.
  uint64_t entries_max() const { return std::max<uint64_t>(window_.share() / 16, 2048); }

 private:
  bool MayHoldLog() const;
  raft::Index ReleasableUpTo() const;

  HostStatus& status_;
  Partition& partition_;
  storage::SharedLog* const log_;
  const CheckpointSaver* const saver_;
  const GroupMembership& membership_;
  const uint64_t kept_log_bytes_;
  const uint64_t held_log_bytes_max_;
  LogHolds log_holds_;
  LogWindow window_;
  uint64_t holds_watched_ms_ = 0;
  uint64_t held_log_bytes_ = 0;  // The log's size if a hold limited the last release, else 0.
};

}  // namespace server
