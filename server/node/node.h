// One LoomCache process: its configuration, data directory, checkpoint store and shards, and what
// concerns all of them: forming the cluster, who leads what, CONFIG, INFO, checkpoints on request,
// shutting down.
//
// Runs on the home shard's thread (shard 0) unless a function says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "discovery/strategy.h"
#include "server/admin/rate.h"
#include "server/admin/shard_report.h"
#include "server/call/command_names.h"
#include "server/cluster/cluster.h"
#include "server/cluster/documents.h"
#include "server/cluster/fitness.h"
#include "server/cluster/memory_level.h"
#include "server/cluster/peer_watch.h"
#include "server/cluster/replica_keeper.h"
#include "server/config/config.h"
#include "server/http/readiness.h"
#include "server/io/process_scheduling.h"
#include "server/io/worker.h"
#include "server/node/complaints.h"
#include "server/node/shard_services.h"
#include "server/partition/bandwidth.h"
#include "server/peer/peer_pulses.h"
#include "server/scripting/function_store.h"
#include "server/scripting/library.h"
#include "server/scripting/long_scripts.h"
#include "server/shard/client_registry.h"
#include "server/shard/confirmations.h"
#include "server/shard/leadership.h"
#include "server/shard/partition_settings.h"
#include "server/shard/shard.h"
#include "server/shard/standalone.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/disk/data_directory.h"
#include "storage/disk/file.h"

namespace server {

class HttpServer;
class NodeUsers;

class Node final : public ShardOwner, public ReplicaEvents, public PeerObserver {
 public:
  explicit Node(Config config);
  ~Node();

  // Opens the data directory and listens. False if that is not possible; why has been logged.
  bool Open();
  int Run();  // Serves until shut down; the process's exit code.

  NodeUsers& users() { return *users_; }  // Home only, once there are shards.

