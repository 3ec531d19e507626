// Decides when a partition takes a checkpoint, and acts on the result.
#pragma once

#include <cstdint>
#include <functional>

#include "server/partition/execution/partition.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/group_membership.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/log_retention.h"
#include "server/partition/replica/replica_recovery.h"
#include "server/partition/replica/snapshots.h"

namespace server {

class CheckpointSchedule {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  CheckpointSchedule(HostStatus& status, Partition& partition, CheckpointSaver* saver,
                     LogRetention& retention, Snapshots& snapshots, const ReplicaRecovery& recovery,
                     GroupMembership& membership, NodeLimits* limits,
                     uint64_t checkpoint_log_bytes);

  void SetLive(const HostLiveOptions& live);
  void Tick();
  void TakeResult();  // Of a checkpoint that has ended. Tick does it too.
  // Returns false if a checkpoint is unnecessary or impossible now.
  bool Start();
  bool CanStart() const;
  // For `tiering`. The checkpoint starts in its turn, even if the log has nothing new.
  void Want();
  // Releases entries or takes a checkpoint, if the partition pins more of the shard's log.
  void ShortenLog(uint64_t segment_bytes_max);
  void set_placing(const CheckpointSaver::Placing& placing) {
    if (saver_) saver_->set_placing(placing);
  }
  bool has_changes() const { return state_.executed() > newest().index; }
  // Prevents new checkpoints while the keyspace does not match the log.
  void set_suspended(bool suspended) { suspended_ = suspended; }
  bool suspended() const { return suspended_; }
  // Until that monotonic time, the size of the log starts no checkpoint.
  void PostponeUntil(uint64_t until_ms) { postponed_until_ms_ = until_ms; }
  // See CheckpointSaver::Advance.
  bool Advance(size_t bytes_max);
  // Prepares quorum loss recovery, in which a new group continues from this replica's data. Commits
  // the whole log, takes a checkpoint and calls HostOwner::OnConcluded.
  void Conclude();
  bool concluding() const { return concluding_; }

  // Returns the log position of the newest checkpoint known to be on disk, or {0, 0}.
  raft::Position newest() const { return saver_ ? saver_->newest() : raft::Position(); }
  bool running() const { return saver_ && saver_->running(); }
  // Whether a checkpoint has ended, and `on_ended` has yet to be called.
  bool has_result() const { return saver_ && saver_->has_result(); }
  // Whether a checkpoint is due, and waits for those of other partitions.
  bool waiting() const { return permit_.taken() && !running(); }
  CheckpointSaver::Progress progress() const {
    return saver_ ? saver_->progress() : CheckpointSaver::Progress();
  }
  // Whether the last checkpoint failed, ignoring aborted ones. It is retried until it succeeds.
  bool failed() const { return failed_; }
  // A checkpoint that has failed for lack of memory does not stop writes, because only a write can
  // delete the key that has caused the failure.
  bool stops_writes() const { return failed_ && !lacks_memory_; }
  uint64_t log_bytes_since() const { return retention_.log_bytes(); }

  // Called on the shard's thread for each checkpoint that ends.
  std::function<void(PartitionHost&, const CheckpointSaver::Result&)> on_ended;

 private:
  bool LogIsLong();
  void StartIfLogIsLong();
  void OnEnded(const CheckpointSaver::Result& result);
  void ContinueConcluding();

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  CheckpointSaver* const saver_;
  LogRetention& retention_;
  Snapshots& snapshots_;
  const ReplicaRecovery& recovery_;
  GroupMembership& membership_;
  const NodeLimits* const limits_;
  JobLimit::Permit permit_;
  uint64_t checkpoint_log_bytes_;
  uint64_t segment_bytes_max_ = 0;
  uint64_t began_ms_ = 0;
  uint64_t decided_ms_ = 0;  // When the replica last led, or had executed only committed entries.
  uint64_t retry_at_ms_ = 0;
  uint64_t postponed_until_ms_ = 0;
  bool is_wanted_ = false;
  bool failed_ = false;
  bool lacks_memory_ = false;
  bool suspended_ = false;
  bool concluding_ = false;
};

}  // namespace server
