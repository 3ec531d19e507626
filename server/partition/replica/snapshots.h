// Starts and ends a partition's snapshot transfers, at most one in each direction, and installs
// received snapshots.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/lifetime.h"
#include "server/partition/execution/partition.h"
#include "server/partition/replica/checkpoint_loader.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/log_retention.h"
#include "server/partition/replica/snapshot_transfer.h"

namespace server {

class Snapshots {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  Snapshots(HostStatus& status, Partition& partition, CheckpointSaver* saver,
            CheckpointLoader& loader, LogRetention& retention, const HostEnvironment& environment,
            size_t chunk_bytes);

  void Tick(uint64_t monotonic_ms);
  bool transferring() const { return sender_ || receiver_; }

  // The leader's side.
  void SendTo(raft::NodeId follower);
  void OnReply(raft::NodeId from, const raft::SnapshotReply& reply);
  void OnFollowerShort(raft::NodeId follower, uint64_t free_bytes);  // See raft::SnapshotRequest.
  void OnLinkBroken(raft::NodeId node);
  // Returns true if the follower on that node can continue from its own checkpoint.
  bool OnOffered(raft::NodeId node, const raft::Position& position);
  raft::NodeId sending_to() const { return sender_ ? sender_->follower() : raft::kNobody; }
  // Whether a follower needs a newer checkpoint than the newest one.
  bool checkpoint_wanted() const { return checkpoint_wanted_; }
  void WantCheckpoint() { checkpoint_wanted_ = true; }
  bool TakeCheckpointWanted() { return std::exchange(checkpoint_wanted_, false); }

  // The follower's side.
  void OnChunk(raft::NodeId from, const raft::SnapshotChunk& chunk);
  // The checkpoint of this node's previous replica; see HostOptions::kept. It counts as a received
  // snapshot if the leader finds its position in the committed log.
  const std::optional<raft::SnapshotInfo>& kept() const { return kept_; }
  void Keep(const raft::SnapshotInfo& checkpoint) { kept_ = checkpoint; }
  void OnOfferAnswered(raft::NodeId node, const raft::Position& position, bool is_accepted);
  void DropKeptIfUseless();  // Call it after each message, before the replica applies entries.
  bool receiving() const { return receiver_ != nullptr; }
  void StopReceiving() { receiver_.reset(); }
  // Whether a received snapshot is on disk but not yet in memory.
  bool loading() const { return loading_index_ != 0; }
  // Whether a snapshot has arrived whose last entry only its installation will commit. Until then
  // the replica must stay in its term, or it could elect a leader without that entry.
  bool committing() const { return arrived_index_ > state_.core().known_commit(); }
  void Install(std::unique_ptr<storage::Keyspace> keyspace, const raft::SnapshotInfo& info);
  // Under maxmemory-process, frees a follower's keyspace and returns true. The caller must then
  // load a checkpoint: two copies of a partition may not fit.
  bool UnloadIfLimited();

 private:
  bool LogReachesCheckpoint() const;
  bool CommitsOnlyWith(raft::NodeId follower, raft::Index index) const;
  bool PrepareUncommitted(raft::NodeId follower);
  void Receive(const raft::SnapshotChunk& chunk);
  bool MayNeedSnapshot(raft::NodeId follower) const;
  bool IsMove(raft::NodeId follower) const;
  void OnSent(raft::NodeId follower, bool ok);
  raft::Index UselessUpTo() const;
  void DropFinishedSender();
  void RetryUnserved();
  void InstallReceived(const raft::SnapshotInfo& info);
  void DropLateReceiver();
  void DropKept();
  void RefuseIgnored();

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  CheckpointSaver* const saver_;
  CheckpointLoader& loader_;
  LogRetention& retention_;
  storage::CheckpointStore* const store_;
  Executor& executor_;
  raft::Transport& transport_;
  const NodeLimits* const limits_;
  const bool logged_;
  const size_t chunk_bytes_;
  JobLimit::Permit permit_;    // Held from the first request until the transfer ends.
  uint64_t requested_ms_ = 0;  // The time of the last request.
  raft::NodeId delivered_to_ = raft::kNobody;  // The follower of the last complete transfer.
  uint64_t delivered_ms_ = 0;
  std::unique_ptr<SnapshotSender> sender_;
  uint64_t last_transfer_ = 0;
  uint64_t send_due_ms_ = 0;
  bool checkpoint_wanted_ = false;
  raft::Index fitting_index_ = 0;  // A follower that lacks memory awaits a checkpoint of this.
  std::unique_ptr<SnapshotReceiver> receiver_;
  uint64_t chunk_ms_ = 0;  // When the last chunk arrived.
  raft::Index last_before_transfer_ = 0;
  raft::Index arrived_index_ = 0;  // Of the last snapshot whose chunks have all arrived.
  raft::Index loading_index_ = 0;
  std::function<void()> refuse_ignored_;  // Ends a transfer that has begun meanwhile.
  std::optional<raft::SnapshotInfo> kept_;
  uint64_t kept_until_ms_ = 0;
  base::Lifetime lifetime_;
};

}  // namespace server