  // --- Any thread.
  NodeServices ServicesFor(Shard& shard) override;
  bool AdoptSetting(const std::string& name, const std::string& value) override {
    return !ConfigSet({{name, value}}).starts_with('-');
  }
  Shard* ShardOf(uint32_t partition) { return &shards_[LogOf(partition)]; }
  size_t shards() const { return shards_.size(); }
  Shard& shard(size_t index) const { return shards_[index]; }
  int64_t clients() const { return shards_.shared().clients.count(); }
  int64_t clients_max() const { return shards_.shared().clients.count_max(); }
  // Unix time at which the first of our certificates ends; 0 without TLS. Any thread.
  int64_t certificate_expires_s() const { return certificate_expires_s_.load(); }
  Standalone* standalone() const { return shards_.standalone(); }
  // Commands are answered with -LOADING until every partition of this node was loaded.
  bool loading() const {
    return shards_.shared().counters.partitions_loading.load(std::memory_order_relaxed) != 0;
  }
  void PartitionLoads() {
    shards_.shared().counters.partitions_loading.fetch_add(1, std::memory_order_relaxed);
  }
  void PartitionReady() {
    shards_.shared().counters.partitions_loading.fetch_sub(1, std::memory_order_relaxed);
  }
  void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) override;
  // The replica of this partition here may have forgotten what it promised. `last`: what is left of
  // it on the disk, if that is known.
  void OnLost(uint32_t partition, const std::string& reason, raft::Position last) override;
  void OnSettled(uint32_t partition, raft::Term term, uint64_t revision) override;
  void OnRecreated(uint32_t partition) override;
  void OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) override;
  void OnConcluded(uint32_t partition, const raft::Position& last) override;
  // It came on a link that `from` dialled.
  void OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                      const std::string& from) override;
  void OnReached(const Announcement& announcement, const std::string& host) override;
  // It is of another cluster, and was refused.
  void OnForeignNode(const Announcement& announcement, const std::string& host) override;
  // There is no link to or from another node because of TLS; `caller` is the address that dialled.
  void OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) override;
  void OnCallerFailed(const std::string& caller, const std::string& why) override;
  void OnFormingFrame(const std::string& from, PeerFrame kind, std::string_view payload) override;
  // What the partitions of a shard hold, for maxmemory in a cluster.
  void OnMemory(size_t shard, std::vector<PartitionMemory> partitions) override;
  uint64_t keyspace_bytes() const;  // Of all shards, as they published it.
  // A log of this node has failed, or was begun anew: the next start must know.
  void MarkLog(uint32_t log, bool failed) override;
  // See NodeApi.
  void ChangeDocuments(Shard& asker, DocumentEdit edit,
                       std::function<void(std::string error)> answer);
  void OnFatal(const std::string& what) override;  // Nothing more can be promised: end the process.
  RegistryStatus registry_status() const {
    return {registry_revision_.load(), lost_replicas_.load(), unsettled_groups_.load()};
  }
  bool formed() const override { return formed_.load(); }  // A member of a cluster.
  static constexpr const char* kCheckpointUnderWay = "a checkpoint is under way";
  bool checkpoint_running() const { return checkpoints_running_.load() != 0; }
  int64_t last_checkpoint_s() const { return last_checkpoint_s_.load(); }

  // Runs `work` on that shard's thread: at once if it is this one.
  void OnShard(Shard& shard, std::function<void(Shard&)> work) {
    shards_.On(shard.index(), std::move(work));
  }
  void OnAllShards(const std::function<void(Shard&)>& work) { shards_.OnAll(work); }
  // Runs `work` on the home shard, and `answer` with what came of it on `asker`'s.
  void OnHome(Shard& asker, std::function<std::string(Node&)> work,
              std::function<void(std::string)> answer);
  // Runs `work` on every shard, and `answer` with all that came of it, joined, on `asker`'s.
  void OnEveryShard(Shard& asker, std::function<std::string(Shard&)> work,
                    std::function<void(std::string)> answer);
  void Memory(Shard& asker, std::function<void(const MemoryReport& memory)> answer);
  void Info(Shard& asker, std::vector<std::string> sections, const ClientRoute& client,
            std::function<void(std::string)> answer);
  void Drain(Shard& asker, const std::string& name, std::function<void(std::string error)> answer);
  void Checkpoint(Shard& asker, std::function<void(std::string error)> answer);
  // `done` gets what went wrong, and the node goes on, or nothing when it is about to end.
  void RequestShutdown(Shard& asker, bool save, std::function<void(std::string error)> done);

  // --- Home only.
  std::string ConfigGet(const std::vector<std::string>& patterns, int resp_version);
  std::string ConfigSet(const std::vector<std::pair<std::string, std::string>>& pairs);
  std::string ConfigRewrite();
  void ResetStats();
  std::string Forget(const std::string& name);  // Empty, or why not.
  std::string Undrain(const std::string& name);
  // How far the replicas are from where they should be, as INFO shows it: "rebalance_...", value.
  std::vector<std::pair<std::string, std::string>> RebalanceStatus() const;
  std::string RebalanceText() const;
  // All members but this one, in the order of their ids. Empty for a server on its own.
  std::vector<PeerStatus> PeerHealth() const;
  std::string DescribeForInfo() const;
  void OnTick(uint64_t monotonic_ms) override;
  const std::string& node_id() const { return node_id_; }
  int64_t uptime_s() const;
  // All that is known without asking the shards.
  http::ReadyFacts ReadyFacts() const;
  bool stopping() const { return stage_ != Stage::kServing; }

  static storage::Keeps KeepsOf(const Settings& settings);
  static void ApplyLogLevel(const Settings& settings);

 private:
  struct InfoParts;
  void FinishInfo(Shard& asker, const std::vector<std::string>& sections, InfoParts parts,
                  const std::function<void(std::string)>& answer) const;
  std::string InfoText(Shard& asker, const std::vector<std::string>& wanted,
                       InfoParts& parts) const;
  void InfoWith(Shard& asker, const std::vector<std::string>& sections, const ClientRoute& client,
                const MemoryReport& memory, const std::function<void(std::string)>& answer);
  std::string MemorySection(const InfoParts& parts, const Settings& settings) const;
  // info_sections.cc
  std::string ServerSection(Shard& asker) const;
  std::string ClientsSection(const InfoParts& parts) const;
  std::string PersistenceSection(Shard& asker, const InfoParts& parts) const;
  std::string StatsSection(const InfoParts& parts) const;
  std::string ReplicationSection(Shard& asker, const InfoParts& parts) const;
  static std::string CpuSection(const InfoParts& parts);
  // info_commands.cc
  using ShardCommands = std::vector<std::vector<CommandStat>>;
  static std::string CommandStats(const ShardCommands& of_shards);
  static std::string LatencyStats(const ShardCommands& of_shards,
                                  const std::vector<double>& percentiles);
  void MeasureRates();
  void LimitClients();
  bool RenameCommands();
  int64_t ClientsPossible(int64_t clients) const;
  raft::NodeId self() const { return *NodeIdOf(data_directory_->meta().node_id); }
  // node_data.cc
  bool OpenData();
  bool OpenStore();
  bool OpenLogs();
  bool OpenLog(uint32_t index);
  void Lose(uint32_t partition, const std::string& reason);
  void LoseWhatWasNotKept();
  uint32_t LogOf(uint32_t partition) const {
    return partition == kControlGroup ? 0 : partition % logs_;
  }
  bool StartCluster();
  bool BindHttp();
  // node_discovery.cc
  bool MakeDiscovery();
  void Discover();
  bool MayFound() const;
  void MaybeListen();
  void JudgeFitness();
  // node_health.cc
  void StartWatch();
  void WatchPeers();
  void WatchDrains();  // node_drain.cc
  uint64_t MoveBytes() const;
  // node_replicas.cc
  bool SaveMeta(const storage::NodeMeta& meta);
  bool SaveReplicas(const std::vector<ReplicaKeeper::Record>& records);
  bool MakeKeeper();
  raft::Position LastOnDisk(uint32_t partition) const;
  void WatchReplicas(uint64_t monotonic_ms);
  PartitionHost::Options OptionsOf(storage::PartitionId id, raft::NodeId replica,
                                   std::vector<raft::NodeId> founders) const;
  void OpenReplica(uint32_t partition, raft::NodeId replica,
                   const std::vector<raft::NodeId>& founders, bool recreated = false);
  void WipeReplica(uint32_t partition, std::function<void(bool ok)> done);
  Cluster::Events ClusterEvents();
  void Adopt(const Registry& registry);
  void PublishTopology(TopologyPtr topology);
  void OnFunctions(const DocumentsPtr& all);  // node_functions.cc
  // node_documents.cc
  bool StartUsers();
  void StartDocuments();
  // `done`: all nodes that can be reached have the change.
  void ChangeForAll(DocumentEdit edit, Documents::Done done);
  void WatchDocuments();
  std::string SavedDocuments() const;
  void SaveDocuments(const std::string& copy);
  void OnDocumentsKnown();
  void HearFrom(const Announcement& announcement, const std::string& from);
  void Hear(raft::NodeId node, const discovery::Endpoint& endpoint);
  void HearOf(const std::vector<PeerAddress>& acquaintances);
  void RememberNames(const Registry& registry);
  void ForgetUnheard();
  bool KeepOldPromises();
  void EndOldPromises();
  void TellWhatCounts(const Registry& registry) const;
  bool KeepWhatIsKept();
  void ApplySettings();
  bool LoadTls(std::string& error);
  void WatchCertificates();
  void Complain(Complaints& complaints, const std::string& text);
  void CheckSavePoints(uint64_t monotonic_ms);
  void OnSignal(int signal);
  void BeginShutdown(bool save);
  void SaveLast();
  void TellShutdownAskers(const std::string& error);
  void HandOver();
  void ContinueShutdown();
  void SyncAll();
  bool LeaveHttp();
  void Finish();

  Config config_;
  std::shared_ptr<const Settings> settings_;
  // What any thread may read.
  const bool cluster_enabled_;
  uint32_t logs_ = 1;
  std::string node_id_;
  std::unique_ptr<storage::Disk> disk_;
  std::unique_ptr<storage::DataDirectory> data_directory_;
  std::unique_ptr<storage::CheckpointStore> store_;
  OomScore oom_score_;
  std::vector<std::unique_ptr<ShardServices>> services_;
  ShardGroup shards_;
  std::unique_ptr<ReplicaKeeper> keeper_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<NodeUsers> users_;
  std::unique_ptr<Documents> documents_;
  Confirmations documents_heard_;  // Their revisions, by other nodes.
  bool documents_load_ = false;    // Clients get LOADING until they are known.
  TopologyPtr topology_;           // As the cluster has it; null: none was published.
  std::unique_ptr<PeerWatch> watch_;
  std::unique_ptr<HttpServer> http_;                // Null without http-port.
  std::unique_ptr<discovery::Strategy> discovery_;  // Asks the home shard's resolver.
  std::vector<discovery::Endpoint> endpoints_;      // What it has named last.
  Fitness fitness_;
  std::vector<std::vector<PartitionMemory>> memory_;  // By shard, as they said last.
  uint64_t memory_level_ = 0;
  std::vector<std::map<storage::PartitionId, storage::SharedLog::Recovered>> recovered_;  // By log.
  // Replicas that must not go on from what is on disk, and why.
  std::map<uint32_t, std::string> lost_at_start_;
  uint32_t partitions_ = 1;
  struct Heard {
    discovery::Endpoint endpoint;
    uint64_t at_ms = 0;
  };
  std::map<raft::NodeId, Heard> heard_;  // Where nodes were heard to be.
  std::set<std::string> foreigners_;     // Of whom the log has heard.
  Complaints dial_complaints_;
  Complaints caller_complaints_;  // Apart: strangers are no reason to be silent about a node.
  std::vector<Handle<uv_signal_t>> signals_;
  struct Drained {
    std::string name;
    Shard* asker;
    std::function<void(std::string error)> answer;
  };
  std::vector<Drained> drains_;  // Clients that wait for a node to be empty.
  uint64_t last_drain_look_ms_ = 0;

  std::atomic<bool> formed_ = false;
  std::atomic<uint64_t> registry_revision_ = 0;
  std::atomic<uint64_t> lost_replicas_ = 0;
  std::atomic<uint64_t> unsettled_groups_ = 0;
  std::atomic<uint64_t> peak_allocated_ = 0;
  uint64_t startup_allocated_ = 0;
  uint64_t rates_measured_ms_ = 0;
  Rate command_rate_;
  Rate input_rate_;
  Rate output_rate_;
  Rate peer_input_rate_;
  Rate peer_output_rate_;
  uint64_t over_memory_since_ms_ = 0;  // 0: keys take no more than they may.
  uint64_t over_memory_ms_ = 0;        // For how long they have, before that.
  std::atomic<int> checkpoints_running_ = 0;
  std::atomic<int64_t> checkpoint_began_s_ = 0;       // Of the running one; 0: none runs.
  std::atomic<int64_t> last_checkpoint_took_s_ = -1;  // -1: there was none.
  std::atomic<int64_t> last_checkpoint_s_ = 0;
  std::atomic<bool> last_checkpoint_ok_ = true;
  std::atomic<int> exit_code_ = 0;
  int64_t started_s_ = 0;
  uint64_t random_seed_ = 0;

  // Shutting down, one after another.
  enum class Stage { kServing, kSaving, kHandingOver, kSyncing, kReplying, kDone };
  Stage stage_ = Stage::kServing;
  std::string tls_fingerprint_;  // Of the files that were read last.
  std::shared_ptr<const TlsContext> tls_;
  std::atomic<int64_t> certificate_expires_s_ = 0;
  uint64_t certificates_watched_ms_ = 0;
  bool asking_shards_ = false;
  uint64_t stage_deadline_ms_ = 0;
  uint64_t replying_since_ms_ = 0;
  uint64_t last_busy_ms_ = 0;     // When a client last wanted something of us.
  uint64_t commands_before_ = 0;  // That were received until then.
  uint64_t leaving_http_since_ms_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t running_since_ms_ = 0;  // By the first tick.
  bool listening_ = false;         // For clients.
  uint64_t last_watch_ms_ = 0;
  uint64_t old_promises_ms_ = 0;  // For so long from its start on, it takes part in no election.
  uint64_t old_promises_end_ms_ = 0;
  std::vector<std::function<void(const std::string& error)>> shutdown_askers_;
  bool saving_last_ = false;

  uint64_t last_save_check_ms_ = 0;
  uint64_t last_save_ms_ = 0;
  uint64_t last_save_try_ms_ = 0;
  int64_t last_save_seen_s_ = 0;
};

}  // namespace server
