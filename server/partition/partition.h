// One partition of the keyspace on this node: its keys, its Raft replica, and the rules that make
// replies linearizable (docs/internals/replication.md). Runs on its shard's thread. It uses neither
// sockets nor libuv, so the simulator runs it unchanged.
//
// A command's way: Admit says whether it may run; Execute runs it at once, collects its effects in
// the open batch and says which commit index its reply waits for; once per loop turn Seal proposes
// the batch as one log entry. Whoever waits for a gate asks IsOpen, or leaves a waiter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "discovery/partition_map.h"
#include "raft/replica.h"
#include "resp/writer.h"
#include "server/call/call.h"
#include "server/call/command.h"
#include "server/partition/batch.h"
#include "server/partition/digest_task.h"
#include "server/partition/hazard_table.h"
#include "server/partition/key_notification.h"
#include "server/partition/key_waits.h"
#include "server/partition/receipts.h"
#include "server/partition/remote_watches.h"
#include "server/partition/tracked_keys.h"
#include "server/partition/watch_list.h"
#include "storage/keyspace/eviction.h"
#include "storage/keyspace/keyspace.h"
#include "storage/wal/shared_log.h"

namespace server {

// What a reply waits for: entry `index` committed and leadership confirmed by round `read`.
struct Gate {
  raft::Index index = 0;
  uint64_t read = 0;
  bool operator==(const Gate&) const = default;
  bool open() const { return index == 0 && read == 0; }
  // A closed gate that will not open once entries above `above` are lost and leadership with them:
  // a read's round confirms nothing for a later term.
  bool FailsAbove(raft::Index above) const { return index > above || read != 0; }
};

enum class Admission {
  kYes,
  kMoved,        // Another node leads: leader() names it.
  kNoLeader,     // Nobody is known to lead, or this leader cannot prove that it does: wait, then
                 // CLUSTERDOWN.
  kLoading,      // The keyspace is not there yet.
  kOutOfMemory,  // -OOM
  kDiskError,    // -MISCONF: the log has no room.
  kCheckpointFailed,  // -MISCONF: stop-writes-on-bgsave-error.
  kFewReplicas,       // -NOREPLICAS: min-replicas-to-write.
};

// What the clocks said when a loop turn began, or when what it works on had arrived.
struct IterationTime {
  int64_t wall_ms = 0;        // Unix.
  uint64_t monotonic_ms = 0;  // Never goes back.
};

enum class GateFailure {
  kNotExecuted,  // The entry was replaced by another leader's for good, or it was only a read: the
                 // command certainly did not happen.
  kUnknown,      // Nobody can say here whether it was or will be committed.
};

// One command to run.
struct Request {
  const Command* command = nullptr;
  std::span<const std::string_view> args;
  std::string_view raw;  // As it came, if it came as a bulk array.
  int database = 0;
  bool stale = false;  // READONLY: a follower may answer.
  std::optional<storage::HashedKey> first_key;
  BlockRequest* block = nullptr;  // Set where the command may wait, and filled if it does.
  bool touches = true;            // False: CLIENT NO-TOUCH.
  uint64_t client = 0;            // Who asks; 0: nobody who could be told of its own changes.
  std::shared_ptr<const Tracker> tracker =
      nullptr;                      // Of a client that keeps copies of what it reads.
  const acl::User* user = nullptr;  // See Call::user.
  bool any_slot = false;            // The client's node forwards; see KeyScope.
};

class Partition final : public raft::StateMachine,
                        public ProgressWatch,
                        private CommandRunner,
                        private KeyEvents,
                        private EffectLog,
                        private ReadGate,
                        private storage::ChangeObserver {
 public:
  // What a partition tells its shard. Calls come from within Execute, Seal, OnMessage, Tick and
  // OnStored.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void OnGatesOpened(Partition& partition) = 0;  // Commit moved: waiters may be ready.
    // Those closed gates that Gate::FailsAbove names; the others stay.
    virtual void OnGatesFailed(Partition& partition, raft::Index above, GateFailure failure) = 0;
    virtual void OnRoleChanged(Partition& partition) = 0;
    // See StateMachine.
    virtual void OnForgot(Partition& /*partition*/) {}
    virtual void OnEntryGone(Partition& /*partition*/, raft::Index /*index*/) {}
    // What a leader has done cannot be done here, so that this replica is another one from now on.
    virtual void OnEffectFailed(Partition& /*partition*/, const std::string& /*reply*/) {}
    virtual void OnStateLost(Partition& partition,
                             raft::Index last_kept) = 0;  // Rebuild the keyspace.
    virtual void OnSnapshotNeeded(Partition& partition, raft::NodeId follower) = 0;
    virtual void OnSnapshotChunk(Partition& partition, raft::NodeId from,
                                 const raft::SnapshotChunk& chunk) = 0;
    // A command is at work for long, and goes on. Called from within it: nothing of this partition
    // may be changed.
    virtual void OnProgress() {}
    virtual int64_t Publish(ChannelKind /*kind*/, std::string_view /*channel*/,
                            std::string_view /*message*/) {
      return 0;
    }
    // Committed, in order.
    virtual void OnNotifications(Partition& /*partition*/,
                                 const std::vector<KeyNotification>& /*news*/) {}
    virtual scripting::Engine* scripts() { return nullptr; }  // See CommandRunner.
    // See Partition::OnRan.
    virtual void OnRan(const Request& /*request*/, uint64_t /*ticks*/) {}
    // A command of a transaction or script has run, and was answered with `reply`.
    virtual void OnNested(const Command& /*command*/, uint64_t /*ticks*/,
                          std::string_view /*reply*/) {}
  };

