// Owns one partition on its shard and drives the components around it: Raft, recovery, checkpoints,
// snapshots, log retention, membership and deferred commands. It does not use libuv, so the
// simulator runs it unchanged.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/host/deferred_commands.h"
#include "server/partition/host/gated_replies.h"
#include "server/partition/host/key_transfer/key_restorer.h"
#include "server/partition/host/key_transfer/key_sender.h"
#include "server/partition/host/raft_driver.h"
#include "server/partition/host/slot_moves/slot_keeper.h"
#include "server/partition/host/tiering/replica_tier.h"
#include "server/partition/replica/checkpoint_loader.h"
#include "server/partition/replica/checkpoint_schedule.h"
#include "server/partition/replica/group_membership.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/leader_watch.h"
#include "server/partition/replica/log_retention.h"
#include "server/partition/replica/partition_log.h"
#include "server/partition/replica/replica_recovery.h"
#include "server/partition/replica/snapshots.h"
#include "server/partition/replica/verifier.h"

namespace server {

struct IndexingMark {
  uint64_t filled_ms = 0;  // When the replica was last seen loading, or copying its leader's keys.
  bool pending = false;    // It has yet to index those keys.
  uint64_t progress = 0;   // See Upkeep::progress.
};

class PartitionHost final : private PartitionOwner {
 public:
  using Owner = HostOwner;
  using Environment = HostEnvironment;
  using Options = HostOptions;
  using Live = HostLiveOptions;

  PartitionHost(const Options& options, const Environment& environment);

  // Loads the checkpoint on the executor, then starts the replica. Commands get -LOADING until
  // then.
  void Load();
  // Gives a single server's running replica a log, which continues after its last entry. Returns
  // that entry's index: the log is of no use until a checkpoint reaches it.
  raft::Index StartLog(storage::SharedLog& log);
  void SetLive(const Live& live);
  void SetMap(const discovery::PartitionMap& map);  // The node's. The control group needs none.
  // Call it before destruction. Gated replies become UNCERTAIN. Returns the commands that have not
  // run, so that they can run elsewhere.
  std::vector<Deferred> Close();

  // The shard maintains these fields.
  bool active_mark = false;    // Queued for Flush.
  bool busy_mark = false;      // HostTicks checks it in every tick.
  bool ready_mark = false;     // The node's startup no longer waits for it.
  bool isolated_mark = false;  // It ignores its peers; see ConcludeAlone.
  uint64_t load_began_ms = 0;
  IndexingMark indexing;
  bool served_mark = false;             // The shard has announced it as leader.
  std::optional<uint64_t> verified_ms;  // Approximate monotonic time of the last automatic pass.

  RaftDriver& driver() { return driver_; }
  Verifier& verifier() { return verifier_; }
  Partition& partition() { return partition_; }
  const Partition& partition() const { return partition_; }
  PartitionState& state() { return partition_.state(); }
  const PartitionState& state() const { return partition_.state(); }
  storage::Keyspace& keyspace() { return partition_.keyspace(); }
  const storage::Keyspace& keyspace() const { return partition_.keyspace(); }
  // These two require that the partition has started.
  raft::Replica& replica() { return state().replica(); }
  const raft::Core& core() const { return state().core(); }
  CheckpointSchedule& checkpoints() { return checkpoints_; }
  const CheckpointSchedule& checkpoints() const { return checkpoints_; }
  GroupMembership& membership() { return membership_; }
  const GroupMembership& membership() const { return membership_; }
  DeferredCommands& deferred() { return deferred_; }
  const DeferredCommands& deferred() const { return deferred_; }
  const SlotKeeper& slots() const { return slots_; }
  ReplicaTier& tier() { return tier_; }
  GatedReplies& replies() { return replies_; }
  CheckpointLoader& loader() { return loader_; }
  MemoryShortage& shortage() const { return status_.shortage(); }

  storage::PartitionId id() const { return partition_.id(); }
  bool logged() const { return log_ != nullptr; }
  bool lost() const { return status_.lost(); }

  // Runs the command now, or in arrival order once the partition has a reachable leader.
  void Submit(Deferred command) { deferred_.Submit(std::move(command)); }
  void OnMessage(raft::NodeId from, const raft::Message& message);
  void OnKeysMessage(raft::NodeId node, std::string_view encoded);
  // Messages in flight to `node` are lost.
  void OnLinkBroken(raft::NodeId node) { snapshots_.OnLinkBroken(node); }

  void Tick(uint64_t monotonic_ms);
  // Whether Tick has work to do before the next heartbeat interval.
  bool WantsTick(uint64_t monotonic_ms) const;
  // Replaces Tick once per heartbeat interval while the host is quiet. It sends due heartbeats and
  // needs no Flush. `monotonic_ms` must be the partition's time. Returns false if Tick is needed,
  // which is at least once a second.
  bool TickQuietly(uint64_t monotonic_ms);
  // Whether the last Tick found no pending work and nothing has happened since.
  bool quiet() const { return status_.quiet(); }

  // Seals, replicates and stores. Call it at the end of an event loop iteration.
  void Flush();
  // Whether the replica has appended records that OnLogSafe has not covered yet. Only Flush makes
  // it true. While it is false, OnLogSafe does nothing.
  bool awaits_log() const { return log_ != nullptr && log_->has_pending(); }
  // The shard's log is as durable as appendfsync requires up to `sequence`.
  void OnLogSafe(uint64_t sequence);

 private:
  // PartitionOwner
  void OnGatesOpened() override { status_.owner().OnGatesOpened(*this); }
  void OnGatesFailed(raft::Index above, GateFailure failure) override {
    replies_.OnGatesFailed(above, failure);
  }
  void OnEffectFailed(const std::string& reply, bool lacks_value) override;
  void OnNotifications(const std::vector<KeyNotification>& notifications) override {
    status_.owner().OnNotifications(*this, notifications);
  }

  bool HasNothingToWaitFor() const;
  bool HoldsAcknowledgements() const;
  bool TransfersKeys() const { return key_restorer_.active() || !key_sender_.idle(); }

  HostStatus status_;
  raft::Transport& transport_;
  std::unique_ptr<PartitionLog> log_;  // Null: the replica uses no_log_.
  struct {
    raft::Index last = 0;  // The last log index when the host became quiet.
    uint64_t until_ms = 0;
  } quiet_;
  Partition partition_;
  Verifier verifier_;
  const std::unique_ptr<CheckpointSaver> saver_;  // Null without a checkpoint store.
  CheckpointLoader loader_;
  GroupMembership membership_;
  LogRetention retention_;
  NoLog no_log_{retention_.spool()};
  Snapshots snapshots_;
  ReplicaRecovery recovery_;
  CheckpointSchedule checkpoints_;
  LeaderWatch leader_watch_;
  GatedReplies replies_;
  DeferredCommands deferred_;
  ReplicaTier tier_;
  const SendKeysMessage send_keys_;
  KeyRestorer key_restorer_;
  KeySender key_sender_{partition_, send_keys_};
  RaftDriver driver_;
  SlotKeeper slots_;
};

inline raft::NodeId ReplicaIdOf(const PartitionHost& host) {
  return host.partition().options().raft.id;
}

// For a stopping node that keeps its data. The replica leaves its group, and then concludes; see
// CheckpointSchedule::Conclude. Its checkpoint then has every entry that it has acknowledged. A
// cache must not continue from an older checkpoint, which would bring back deleted values.
void ConcludeAlone(PartitionHost& host);

// Counts the log entries that have not run yet. Returns UINT64_MAX while loading or indexing.
uint64_t EntriesToApply(const PartitionHost& host);

}  // namespace server
