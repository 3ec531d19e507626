// One thread with one libuv loop. Owns its connections, its partitions with their log, and its peer
// links. Shards share only mailboxes, snapshots and counters (docs/internals/threads.md).
//
// What happens in a loop turn only marks what it touched; at the turn's end, before the loop
// sleeps, EndIteration seals and replicates what the partitions have, writes the log, and sends
// replies and frames: each once.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "discovery/partition_map.h"
#include "server/admin/shard_report.h"
#include "server/call/command_names.h"
#include "server/client/client_session.h"
#include "server/client/command_timer.h"
#include "server/client/shard_stats.h"
#include "server/commands/api/services.h"
#include "server/commands/api/users_api.h"
#include "server/commands/observing/observations.h"
#include "server/io/dns_resolver.h"
#include "server/io/handle.h"
#include "server/io/listener.h"
#include "server/io/mailbox.h"
#include "server/io/system_random.h"
#include "server/io/tls_context.h"
#include "server/io/worker.h"
#include "server/partition/forwarder.h"
#include "server/partition/host_ticks.h"
#include "server/partition/log_writer.h"
#include "server/partition/partition_host.h"
#include "server/peer/peers.h"
#include "server/scripting/run.h"
#include "server/shard/log_threads.h"
#include "server/shard/migration_client.h"
#include "server/shard/slot_table.h"

namespace server {

class Node;
class ScriptHost;

class Shard final : public NodeApi, private PartitionHost::Owner {
 public:
  Shard(Node& node, int index, std::shared_ptr<const Settings> settings, TopologyPtr topology);
  ~Shard() override;

  int index() const { return index_; }
  uv_loop_t* loop() { return &loop_; }
  Mailbox& mailbox() { return *mailbox_; }
  void BindToThisThread() { thread_ = std::this_thread::get_id(); }
  bool IsCurrentThread() const { return thread_ == std::this_thread::get_id(); }
  void Run();  // Until Stop; on the thread that it was bound to.
  // Once the loop has ended. What is under way is finished, though its outcome never comes back to
  // the loop. False if something that was acknowledged is not on the disk.
  bool StopLog();
  void Stop();  // The shard's thread.

  // --- Partitions. Before Run, or on the shard's thread.
  struct LogOptions {
    storage::Disk* disk = nullptr;
    storage::SharedLog::Options log;
    storage::SyncMode mode = storage::SyncMode::kAlways;
  };
  // `log` may be null: then it cannot be used as it is, and is begun anew once every partition in
  // it is to be wiped. `present`: whose records it holds.
  void OpenLog(std::unique_ptr<storage::SharedLog> log, const LogOptions& options,
               std::set<uint32_t> present);
  void SetClusterId(const std::string& id) {
    log_options_.log.cluster_id = id;
    if (log_) log_->SetClusterId(id);
  }
  struct PartitionFiles {
    storage::CheckpointStore* store = nullptr;
    bool logged = true;  // False: it keeps no log (appendonly no).
  };
  // These come into effect at the end of the turn, in order.
  void OpenPartition(const PartitionHost::Options& options, const PartitionFiles& files);
  // Closes it if it is open and takes all that it has off the disk; `done(true)` once that is
  // durable. With a log that has failed that takes until the log was begun anew.
  void WipePartition(uint32_t partition, storage::CheckpointStore* store,
                     std::function<void(bool ok)> done);
  void ClosePartition(uint32_t partition);
  void ConcludePartition(uint32_t partition);
  void SetWanted(uint32_t partition, const std::vector<raft::NodeId>& voters, uint64_t revision);
  PartitionHost* host(uint32_t partition) const {
    return partition < hosts_by_partition_.size() ? hosts_by_partition_[partition] : nullptr;
  }
  PartitionHost* RunningHost(uint32_t partition) const;
  const std::vector<std::unique_ptr<PartitionHost>>& hosts() const { return hosts_; }
  uint32_t partitions() const { return partition_map_.partitions(); }
  // Whether this node leads it, as far as is known here.
  bool Leads(uint32_t partition) const;
  // Some partition that this node leads, one of this shard's if it can be; 0 if there is none.
  uint32_t OwnPartition() const;
  // False for the control group: it has no slots, and its keys are nobody's.
  bool HasSlots(const PartitionHost& host) const { return host.id() < partitions(); }
  const discovery::PartitionMap& partition_map() const { return partition_map_; }
  void set_partition_map(discovery::PartitionMap map) { partition_map_ = map; }