  // A message between nodes holds 1 GiB. The rest is for effects that nobody asks for (keys that
  // expire while a script runs) and for what encodes them.
  static constexpr size_t kEntryBytesMax = 960 << 20;
  // Alone: a record of the log holds 4 GiB.
  static constexpr size_t kEntryBytesMaxAlone = size_t{3} << 30;

  struct Options {
    storage::PartitionId id = 0;
    raft::Core::Options raft;
    uint64_t hash_seed = 0;
    uint64_t random_seed = 0;
    size_t entry_bytes_max = 0;           // See Room(); 0: all that is possible.
    bool log_effects = true;              // False: nobody reads the log (alone, and without files).
    bool reads_by_round = false;          // read-consistency readindex; see set_reads_by_round.
    storage::Thresholds thresholds;       // See set_thresholds.
    int databases = storage::kDatabases;  // See Call::Context.
    bool clustered = false;
    uint32_t partitions = 1;  // Of the cluster: they share its slots.
    int64_t unknown_after_ms =
        1500;  // A gated reply waits this long without a leader, then is "unknown".
  };

  Partition(const Options& options, Owner& owner, raft::Transport& transport,
            std::unique_ptr<raft::LogStorage> log);
  ~Partition() override;

  // The keyspace is loaded up to `restored.executed`: take part from now on.
  void Start(const raft::Replica::Restored& restored);
  bool started() const { return replica_ != nullptr; }

  storage::PartitionId id() const { return options_.id; }
  // Where a script asked for its first key since the last call, if that is not here. It has done
  // nothing then, and may run there.
  std::optional<uint16_t> TakeWantedSlot() { return std::exchange(wanted_slot_, std::nullopt); }
  storage::Keyspace& keyspace() { return *keyspace_; }
  const storage::Keyspace& keyspace() const { return *keyspace_; }
  // Before Start. Afterwards one of the next two.
  void ReplaceKeyspace(std::unique_ptr<storage::Keyspace> keyspace);
  // What OnStateLost asked for: committed state up to `executed`.
  void Rebuilt(std::unique_ptr<storage::Keyspace> keyspace, raft::Index executed);
  void InstallSnapshot(std::unique_ptr<storage::Keyspace> keyspace, const raft::SnapshotInfo& info);
  raft::Replica& replica() { return *replica_; }
  const raft::Replica& replica() const { return *replica_; }
  raft::LogStorage& log() { return *log_; }

