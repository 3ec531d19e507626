// Decides how much of its log a partition keeps for its followers and readers, on disk and in
// memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/core.h"
#include "raft/replica.h"
#include "server/partition/execution/partition.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/group_membership.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/log_spool.h"
#include "server/partition/replica/node_limits.h"

namespace server {

// Tracks the followers for which a leader retains its log. A hold lasts from the start of a
// snapshot until the follower has caught up. Otherwise, under constant writes, each snapshot would
// be too old by the time it arrived.
//
// It does no I/O and reads no clock.
class LogHolds {
 public:
  // It must cover loading a snapshot, which is a follower's longest time without visible progress.
  static constexpr uint64_t kIdleTimeoutMs = 60000;

  // The follower is being sent a snapshot that includes at least `index`.
  void Begin(raft::NodeId follower, raft::Index index, uint64_t now_ms);
  // Drops the holds of followers that have caught up, were removed or make no progress. `sending`
  // is the follower that is being sent a snapshot, or kNobody.
  void Update(const raft::Core& core, raft::NodeId sending, uint64_t now_ms);
  // Drops the holds of followers that lack an entry up to `released`. Returns false if
  // there is none.
  bool DropLost(const raft::Core& core, raft::Index released);
  void Clear() { holds_.clear(); }

  bool empty() const { return holds_.empty(); }
  // Returns the index above which entries must be kept, or nullopt if there is no hold.
  std::optional<raft::Index> lowest() const;

 private:
  struct Hold {
    raft::NodeId follower;
    raft::Index index;
    uint64_t progress_ms;
    // The commit index at the last Update. A follower that reaches it lags by less than one
    // interval.
    raft::Index goal = raft::kIndexMax;
  };
  std::vector<Hold> holds_;
};

// Decides which of a replica's log entries stay in memory, and charges them to the node's budget
// (docs/internals/memory.md).
class LogWindow {
 public:
  // `logged` means that released entries can be read back from disk. See LogBudget::Account for
  // `budget`.
  LogWindow(LogBudget* budget, bool logged) : account_(budget), logged_(logged) {}

  // Releases the entries that nobody needs, then the oldest ones that exceed the allowance. Entries
  // above `held` will be needed after a snapshot. Call it after each flush.
  void Trim(raft::Replica& replica, std::optional<raft::Index> held, uint64_t monotonic_ms,
            size_t extra_bytes = 0);
  // Whether the last Trim had to leave more than the replica's allowance.
  bool overdrawn() const { return overdrawn_; }
  void set_logged() { logged_ = true; }
  size_t share() const { return account_.share(); }

 private:
  // Entries above these indexes have that use.
  struct Needs {
    raft::Index follower = raft::kIndexMax;
    raft::Index reserve = raft::kIndexMax;
  };

  Needs NeedsOfFollowers(const raft::Core& core) const;
  void ReleaseOld(raft::Replica& replica, raft::Index held, uint64_t monotonic_ms);

  LogBudget::Account account_;
  bool logged_;
  bool overdrawn_ = false;
  uint64_t sampled_ms_ = 0;
  raft::Index sampled_ = 0;  // The commit index at that time.
};

class LogRetention {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  LogRetention(HostStatus& status, Partition& partition, const HostEnvironment& environment,
               const CheckpointSaver* saver, const GroupMembership& membership,
               const HostOptions& options);

  void StartLog(storage::SharedLog& log) {  // See PartitionHost::StartLog.
    log_ = &log;
    window_.set_logged();
  }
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

  // Whether the shard's log is about to fill the disk, and no follower holds this partition's part.
  // Once it is full, there may be no space for the record that releases it.
  bool CrowdsDisk() const;

  LogSpool& spool() { return spool_; }
  // Without a log: the entries above this index are in the spool or in memory.
  raft::Index readable_after() const;
  bool has_log() const { return log_ != nullptr; }
  uint64_t log_bytes() const { return log_ == nullptr ? 0 : log_->bytes_since(partition_.id()); }
  // Returns how many bytes of log a checkpoint is not expected to release.
  uint64_t retained_bytes() const { return std::max(kept_log_bytes_, held_log_bytes_); }
  // The log on disk has an address in memory for each entry. This many may follow the checkpoint
  // before the next one is due, and as many may precede it.
  uint64_t entries_max() const { return std::max<uint64_t>(window_.share() / 16, 2048); }

 private:
  std::optional<raft::Index> Held() const;
  std::optional<raft::Index> HeldForMembers() const;
  bool HasRoomFor(uint64_t bytes) const;
  void FollowMembers();
  std::optional<raft::Index> Spool();
  size_t SpoolingBytes();
  bool MayHoldLog(raft::Index index) const;
  raft::Index ReleasableUpTo() const;

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  storage::SharedLog* log_;
  const NodeLimits* const limits_;
  const CheckpointSaver* const saver_;
  const GroupMembership& membership_;
  const uint64_t kept_log_bytes_;
  const uint64_t held_log_bytes_max_;
  LogHolds log_holds_;
  LogWindow window_;
  LogSpool spool_;
  struct {
    raft::Index seen = 0;
    size_t largest_bytes = 0;
  } spooling_;             // The entries since the spool was last idle.
  bool may_spool_ = true;  // The disk has room.
  // With value files, a snapshot is so large that every replica keeps what an absent member lacks.
  struct {
    raft::Index index = 0;  // All members have had it.
    raft::Index last = 0;   // The end of the log when that became known.
    uint64_t since_ms = 0;
    bool is_held = false;
  } everywhere_;
  uint64_t holds_watched_ms_ = 0;
  uint64_t held_log_bytes_ = 0;  // The log's size if a hold limited the last release, else 0.
};

}  // namespace server