  // --- Connections.
  bool BindClients();       // To the configured addresses; false (logged) if that is not possible.
  bool ListenForClients();  // On those; likewise.
  enum class Way { kPlain, kTls, kUnix, kSentinel };
  static bool IsFromHere(const uv_stream_t* tcp);        // The client is on this machine.
  static std::string AddressOf(const uv_stream_t* tcp);  // The client's: "ip:port".
  void Accept(Handle<uv_stream_t> stream, Way way);
  // One that this process holds the other end of, for somebody at `address`; its commands reach
  // their leaders wherever they are. False: there are too many clients.
  bool AcceptLocal(Handle<uv_stream_t> stream, const std::string& address);
  Connection* FindConnection(uint64_t number);
  void Remove(Connection& connection);
  void WantsFlush(Connection& connection);
  // Calls the connection's Resume in the next event loop iteration.
  void ResumeSoon(const Connection& connection) { to_resume_.push_back(connection.number()); }
  char* read_buffer() { return read_buffer_.get(); }
  static constexpr size_t kReadBufferBytes = 64 << 10;
  // Reads the clock used for lease checks. Call it after reading a command's bytes: a reading taken
  // before a process pause could make an expired lease look valid.
  void RefreshMonotonicTime() { UpdateTime(); }
  uint64_t monotonic_ms() const { return time_.monotonic_ms; }
  uint64_t turn_ns() const { return turn_ns_; }  // The same clock, when it was read last.
  static uint64_t ReadNs();                      // It now.
  void Activate(PartitionHost& host) { OnActive(host); }
  // Called now and then by whatever keeps a turn going for long: tells the peers that this shard's
  // partitions are alive, and hands on what they say to other shards. Changes nothing else.
  void OnProgress() override;
  // From within a script that keeps this thread for long: the other clients hear that it does, and
  // may end it. No key is touched.
  void ServeWhileBusy(scripting::Kind running);
  void NoLongerBusy() { busy_with_.reset(); }
  std::optional<scripting::Kind> busy_with() const { return busy_with_; }
  std::optional<scripting::Kind> NodeBusyWith() const;  // The same of any thread.