  // The clocks, once per loop turn: Unix milliseconds, and monotonic ones.
  void SetTime(int64_t wall_ms, uint64_t monotonic_ms);
  // Instead of SetTime: the owner's clocks, where they are. `time` outlives this.
  void FollowTime(const IterationTime& time) { time_ = &time; }
  uint64_t monotonic_ms() const { return time_->monotonic_ms; }

  // Decides whether a command may run; once it has changed memory it can no longer be refused. Read
  // `monotonic_ms` after the command's bytes, or a pause in between could allow a stale read. May
  // evict keys if the command needs memory.
  Admission Admit(const Command& command, bool stale, uint64_t monotonic_ms);
  void set_reads_by_round(bool by_round) { reads_by_round_ = by_round; }
  // Values take other encodings when they are written next.
  void set_thresholds(const storage::Thresholds& thresholds) { thresholds_ = thresholds; }
  // min-replicas-to-write
  void set_replicas_min(int64_t replicas) { replicas_min_ = replicas; }
  // How uses of keys are noted; outlives this.
  void NoteUses(const storage::AccessClock& clock);
  const storage::AccessClock* access_clock() const { return keyspace_->access_clock(); }
  // Its keyspace is to stay within `memory_max` bytes: above that keys are evicted as `policy`
  // says, at most `keys_at_once` of them in a row, and if that does not help, no command that needs
  // memory runs. The limit moves with what else there is on the nodes of its replicas.
  void set_eviction(const storage::EvictionPolicy& policy, size_t keys_at_once);
  void set_memory_max(uint64_t bytes) { memory_max_ = bytes; }
  bool over_memory() const { return keyspace_->memory_bytes() > memory_max_; }
  // CLIENT PAUSE: the data stays as it is. Keys whose time has come are hidden from readers.
  void set_paused(bool paused) { paused_ = paused; }
  // How many bytes of effects the open entry can still take.
  size_t Room() const override {
    if (!options_.log_effects) return SIZE_MAX;
    const size_t possible = options_.clustered ? kEntryBytesMax : kEntryBytesMaxAlone;
    const size_t max = options_.entry_bytes_max != 0 ? options_.entry_bytes_max : possible;
    return max - std::min(batch_.bytes(), max);
  }
  // On a leader that is over its memory: false if nothing can be evicted.
  bool EvictSome();
  // What Admit says to writes that it would have run; kYes lets them.
  void RefuseWrites(Admission refused) { writes_refused_ = refused; }
  bool serving() const { return serving_; }
  bool IsLeader() const { return replica_->core().role() == raft::Role::kLeader; }
  raft::NodeId leader() const;

  // Runs an admitted command; the reply is appended to `reply` and may leave when the gate is open.
  Gate Execute(const Request& request, resp::Writer& reply);
  void Watch(int database, std::string_view key, std::shared_ptr<WatchState> watcher);
  // The same for a client of any node. What comes back is for TakeWatch: whether the key is
  // unchanged.
  uint64_t WatchRemotely(int database, std::string_view key);
  bool TakeWatch(int database, std::string_view key, uint64_t token);
  // A key whose time has come is deleted: for those who watch it, it has changed. False: it is
  // there, or has been gone before.
  bool ExpireIfDue(int database, std::string_view key);

  // Logs the reply of the write that has just run. See receipts.h.
  void LogReceipt(const ReceiptKey& key, std::string_view reply) {
    AddReceipt(key, reply, time_->wall_ms, batch_);
  }
  void set_receipt_sender(uint64_t sender) { receipts_.set_sender(sender); }
  CommittedReceipts TakeReceipts();
  ReceiptFences& fences() { return fences_; }
  // Bytes of the replies for other nodes that have begun to wait since a gate last opened.
  void CountHeldReply(size_t bytes) { held_reply_bytes_ += bytes; }
  size_t held_reply_bytes() const { return waiters_.empty() ? 0 : held_reply_bytes_; }

  // Who waits for keys of this partition; whoever has run a command here looks what has changed.
  KeyWaits& key_waits() { return key_waits_; }
  // Which classes of events (KeyEvent) somebody listens to.
  void set_event_classes(uint16_t classes) { event_classes_ = classes; }
  // Whom changes of keys concern; outlives this.
  void set_tracked_keys(TrackedKeys* keys) { tracked_keys_ = keys; }

