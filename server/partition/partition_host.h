// Everything around one partition on its shard: loading it, its log, its checkpoints, snapshots
// from and to peers, and the commands that wait for it. No libuv: the simulator runs it as it is.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/partition/blocked_calls.h"
#include "server/partition/checkpointer.h"
#include "server/partition/deferred.h"
#include "server/partition/executor.h"
#include "server/partition/log_holds.h"
#include "server/partition/partition.h"
#include "server/partition/partition_log.h"
#include "server/partition/snapshot_transfer.h"
#include "server/partition/stranded.h"
#include "server/partition/verifier.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/wal/shared_log.h"

namespace server {

class PartitionHost final : private Partition::Owner {
 public:
  // What a host tells its shard.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void OnActive(PartitionHost& host) = 0;  // Wants Flush at the end of this turn.
    virtual void OnGatesOpened(PartitionHost& host) = 0;
    virtual void OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) = 0;
    virtual void OnRoleChanged(PartitionHost& host) = 0;
    virtual void OnReady(const std::vector<uint64_t>& connections) = 0;  // Their first gate opened.
    virtual void OnProgress() {}                                         // See Partition::Owner.
    virtual int64_t Publish(ChannelKind /*kind*/, std::string_view /*channel*/,
                            std::string_view /*message*/) {
      return 0;
    }
    virtual void OnNotifications(PartitionHost& /*host*/,
                                 const std::vector<KeyNotification>& /*news*/) {}
    virtual scripting::Engine* scripts() { return nullptr; }
    virtual void OnRan(const Request& /*request*/, uint64_t /*ticks*/) {}
    virtual void OnNested(const Command& /*command*/, uint64_t /*ticks*/,
                          std::string_view /*reply*/) {}
    // Empty while the leader's address is not known: then the command waits for that.
    // `encrypted`: for a client that came with TLS.
    virtual std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const = 0;
    // May take `command`, which has a call, to the leader on another node. False: it is told where
    // to go.
    virtual bool TakeElsewhere(PartitionHost& /*host*/, raft::NodeId /*leader*/,
                               Deferred& /*command*/) {
      return false;
    }
    // settled_revision() moved.
    virtual void OnSettled(PartitionHost& /*host*/) {}
    // See Options::recreated: what made it so is on the disk now.
    virtual void OnRecreated(PartitionHost& /*host*/) {}
    // Its group has had no leader for seconds; nullopt: it has one. Once that is known, and again
    // when it changes.
    virtual void OnStranded(PartitionHost& /*host*/, const std::optional<Stranded>& /*stranded*/) {}
    // What Conclude asked for: its checkpoint is of this place, the end of its log. It is to be
    // closed.
    virtual void OnConcluded(PartitionHost& /*host*/, const raft::Position& /*last*/) {}
    // One event for the log: what happened to this partition. `error` asks for somebody to act.
    virtual void Report(PartitionHost& host, bool error, const std::string& event) = 0;
    // Its log or checkpoint cannot be used, or not any more: this replica may have forgotten what
    // it promised, and is to be closed, wiped and born again. Said once; from within any call.
    virtual void OnLost(PartitionHost& host, const std::string& reason) {
      Report(host, true, reason);
    }
    // Whether a snapshot for this node is of use now; if so, what came of it is told.
    virtual bool AdmitBulk(raft::NodeId /*node*/) { return true; }
    virtual void OnBulkEnded(raft::NodeId /*node*/, bool /*ok*/) {}
    // Whether so many bytes of a snapshot may leave now that is sent to move a replica.
    virtual bool TakeMoveBytes(size_t /*bytes*/) { return true; }
    // Too little is left of it to keep a log there that only others need.
    virtual bool DiskIsShort() const { return false; }
    // To the verifier of this partition on another node; may be lost.
    virtual void SendDigest(PartitionHost& /*host*/, raft::NodeId /*to*/,
                            const std::string& /*report*/) {}
  };

  struct Environment {
    Owner& owner;
    Executor& executor;               // Checkpoints, loading.
    storage::CheckpointStore* store;  // Null: runs without files.
    storage::SharedLog* log;          // Null: runs without files.
    raft::Transport& transport;
  };

  struct Options {
    Partition::Options partition;
    raft::Configuration initial;  // Members of a group that has no history yet.
    storage::SharedLog::Recovered recovered;
    // All that its checkpoint and log hold counts as committed, and `initial` is its group now,
    // whatever they say. Until OnRecreated a restart has to ask for this again.
    bool recreated = false;
    uint64_t checkpoint_log_bytes =
        256 << 20;  // Log since the last checkpoint that asks for one; 0: never.
    uint64_t kept_log_bytes = 16 << 20;  // Log kept below a checkpoint for slow followers.
    // How long the log may become for those that take a snapshot: all that the shard's segments
    // hold from there on, or without files what this partition has in memory.
    uint64_t held_log_bytes_max = 1 << 30;
    size_t snapshot_chunk_bytes = 256 << 10;
    int64_t election_wait_ms = 1000;  // cluster-election-wait
    size_t waiting_commands_max = 100'000;
    size_t waiting_bytes_max = 64 << 20;
  };

  // What may change while it runs.
  struct Live {
    int64_t election_wait_ms = 1000;
    uint64_t checkpoint_log_bytes = 256 << 20;
    // Over so much of the shard's log this partition's part may stretch, however little that is: it
    // keeps the segments in between. 0: over any.
    uint64_t segment_bytes_max = 0;
    bool reads_by_round = false;
    storage::Thresholds thresholds;
    storage::EvictionPolicy eviction;
    size_t evictions_at_once = 0;
  };

  PartitionHost(const Options& options, const Environment& environment);
  ~PartitionHost() override;

  // Loads the checkpoint on the executor, then starts the replica. Until then commands get
  // -LOADING.
  void Load();
  uint64_t loaded_keys() const { return loaded_keys_->load(std::memory_order_relaxed); }
  uint64_t keys_to_load() const { return keys_to_load_->load(std::memory_order_relaxed); }

  void SetLive(const Live& live);

  // The shard's.
  bool active_mark = false;  // It is listed to be flushed.
  bool busy_mark = false;    // It is listed to be looked at in every tick (HostTicks).
  bool ready_mark = false;   // The node does not wait for it any more.
  uint64_t load_began_ms = 0;
  bool served_mark = false;             // It has said that this leads.
  std::optional<uint64_t> verified_ms;  // Monotonic: the last pass of its own accord, about.

  Verifier& verifier() { return verifier_; }
  const Verifier& verifier() const { return verifier_; }
  Partition& partition() { return partition_; }
  const Partition& partition() const { return partition_; }
  storage::PartitionId id() const { return partition_.id(); }
  raft::NodeId replica_id() const { return options_.partition.raft.id; }
  bool alone() const;  // Nobody else is in its group.
  bool logged() const { return environment_.log != nullptr; }
  // That are in its log and were not run yet. While it is loaded: more than any log has.
  uint64_t entries_to_apply() const;
  // Nobody else has what it has.
  bool IsOnlyVoter() const {
    const raft::Configuration& members = partition_.replica().core().configuration();
    return !members.joint() && members.voters.size() == 1 && members.IsVoter(replica_id());
  }

  // Who should vote in this group from revision `revision` of the registry on, as replica ids.
  // While this replica leads, it takes the group there step by step.
  void SetWanted(std::vector<raft::NodeId> voters, uint64_t revision);
  // The revision last wanted whose voters were the committed configuration, with nobody else in it.
  // Of a leader, as found in this term; 0 before.
  uint64_t settled_revision() const;

  // Runs the command in its turn: now, or when the partition has a leader again that can be
  // reached.
  void Submit(Deferred command);
  bool has_waiting() const { return !waiting_.empty(); }
  // After a command that ran without Submit: those who wait for keys that it has changed are next.
  void ServeBlocked() {
    if (partition_.key_waits().has_changed()) [[unlikely]]
      blocked_.ServeChanged();
  }
  size_t blocked_clients() const { return blocked_.size(); }
  size_t blocked_with_timeout() const { return blocked_.with_timeout(); }

  void OnMessage(raft::NodeId from, const raft::Message& message);
  void Tick(uint64_t monotonic_ms);
  // Tick has something to do before a heartbeat interval has passed.
  bool WantsTick(uint64_t monotonic_ms) const;
  // In place of Tick once a heartbeat interval, while nothing happens here: sends the heartbeats
  // that are due, and wants no Flush. `monotonic_ms` is the partition's. False: call Tick. Every
  // second it is called all the same.
  bool TickQuietly(uint64_t monotonic_ms);
  // Nothing happened since the last Tick, which found nothing to wait for.
  bool quiet() const { return quiet_; }
  void OnLinkBroken(raft::NodeId node);  // What was on its way there is lost.
  // Its group is given up, and another one goes on from what this replica holds: all of that counts
  // as committed, and goes into a checkpoint.
  void Conclude();
  // Before it is destroyed: answers whose gates are closed become "unknown", and what has not run
  // is returned, to run elsewhere.
  std::vector<Deferred> Close();
  bool lost() const { return lost_; }
  // End of a loop turn: seals, replicates, stores. With a log, call TakeStored after it was
  // written.
  void Flush();
  // Everything in the shard's log up to `sequence` is safe, as appendfsync asks.
  void OnLogSafe(uint64_t sequence);
  void AddConnectionWaiter(const Gate& gate, uint64_t connection);
  void ServeWaiters();  // After OnGatesOpened, at the end of the turn.

  // Checkpoints.
  bool StartCheckpoint();
  bool AdvanceCheckpoint(size_t bytes_max) {
    return checkpointer_ && checkpointer_->Advance(bytes_max);
  }
  // Of the newest checkpoint that is known to be on the disk; {0,0}: there is none.
  raft::Position newest_checkpoint() const {
    return checkpointer_ ? checkpointer_->newest() : raft::Position();
  }
  bool checkpoint_running() const { return checkpointer_ && checkpointer_->running(); }
  Checkpointer::Progress checkpoint_progress() const {
    return checkpointer_ ? checkpointer_->progress() : Checkpointer::Progress();
  }
  // Ended checkpoints are told to this, on the shard's thread.
  std::function<void(PartitionHost&, const Checkpointer::Result&)> on_checkpoint;
  // The disk refused the last one that was not aborted. It is tried again until it is done.
  bool checkpoint_failed() const { return checkpoint_failed_; }
  uint64_t log_bytes_since_checkpoint() const;

 private:
  // Partition::Owner
  void OnGatesOpened(Partition& partition) override;
  void OnGatesFailed(Partition& partition, raft::Index above, GateFailure failure) override;
  void OnRoleChanged(Partition& partition) override;
  void OnForgot(Partition& partition) override;
  void OnEntryGone(Partition& partition, raft::Index index) override;
  void OnEffectFailed(Partition& /*partition*/, const std::string& reply) override {
    environment_.owner.Report(*this, true, "cannot do what its leader did: " + reply);
  }
  void OnStateLost(Partition& partition, raft::Index last_kept) override;
  void OnSnapshotNeeded(Partition& partition, raft::NodeId follower) override;
  void OnSnapshotChunk(Partition& partition, raft::NodeId from,
                       const raft::SnapshotChunk& chunk) override;
  void OnProgress() override { environment_.owner.OnProgress(); }
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override {
    return environment_.owner.Publish(kind, channel, message);
  }
  void OnNotifications(Partition& /*partition*/,
                       const std::vector<KeyNotification>& news) override {
    environment_.owner.OnNotifications(*this, news);
  }
  scripting::Engine* scripts() override { return environment_.owner.scripts(); }
  void OnRan(const Request& request, uint64_t ticks) override {
    environment_.owner.OnRan(request, ticks);
  }
  void OnNested(const Command& command, uint64_t ticks, std::string_view reply) override {
    environment_.owner.OnNested(command, ticks, reply);
  }

  // What the executor brings back: a keyspace, or why there is none.
  struct LoadedCheckpoint {
    std::unique_ptr<storage::Keyspace> keyspace;  // Null: none is there, or it cannot be read.
    raft::SnapshotInfo snapshot;
    std::string error;
  };
  void LoadCheckpoint(std::function<void(std::shared_ptr<LoadedCheckpoint>)> done);
  void StartReplica(const raft::SnapshotInfo& snapshot);
  bool LogContinues(const raft::Position& checkpoint) const;
  void Rebuild();
  void InstallReceived(const raft::SnapshotInfo& info);
  void DropLateReceiver();
  void Install(std::unique_ptr<storage::Keyspace> keyspace, const raft::SnapshotInfo& info);
  void MaybeCheckpoint();
  void OnCheckpointEnded(const Checkpointer::Result& result);
  bool GoesOnFromCheckpoint() const;
  bool IsMove(raft::NodeId follower) const;
  void HoldLogFor(raft::NodeId follower);
  void WatchLogHolds(uint64_t monotonic_ms);
  bool MayHoldLog() const;
  raft::Index NeedlessUpTo() const;  // Of the log, for this replica.
  void ReleaseLog();
  void FreeSegments();
  void Lose(const std::string& reason);

  void WatchLeader(uint64_t monotonic_ms);
  void ContinueConcluding();
  void Reconfigure(uint64_t monotonic_ms);
  Admission AdmitDeferred(const Deferred& command);
  bool HasNothingToWaitFor() const;
  bool IsAtRest() const;
  void RunDeferred(Deferred command);
  void AnswerWhenOpen(const Gate& gate, std::string reply, Deferred command);
  void RunWaiting();
  void ExpireWaiting(uint64_t monotonic_ms);
  std::unique_ptr<raft::LogStorage> MakeLog();

  struct Held {  // A reply whose gate is not open yet.
    Gate gate;
    std::string reply;
    std::function<void(std::string)> answer;
  };

  Options options_;
  const Environment environment_;
  PartitionLog* shared_log_ = nullptr;  // Views into partition_'s log: exactly one is set.
  NoLog* no_log_ = nullptr;
  Partition partition_;
  Verifier verifier_;
  std::unique_ptr<Checkpointer> checkpointer_;
  std::unique_ptr<SnapshotSender> sender_;
  uint64_t transfers_ = 0;  // That were begun.
  LogHolds log_holds_;
  uint64_t holds_watched_ms_ = 0;
  uint64_t held_log_bytes_ = 0;  // Of the log, when a checkpoint could not release it; 0: it could.
  std::unique_ptr<SnapshotReceiver> receiver_;
  raft::Index loading_snapshot_ = 0;  // It is on disk, and not in memory yet; 0: none is.
  std::shared_ptr<std::atomic<uint64_t>> loaded_keys_;
  std::shared_ptr<std::atomic<uint64_t>> keys_to_load_;
  std::shared_ptr<bool> alive_;  // False once this is gone: late outcomes ask it.

  BlockedCalls blocked_;
  std::deque<Deferred> waiting_;
  bool running_ = false;  // One of Submit's commands.
  size_t waiting_bytes_ = 0;
  std::unordered_map<uint64_t, Held> held_;
  uint64_t last_held_ = 0;
  std::vector<uint64_t> ready_;
  Live live_;
  std::vector<raft::NodeId> wanted_;  // Empty: whatever is there.
  uint64_t wanted_revision_ = 0;
  uint64_t settled_revision_ = 0;
  raft::Term settled_term_ = 0;  // In which that was found.
  uint64_t reconfigure_at_ms_ = 0;
  bool quiet_ = false;
  raft::Index quiet_last_ = 0;    // The end of the log when it became so.
  uint64_t full_tick_at_ms_ = 0;  // A quiet host is looked at again.
  uint64_t checkpoint_began_ms_ = 0;
  bool checkpoint_failed_ = false;
  uint64_t retry_checkpoint_ms_ = 0;  // After that.
  bool recreated_ = options_.recreated;
  bool checkpoint_wanted_ = false;  // A follower needs one, and the newest is of no use to it.
  bool lost_ = false;
  uint64_t leaderless_since_ms_ = 0;  // 0: it has a leader.
  std::optional<Stranded> stranded_;  // As told to the owner, once it was.
  bool told_how_it_is_ = false;
  bool concluding_ = false;
  bool rebuild_again_ = false;
  bool rebuilding_ = false;
};

}  // namespace server