  Peers& peers() { return *peers_; }
  DnsResolver& resolver() { return *resolver_; }
  // Certificates; null where nothing speaks TLS. Connections keep what they began with.
  const std::shared_ptr<const TlsContext>& tls() const { return tls_; }
  void SetTls(std::shared_ptr<const TlsContext> tls) { tls_ = std::move(tls); }
  ShardStats& stats() { return stats_; }
  const ShardStats& stats() const { return stats_; }
  CommandTimes& command_times() { return observations_.command_times; }
  const CommandTimes& command_times() const { return observations_.command_times; }
  const CommandTimer& command_watch() const { return command_watch_; }
  void CountError(std::string_view reply) {
    stats_.errors.Add();
    observations_.CountError(reply);
  }
  // A script has called it, and it did not run. Null: there is no such command.
  void OnNestedRejected(const Command* command, std::string_view error);
  // `reply`: an error, of a command that a client has sent.
  void CountFailure(const Command& command, std::string_view reply);
  bool monitored() const;  // By some client of this node.
  // `from`: a client's address, or "lua".
  void TellMonitors(const Command& command, std::span<const std::string_view> args, int database,
                    std::string_view from);
  // `session` null: a client of another node.
  void OnSlowCommand(const Command& command, std::span<const std::string_view> args, uint64_t ns,
                     const Session* session);
  void ResetStats();  // CONFIG RESETSTAT.
  Node& node() { return node_; }
  const CommandNames& command_names() const override { return command_names_; }
  void SetSettings(std::shared_ptr<const Settings> settings);
  // What the settings, and the peers' election timeouts, ask of a partition now.
  PartitionHost::Live LiveNow() const;
  void SetLive();  // Tells all partitions.
  void NoteSettings();
  void SetTopology(TopologyPtr topology);
  void SetDocuments(DocumentsPtr documents) { documents_ = std::move(documents); }
  bool loading() const;
  // To who is in step with the log; with `waits`, only to the fittest, who may have to catch up.
  // True while it leads something that a member who stays could take.
  bool HandOverLeaderships(bool waits);
  ShardReport Report(ReportKind kind) const;
  MemoryReport DescribeMemory() const;
  InfoReport DescribeForInfo() const;
  void PublishStats();  // What partitions have counted until now.
  // Forces what was appended to disk, whatever appendfsync says; then calls `done`.
  void SyncLog(std::function<void()> done) { log_writer_.SyncNow(std::move(done)); }
  // Checkpoints of this shard's partitions, one after another; `done` gets the first error, or "".
  void CheckpointAll(std::function<void(std::string error)> done);
  // A partition here holds more than it may, and nothing can be evicted from it.
  bool OutOfMemory();
  // With cluster-require-full-coverage, a partition has been without a leader for too long.
  bool cluster_is_down() const { return cluster_is_down_; }
  void StopListening();
  bool replies_waiting() const;
  // Lets go of the clients that have been silent for so long, and with `busy` of the others as
  // well, each after an answer; true once none is left.
  bool LeaveClients(int64_t silent_ms, bool busy);
  void OnLinkBroken(raft::NodeId node);
  void Suspect(raft::NodeId node);  // Its process is gone, or so it seems.
  void AbandonCalls(raft::NodeId node);
  bool AwaitsAnswers(raft::NodeId node) const { return forwarder_.Awaits(node); }
  // WAIT, on behalf of a client that has made `writes`, until it is `gone` (wait.cc).
  void WaitForReplicas(std::vector<ClientWrites::Write> writes, int64_t replicas,
                       int64_t timeout_ms, std::function<bool()> gone,
                       std::function<void(int64_t)> answer);

  // --- Messages to clients (shard_messages.cc).
  void OnPublish(std::string_view frame);  // From another node.
  void Deliver(ChannelKind kind, const std::vector<Subscribers::Receiver>& receivers,
               std::string_view channel, std::string_view message);
  void Invalidate(const std::shared_ptr<const Tracker>& reader,
                  const std::vector<std::string>& keys);
  void TellReader(const std::shared_ptr<const Tracker>& reader,
                  const std::vector<std::string>& keys);
  void ForgetCopies();       // All that any client keeps.
  void InvalidateAllHere();  // Tells this node's clients only, and forgets nothing.
  TrackedKeys& tracked_keys() { return tracked_keys_; }
  void TellBrokenRedirect(const Tracker& reader);

  // --- Commands that other nodes' leaders run for our clients (shard_forward.cc).
  bool forwards(uint32_t partition, bool stale) const;  // It must queue behind forwarded calls.
  void OnCall(raft::NodeId from, uint32_t partition, std::string_view payload);
  void OnCallReply(uint32_t partition, std::string_view payload);
  void OnCallEnd(std::string_view payload);

  // NodeApi, and PartitionHost::Owner.
  void OnNested(const Command& command, uint64_t ticks, std::string_view reply) override;
  scripting::Engine* scripts() override;
  const scripting::LongScripts* long_scripts() const override;
  void KillScript(scripting::Kind kind, std::function<void(std::string)> answer) override;
  void ShareScript(std::optional<std::string_view> source, std::function<void()> done) override;