  // Between the commands of a long row of them, and by long ones themselves.
  void OnProgress() override { owner_.OnProgress(); }
  // For whoever runs a command outside its connection's turn, where nobody else sees how long it
  // takes; see ReadTicks.
  void OnRan(const Request& request, uint64_t ticks) { owner_.OnRan(request, ticks); }
  void OnNested(const Command& command, uint64_t ticks, std::string_view reply) {
    owner_.OnNested(command, ticks, reply);
  }

  bool IsOpen(const Gate& gate) const {
    return gate.index <= commit_ && (gate.read == 0 || ReadConfirmed(gate.read));
  }
  // `token` is handed back through TakeReady once the gate is open. Waiters are served in order.
  void AddWaiter(const Gate& gate, uint64_t token);
  void TakeReady(std::vector<uint64_t>& tokens);

  // Looks at about `sample_keys` keys of each database that have a deadline, and as many hashes of
  // which fields have one, and deletes what is past it, on the leader. True if much of it was: more
  // seems to be due.
  bool ExpireSome(size_t sample_keys);
  bool MayExpire() const;  // False: ExpireSome finds nothing.

  // Once per loop turn, and before anything that may change the role: proposes the open batch.
  void Seal();
  // See raft::Core::ProposeConfiguration.
  bool ProposeConfiguration(const raft::Configuration& target);
  void OnMessage(raft::NodeId from, const raft::Message& message);
  void Tick(uint64_t monotonic_ms);
  // See raft::Replica: as OnMessage, Tick and Flush where nothing happens; false if something may.
  bool TakeQuietly(raft::NodeId from, const raft::Message& message);
  bool BeatQuietly();
  // Nobody waits for anything here, and nothing is to be sealed.
  bool idle() const { return batch_.empty() && !unlogged_changes_ && waiters_.empty(); }
  void OnStored(uint64_t ticket);
  void Flush();  // Seals, and lets the replica act.

  raft::Index commit() const { return commit_; }
  raft::Index open_index() const;  // The index that the open batch will get.
  raft::Index executed() const { return replica_->executed(); }
  // The index of the last command here that changed something, or a later one.
  raft::Index last_write() const { return open_index_ - (idle_batch() ? 1 : 0); }
  int64_t ReplicasWith(raft::Index index) const;  // Whose logs reach there; the leader not counted.

  KeyCounts& key_counts() { return key_counts_; }

  // Puts a marker into the open batch and begins this replica's walk; where it will stand in the
  // log. Nothing if this node cannot propose. See digest_task.h.
  std::optional<raft::Position> MarkForDigest(const DigestMarker& marker);
  // The walk that is under way here, of the newest marker; null if there is none.
  DigestTask* digest_task() { return digest_task_.get(); }
  bool digesting() const { return digest_task_ != nullptr; }
  void DropDigestTask() { digest_task_.reset(); }

 private:
  struct Waiter {
    Gate gate;
    uint64_t token;
    uint64_t since_ms;
  };

