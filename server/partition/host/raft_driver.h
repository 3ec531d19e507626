// Drives a partition's Raft replica, and is its state machine. It gives the replica messages, ticks
// and completed writes, and passes the replica's decisions to the components that act on them.
//
// Any input may change the role or the log. So each input seals the open entry first, and gives the
// next entry its index afterwards.
#pragma once

#include <cstdint>

#include "raft/replica.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/deferred_commands.h"
#include "server/partition/host/key_transfer/key_restorer.h"
#include "server/partition/host/tiering/apply_pace.h"
#include "server/partition/host/tiering/replica_tier.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/log_retention.h"
#include "server/partition/replica/replica_recovery.h"
#include "server/partition/replica/snapshots.h"

namespace server {

class RaftDriver final : public raft::StateMachine {
 public:
  // `saver` is null without a checkpoint store.
  RaftDriver(HostStatus& status, Partition& partition, CheckpointSaver* saver,
             LogRetention& retention, Snapshots& snapshots, ReplicaRecovery& recovery,
             DeferredCommands& deferred, ReplicaTier& tier, KeyRestorer& restorer);

  // Joins the Raft group. The keyspace must be loaded up to `restored.executed`. `transport` and
  // `log` must outlive the partition.
  void Start(const raft::Replica::Restored& restored, raft::Transport& transport,
             raft::LogStorage& log);

  void OnMessage(raft::NodeId from, const raft::Message& message);
  void Tick(uint64_t monotonic_ms);
  void OnStored(uint64_t write_id);
  // It delays a report (ApplyPace) or replies.
  bool wants_ticks() const { return stored_id_ != 0 || held_commit_ != 0; }
  void Flush();  // Seals, then lets the replica store, send and apply.
  // Releases entries from memory. Call it after Flush, once the replica has started.
  void TrimWindow();

 private:
  // raft::StateMachine
  void Apply(const raft::Entry& entry) override;
  size_t TakeExtraCost() override { return partition_.applier().TakeAskedBytes(); }
  bool ShouldYield() override;
  bool IsPaused() override;
  bool HasRoomFor(const raft::Entry& entry) override;
  void OnCommitted(raft::Index commit) override;
  bool TakeBack(std::span<const raft::Entry> entries) override;
  void OnTruncated(const raft::Core::Truncation& truncation) override;
  void OnReplacedStored() override;
  void OnRoleChanged() override;
  void OnForgot() override;
  void OnEntryGone(raft::Index index) override;
  void OnSnapshotNeeded(raft::NodeId follower) override { snapshots_.SendTo(follower); }
  void OnSnapshotChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) override {
    snapshots_.OnChunk(from, chunk);
  }

  void ReportStored();
  void AnnounceRole();
  bool IsBehind() const { return (saver_ != nullptr && saver_->is_behind()) || tier_.is_behind(); }
  bool HoldsReplies() const;
  void OpenGates(raft::Index commit);

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  OpenEntry& entry_ = partition_.entry();
  Gates& gates_ = partition_.gates();
  KeyNotifier& notifier_ = partition_.notifier();
  WatchersByKey& watchers_ = partition_.watches().list();
  CheckpointSaver* const saver_;
  LogRetention& retention_;
  Snapshots& snapshots_;
  ReplicaRecovery& recovery_;
  DeferredCommands& deferred_;
  ReplicaTier& tier_;
  KeyRestorer& restorer_;
  ApplyPace pace_;
  uint64_t stored_id_ = 0;  // The replica has not learned it yet.
  uint64_t reported_ms_ = 0;
  raft::Index held_commit_ = 0;  // The gates have not learned it yet.
  uint64_t opened_ms_ = 0;
  uint64_t yield_at_ns_ = 0;  // 0 until this Flush has applied an entry.
};

}  // namespace server