  // NodeApi
  void AtEndOfTurn(std::function<void()> work) override { errands_.push_back(std::move(work)); }
  void After(int64_t delay_ms, std::function<void()> work) override;
  StandaloneApi* standalone() override;
  const Settings& settings() const override { return *settings_; }
  const TopologyPtr& topology() const override { return topology_; }
  int64_t wall_ms() const override { return time_.wall_ms; }
  void ConfigGet(std::vector<std::string> patterns, int resp_version,
                 std::function<void(std::string)> answer) override;
  void ConfigSet(std::vector<std::pair<std::string, std::string>> pairs,
                 std::function<void(std::string)> answer) override;
  void ConfigRewrite(std::function<void(std::string)> answer) override;
  void ConfigResetStat() override;
  void Info(std::vector<std::string> sections, const ClientRoute& client,
            std::function<void(std::string)> answer) override;
  size_t shards() const override;
  void Observe(std::function<void(size_t, Observations&)> work,
               std::function<void()> done) override;
  void Monitor(Session& session, bool on) override;
  void Memory(std::function<void(const MemoryReport&)> answer) override;
  void PurgeMemory() override;
  void SetActiveExpiry(bool active) override;
  std::string DescribeAllocator() override;
  void ForEachSession(SessionWork work, std::function<void(std::string)> answer) override;
  void CloseSession(Session& session, bool after_reply) override;
  uint64_t input_bytes(const Session& session) const override;
  uint64_t output_bytes(const Session& session) const override;
  Subscribers& subscribers() override;
  // Also PartitionHost::Owner's.
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
  std::string ShardChannelError(const Session& session,
                                std::span<const std::string_view> channels) const override;
  void Track(std::shared_ptr<const Tracker> tracker,
             std::function<void(std::string reply)> answer) override;
  std::optional<ClientAddress> PlaceOf(uint64_t client) const override;
  void Checkpoint(std::function<void(std::string)> answer) override;
  bool checkpoint_running() const override;
  int64_t last_checkpoint_s() const override;
  void Shutdown(bool save, std::function<void(std::string)> done) override;
  void OnPartition(uint32_t partition, Deferred command) override;
  void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> answer) override;
  bool TransferLeadership(uint32_t partition, raft::NodeId to) override;
  void Verify(uint32_t partition, std::function<void(const Verifier::Outcome&)> answer) override;
  void Forget(std::string name, std::function<void(std::string error)> answer) override;
  void Drain(std::string name, std::function<void(std::string error)> answer) override;
  void Undrain(std::string name, std::function<void(std::string error)> answer) override;
  void RebalanceStatus(std::function<void(std::string text)> answer) override;
  UsersApi& users() override { return *users_; }
  const UsersApi& users() const { return *users_; }
  // See Connection::OnUsers.
  void SetUsers(std::shared_ptr<const acl::Users> users, bool anew);
  void PauseClients(int64_t until_ms, bool writes_only) override;
  // CLIENT PAUSE (connection_pause.cc): whether it holds back what writes, or does not.
  bool paused() const { return paused_until_ms_ != 0; }
  bool IsPaused(bool writes) const { return paused() && (writes || !pauses_writes_only_); }
  DocumentsPtr documents() const override { return documents_; }
  void ChangeDocuments(DocumentEdit edit, std::function<void(std::string error)> answer) override;
  void PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) override;
  RegistryStatus registry_status() const override;
  std::vector<LinkStatus> PeerLinks() const override { return peers_->Status(); }

  // PartitionHost::Owner, of which connections use one.
  std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const override;

 private:
  Connection& AddConnection(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session);
  void OnActive(PartitionHost& host) override;
  void OnGatesOpened(PartitionHost& host) override;
  void OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) override;
  void OnRoleChanged(PartitionHost& host) override;
  void OnReady(const std::vector<uint64_t>& connections) override;
  void OnNotifications(PartitionHost& host, const std::vector<KeyNotification>& news) override;
  void OnRan(const Request& request, uint64_t ticks) override;
  void Report(PartitionHost& host, bool error, const std::string& event) override;
  void OnLost(PartitionHost& host, const std::string& reason) override;
  void OnSettled(PartitionHost& host) override;
  void OnRecreated(PartitionHost& host) override;
  void OnStranded(PartitionHost& host, const std::optional<Stranded>& stranded) override;
  void OnConcluded(PartitionHost& host, const raft::Position& last) override;
  bool AdmitBulk(raft::NodeId node) override { return peers_->Admit(NodeOf(node)); }
  void OnBulkEnded(raft::NodeId node, bool ok) override { peers_->OnOutcome(NodeOf(node), ok); }
  bool TakeMoveBytes(size_t bytes) override;
  bool DiskIsShort() const override;
  bool TakeElsewhere(PartitionHost& host, raft::NodeId leader, Deferred& command) override;

  int64_t PublishHere(ChannelKind kind, std::string_view channel, std::string_view message);
  void TellReaders(const KeyNotification& news);
  void TellBroadcasts();
  uint16_t EventClasses() const;
  void ForgetTrackedKeys();

  // Partitions come and go (shard_partitions.cc).
  void RunErrands();
  void AddPartition(const PartitionHost::Options& options, const PartitionFiles& files,
                    bool counts);
  void RemovePartition(uint32_t partition);
  void Retire(PartitionHost& host, const std::string& reason);
  void ContinueRetiring();
  bool IsInStep(const raft::Core& core, const raft::Progress& follower) const;
  const PartitionPlacement* PlaceOf(uint32_t partition) const;
  const raft::Progress* BestSuccessor(const raft::Core& core, bool waits = false) const;
  Forwarder::Events ForwarderEvents();
  void TickForwarder();
  raft::NodeId LeaderElsewhere(uint32_t partition) const;
  bool TryElsewhere(uint32_t partition, Deferred& command);
  bool Forward(uint32_t partition, raft::NodeId leader, Deferred& command);
  void AskElsewhere(uint32_t partition, Deferred command);
  void AskElsewhereAgain();

  // The log, and what follows when it fails (shard_log.cc).
  struct Wipe {
    uint32_t partition;
    storage::CheckpointStore* store;
    std::function<void(bool ok)> done;
  };
  void StartLogWriter();
  void StartWipe(Wipe wipe);
  void ContinueLogRecovery();
  void ReopenLog();
  void LogReopened(std::unique_ptr<storage::SharedLog> log, const std::string& error);
  void SendDigest(PartitionHost& host, raft::NodeId to, const std::string& report) override;

  bool IsProtectedFrom(uv_stream_t* stream) const;
  bool BindPort(int64_t port, Way way);
  void UpdateTime();
  void EndIteration();
  void OnTick();
  void FlushPartitions();
  void FreeGarbage(PartitionHost& host);
  void OnLogSafe(uint64_t sequence);
  void OnLogFailed(const std::string& what);
  void OnLogFull(bool full);
  void PaceCheckpoints();
  void AdvanceCheckpoints();
  void AdvanceDigests();
  void VerifySome();
  void StartPass(PartitionHost& host, int tries,
                 std::function<void(const Verifier::Outcome&)> done);
  void OnPassEnded(PartitionHost& host, const Verifier::Outcome& outcome);
  void ExpireKeys();
  void LimitClientMemory();  // client_memory.cc
  void ShareMemory();        // shard_memory.cc
  uint64_t MemoryMaxOf(const PartitionHost& host) const;
  void KeepWithinMemory();
  void RefuseWrites();
  void WatchCoverage();
  [[noreturn]] static void EndNow();
  void ShowLoading();
  void NextCheckpoint();
  void MeasureFitness();
  void SetPause(int64_t until_ms, bool writes_only);
  struct ReplicaWait;
  void AskForReplicas(const std::shared_ptr<ReplicaWait>& wait);
  void ContinueWait(const std::shared_ptr<ReplicaWait>& wait);
  void OnCheckpointEnded(PartitionHost& host, const Checkpointer::Result& result);

  Node& node_;
  const CommandNames& command_names_;
  const int index_;
  std::thread::id thread_;
  uv_loop_t loop_;
  std::unique_ptr<Mailbox> mailbox_;
  std::shared_ptr<const Settings> settings_;
  std::shared_ptr<const TlsContext> tls_;
  TopologyPtr topology_;
  storage::AccessClock access_clock_;  // Of all keys here.
  std::unique_ptr<UsersApi> users_;    // A ShardUsers.
  int64_t paused_until_ms_ = 0;        // Unix time; 0: clients are not paused.
  bool pauses_writes_only_ = false;
  DocumentsPtr documents_ = std::make_shared<const DocumentSet>();
  discovery::PartitionMap partition_map_{1};
  ShardStats stats_;
  ShardHistory history_;
  CommandTimer command_watch_;
  Observations observations_;
  std::string nested_error_;  // The last one, unless a client's command has failed since.
  Histogram sync_times_;      // Of its log, with the writes that go along.
  Histogram gate_times_;      // For how long replies waited for their commit.
  ShardExecutor executor_;

  LogOptions log_options_;
  std::unique_ptr<storage::SharedLog> log_;
  std::unique_ptr<LogThreads> log_threads_;
  LogWriter log_writer_;
  std::set<uint32_t> in_log_;  // Partitions that the log holds something of.
  // A log that has failed is not touched before each partition in it is to be wiped, since others
  // lead it: until then it is the best that this node has of it.
  struct LogRecovery {
    std::vector<Wipe> wipes;
    bool reopening = false;
    uint64_t next_try_ms = 0;
  };
  std::unique_ptr<LogRecovery> log_recovery_;
  std::unique_ptr<DnsResolver> resolver_;
  std::unique_ptr<Peers> peers_;  // Ask it.
  std::vector<std::unique_ptr<PartitionHost>> hosts_;
  std::vector<PartitionHost*> hosts_by_partition_;
  HostTicks host_ticks_;
  std::vector<PartitionHost*> active_;  // To be flushed at the end of this turn.
  std::vector<PartitionHost*> flushing_;
  std::vector<PartitionHost*> gates_opened_;
  std::vector<std::function<void()>> errands_;  // What opens and closes partitions.
  struct Retiring {
    uint32_t partition;
    uint64_t deadline_ms;
  };
  std::vector<Retiring> retiring_;  // They hand over leadership, then close.
  struct Elsewhere {
    uint32_t partition;
    uint64_t deadline_ms;
    Deferred command;
  };
  Forwarder forwarder_;
  CallFence call_fence_;
  CalledWaits called_waits_;
  std::vector<Elsewhere> elsewhere_;  // Waits for a leader of a partition that is not here.
  size_t elsewhere_bytes_ = 0;

  std::vector<std::unique_ptr<Listener>> listeners_;
  SlotTable<Connection> connections_;  // Freed at the end of the turn.
  std::vector<uint64_t> to_flush_;
  std::vector<uint64_t> to_resume_;
  std::vector<std::unique_ptr<MigrationClient>> foreign_clients_;
  std::unique_ptr<char[]> read_buffer_;
  TrackedKeys tracked_keys_{RandomBits()};
  // Keys of this turn, for those who hear of all under a prefix.
  std::map<std::pair<std::shared_ptr<const Tracker>, std::string>, std::set<std::string>>
      broadcasts_;
  bool copies_forgotten_ = false;             // In this turn.
  std::unique_ptr<ScriptHost> scripts_;       // Null until somebody wants to run one.
  std::optional<scripting::Kind> busy_with_;  // For so long that clients are told.
  std::unique_ptr<char[]> busy_buffer_;       // read_buffer_ holds the script's own arguments.

  Handle<uv_prepare_t> before_sleep_;
  Handle<uv_idle_t>
      busy_;  // Keeps the loop from sleeping while a checkpoint or expiry wants to go on.
  Handle<uv_timer_t> tick_;
  Handle<uv_timer_t> pace_;  // Of running checkpoints.
  bool pacing_ = false;
  bool may_pace_ = false;  // A checkpoint or a walk has begun since it was not.
  bool busy_running_ = false;
  bool reads_clients_ = false;
  bool stopping_ = false;  // Being destroyed: timers that are left do nothing.
  IterationTime time_;     // That partitions follow.
  uint64_t turn_ns_ = 0;
  uint64_t alive_said_ms_ = 0;  // Heartbeats could leave then.
  uint64_t ticks_ = 0;
  uint64_t ticked_at_ms_ = 0;
  double mean_tick_ms_ = 0;
  int64_t expire_credit_ = 0;  // Thousandths of an expiry cycle that are due (hz).
  bool expiring_ = false;      // Many keys are due.
  size_t expire_next_ = 0;     // Of hosts_, any multiple of their number away.
  bool log_is_full_ = false;
  bool cluster_is_down_ = false;
  std::vector<uint64_t> leaderless_since_ms_;  // By partition; 0: it has a leader.
  uint64_t loading_shown_ms_ = 0;

  struct CheckpointRound {
    size_t next = 0;
    bool again = false;  // The one under way began before the round, and holds too little.
    std::string error;
    std::function<void(std::string)> done;
  };
  std::unique_ptr<CheckpointRound> checkpoint_round_;
};

}  // namespace server