  bool idle_batch() const { return batch_.empty() && !unlogged_changes_; }
  int64_t ReplicasThatAnswer() const;  // To this leader; itself not counted.
  // raft::StateMachine
  void Apply(const raft::Entry& entry) override;
  void OnCommitted(raft::Index commit) override;
  void OnTruncated(const raft::Core::Truncation& truncation) override;
  void OnReplacedStored() override;
  void OnForgot() override { owner_.OnForgot(*this); }
  void OnEntryGone(raft::Index index) override { owner_.OnEntryGone(*this, index); }
  void OnRoleChanged() override;
  void OnSnapshotNeeded(raft::NodeId follower) override;
  void OnSnapshotChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) override;
  // EffectLog
  void LogAsIs(int database) override;
  void Log(int database, std::span<const std::string_view> command) override;
  // CommandRunner
  void RunNested(const Command& command, std::span<const std::string_view> args, int database,
                 resp::Writer& reply) override;
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override {
    return owner_.Publish(kind, channel, message);
  }
  // KeyEvents
  void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                  std::string_view key) override;
  std::string_view RefusalOf(const Command& command) override;
  std::string_view WhyTooLarge(std::span<const std::string_view> args) const override;
  bool HasSlot(uint16_t slot) const override {
    return discovery::PartitionMap(options_.partitions).PartitionOf(slot) == id();
  }
  void WantSlot(uint16_t slot) override { wanted_slot_ = slot; }
  scripting::Engine* scripts() override { return owner_.scripts(); }
  // ReadGate
  void OnRead(uint64_t key_hash) override;
  void OnReadAll() override;
  // storage::ChangeObserver
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override;

  static constexpr size_t kEntryBytesUsual = 64 << 20;  // Then other commands begin a new one.

  bool KeepsExpired(const Command* command) const;
  Call::Context ContextFor(const Request& request);
  bool ExpireSomeFields(int index, size_t sample_keys);
  void DeleteDue(int database, std::span<const std::string> keys);
  void Evict(const storage::Evictor::Victim& victim);
  bool ReadConfirmed(uint64_t round) const;
  void FailUndecided();
  void FailGates(raft::Index above, GateFailure failure);
  void FollowLog();  // The core may have appended entries of its own.
  void AddNotification(KeyNotification news);
  void TellIfNew(int database, const storage::HashedKey& key);
  void ChangedNothing(size_t first);
  void SendNotifications();
  void TrackReads(const Request& request);
  void TellReaders(int database, std::string_view key);
  raft::Index changing_index() const { return applying_ ? applying_index_ : open_index_; }

  const Options options_;
  Owner& owner_;
  raft::Transport& transport_;
  std::unique_ptr<raft::LogStorage> log_;
  std::unique_ptr<storage::Keyspace> keyspace_;
  std::unique_ptr<raft::Replica> replica_;

  Batch batch_;
  HazardTable hazards_;
  WatchList watches_;
  RemoteWatches remote_watches_;
  ReceiptReader receipts_;
  ReceiptFences fences_;
  size_t held_reply_bytes_ = 0;
  KeyWaits key_waits_;
  std::optional<uint16_t> wanted_slot_;
  std::deque<KeyNotification> notifications_;  // That are not committed yet.
  uint16_t event_classes_ = 0;
  TrackedKeys* tracked_keys_ = nullptr;
  std::unique_ptr<DigestTask> digest_task_;  // Walks over keyspace_.
  std::deque<Waiter> waiters_;
  KeyCounts key_counts_;

  // The command that runs now.
  const Request* running_ = nullptr;
  bool running_wrote_ = false;
  raft::Index running_read_gate_ = 0;

  bool unlogged_changes_ = false;  // log_effects is off, and this turn changed something.
  bool applying_ = false;
  raft::Index applying_index_ = 0;  // Of an entry that is not committed yet; else 0.
  bool serving_ = false;
  bool reads_by_round_ = false;
  storage::Thresholds thresholds_;
  int64_t replicas_min_ = 0;
  Admission writes_refused_ = Admission::kYes;
  uint64_t memory_max_ = UINT64_MAX;
  storage::EvictionPolicy eviction_;
  size_t evictions_at_once_ = 0;
  bool paused_ = false;
  bool has_room_ = true;  // What EvictSome said last.
  storage::Evictor evictor_;
  raft::Index commit_ = 0;
  raft::Index replaced_above_ = raft::kIndexMax;  // See OnTruncated.
  raft::Index open_index_ = 1;
  bool has_round_gates_ = false;       // Some may wait for a round of this term.
  uint64_t iteration_read_round_ = 0;  // readindex: one round serves a turn's reads.
  IterationTime own_time_;
  const IterationTime* time_ = &own_time_;
  raft::Term read_term_ = 0;  // Reads wait for rounds of this term.
  uint64_t random_;
  std::array<uint64_t, storage::kDatabases> expire_cursors_{};
  std::array<uint64_t, storage::kDatabases> field_cursors_{};  // Of hashes with fields that expire.
  std::vector<std::string> due_;  // ExpireSome's, kept for their memory.
  std::string scratch_;
};

}  // namespace server
