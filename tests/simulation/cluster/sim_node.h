// One machine of a simulated cluster and its node. It stands in for the production node and shards,
// in virtual time. ClientSession, PartitionHost, SharedLog, LogWriter, Cluster, ReplicaKeeper and
// their dependencies are production code. Disk, store, clock, network and randomness are simulated.
//
// The disk, the store and the contents of node.meta outlive the process. The node's events pass
// through At, which holds them during a pause and drops them when the process ends.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/cluster/cluster.h"
#include "server/cluster/leaders/fitness.h"
#include "server/cluster/membership/peer_watch.h"
#include "server/cluster/placement/replica_keeper.h"
#include "server/partition/host/host_table.h"
#include "server/partition/host/partition_host.h"
#include "server/partition/replica/log_writer.h"
#include "server/platform/config/settings.h"
#include "tests/simulation/cluster/event_queue.h"
#include "tests/simulation/cluster/journal.h"
#include "tests/simulation/cluster/plan.h"
#include "tests/simulation/cluster/sim_clock.h"
#include "tests/simulation/cluster/sim_executor.h"
#include "tests/simulation/cluster/sim_names.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/random.h"
#include "tests/simulation/session/sim_server.h"
#include "tests/simulation/simulated_disk.h"

namespace sim {

// A partition's id, and a number that tells its group from the retired ones with that id.
using GroupId = std::pair<uint32_t, uint64_t>;

// One partition on one node, with the state that the checks keep for it.
struct SimReplica {
  std::unique_ptr<raft::Transport> transport;
  server::PartitionHost* host = nullptr;  // The node's SimServer owns it.
  GroupId group;
  raft::Index recovered_last = 0;  // The last log index when the replica was opened.
  raft::Term led_term = 0;
  raft::Index checked_commit = 0;
  raft::Position checked_last = {};
  raft::Index terms_after = 0;    // terms[0] belongs to the entry after this index.
  std::vector<raft::Term> terms;  // The log's terms at the last check.
  std::pair<raft::Term, discovery::SlotEpoch> checked_slots;
  std::pair<uint64_t, uint64_t> checked_chunk;  // With its attempt.
};

class SimNode final : private server::PartitionHost::Owner {
 public:
  static constexpr Time kConnectedFor = 1200 * kMillisecond;  // From a peer's last message.

  // The node's interface to the simulation.
  class World {
   public:
    virtual ~World() = default;
    virtual EventQueue& queue() = 0;
    virtual Journal& journal() = 0;
    virtual const Plan& plan() const = 0;
    virtual void Send(Seat from, Seat to, std::string packet) = 0;
    virtual void SendCall(SimNode& from, Seat to, CallFrame frame) = 0;
    // See SimServer::Options::on_step.
    virtual bool OnStep(SimNode& node, uint32_t partition, server::Deferred& step) = 0;
    virtual void OnFlushed(SimNode& node, SimReplica& replica) = 0;  // For the checks.
    virtual void OnSlotsMoved(SimNode& node, const server::PartitionHost& host,
                              discovery::SlotEpoch epoch) = 0;
    virtual void OnProcessEnded(SimNode& node, bool machine_too) = 0;
    virtual void Violation(Seat seat, const std::string& what) = 0;
  };

  SimNode(World& world, Seat seat, uint64_t seed);
  ~SimNode() override;

  Seat seat() const { return seat_; }
  raft::NodeId self() const { return NodeIdAt(seat_, tenant_); }
  bool running() const { return running_; }
  bool paused() const { return world_.queue().now() < paused_until_; }
  // Why the process did not start; empty if it did.
  const std::string& refuses() const { return refuses_; }
  uint64_t incarnation() const { return incarnation_; }  // Counts process starts.
  uint64_t process_id() const { return incarnation_ * kSeats + seat_; }
  SimulatedDisk& disk() { return *disk_; }
  MemoryStore& store() { return *store_; }
  SimClock& clock() { return clock_; }
  const SimClock& clock() const { return clock_; }
  const std::map<uint32_t, SimReplica>& replicas() const { return replicas_; }
  SimReplica* replica(uint32_t partition) { return by_partition_[IndexOf(partition)]; }
  const SimReplica* replica(uint32_t partition) const { return by_partition_[IndexOf(partition)]; }
  // These require a running process.
  const server::Cluster& cluster() const { return *cluster_; }
  const discovery::PartitionMap& map() const { return server_->ShardOf(0).state().partition_map; }
  bool owes_replies() const { return !server_->idle(); }
  const server::ReplicaKeeper& keeper() const { return *keeper_; }

  void Start();
  void Kill();       // kill -9: written data survives in the page cache.
  void LosePower();  // Unsynced writes may be lost, torn or reordered.
  void Pause(Time duration);
  void Shutdown();  // SIGTERM: hands over leadership, then exits cleanly.
  // The machine comes back empty, as another node under the same address.
  void ReplaceDisk();
  // CLUSTER FORGET; false if the node refuses.
  bool Forget(raft::NodeId node);
  // Returns the reason for a refusal. The process must run.
  std::optional<std::string> Resize(const server::ResizeRequest& request) {
    return cluster_->Resize(request);
  }

  bool listening() const { return running_ && !dying_; }
  // Both require a listening node. A paused node accepts connections, but holds their events.
  void Accept(const std::shared_ptr<SimConnection>& connection);
  void OnClientEvent(EventQueue::Work event) {
    RunEvent(incarnation_, true, std::move(event), kClients);
  }

  void OnPacket(Seat from, std::string packet);
  void OnCall(raft::NodeId from, CallFrame frame);
  // Sends a step to the partition's leader. Call it from an event of this node.
  void Submit(uint32_t partition, server::Deferred step) {
    server_->ShardOf(partition).Submit(partition, std::move(step));
  }
  void OnLinkBroken(Seat peer);
  // Stops waiting for the replies of a peer that has fallen silent.
  void AbandonCalls(raft::NodeId peer);
  void Suspect(Seat peer);
  bool TransferLeadership(uint32_t partition, raft::NodeId to);
  bool StartCheckpoint(uint32_t partition);
  bool ChangeReads();  // Toggles read-consistency, as CONFIG SET would.

  Time disk_delay_min = 0;  // Added to the plan's disk latency.
  Time disk_delay_max = 0;
  bool disk_damaged = false;  // The disk may have lost data.
  // Its disk is slower than the plan's, full, or about to fail.
  bool has_disk_fault() const;

 private:
  struct Log {
    std::unique_ptr<storage::SharedLog> log;
    std::unique_ptr<SimExecutor> writes;
    std::unique_ptr<SimExecutor> writes_beside;
    std::unique_ptr<SimExecutor> prepares;
    std::unique_ptr<server::LogWriter> writer;
    bool full = false;
    std::map<storage::PartitionId, storage::SharedLog::Recovered> recovered;
  };

  // server::PartitionHost::Owner
  void OnActive(server::PartitionHost& host) override;
  void OnGatesOpened(server::PartitionHost& host) override;
  void OnGatesFailed(server::PartitionHost& host, raft::Index above,
                     server::GateFailure failure) override {
    server_->OnGatesFailed(host, above, failure);
  }
  void OnRoleChanged(server::PartitionHost& host) override;
  void OnReady(const std::vector<uint64_t>& waiters) override { server_->OnReady(waiters); }
  bool DiskIsShort() const override {
    return std::any_of(logs_.begin(), logs_.end(), [](const Log& log) { return log.full; });
  }
  std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const override;
  bool TakeElsewhere(server::PartitionHost& host, raft::NodeId leader,
                     server::Deferred& command) override {
    return server_->ShardOf(host.id()).router().Forward(host.id(), server::NodeOf(leader), command);
  }
  void OnOverdue(server::PartitionHost& host, const server::Overdue& transaction) override {
    server_->ShardOf(host.id()).coordinator().Recover(host.id(), transaction);
  }
  void SubmitTo(server::PartitionHost& host, uint32_t partition,
                server::Deferred command) override {
    server_->ShardOf(host.id()).coordinator().Submit(partition, std::move(command));
  }
  void OnSlotsMoved(server::PartitionHost& host, discovery::SlotEpoch epoch) override;
  server::scripting::Engine* scripts() override { return &server_->ShardOf(0).scripts().engine(); }
  void OnSettled(server::PartitionHost& host) override;
  void OnRecreated(server::PartitionHost& host) override;
  void Report(server::PartitionHost& host, bool error, const std::string& event) override;
  void OnLost(server::PartitionHost& host, const std::string& reason) override;
  void OnStranded(server::PartitionHost& host,
                  const std::optional<server::Stranded>& stranded) override;

  void Note(std::string event) { world_.journal().Note(seat_, std::move(event)); }
  // An event's source is a peer's seat or one of these. Events from one source stay in order.
  static constexpr Seat kOwnEvents = 0;  // Timers and the disk.
  static constexpr Seat kClients = UINT64_MAX;
  struct Held {
    Seat source;
    EventQueue::Work work;
  };
  // On the node's thread, or on one of its workers.
  template <typename Something>
  void At(Time at, bool on_node, Something work) {
    world_.queue().At(
        at, [this, incarnation = incarnation_, on_node, work = std::move(work)]() mutable {
          RunEvent(incarnation, on_node, std::move(work));
        });
  }
  template <typename Something>
  void Soon(Something work) {
    At(world_.queue().now(), true, std::move(work));
  }
  template <typename Something>
  void RunEvent(uint64_t incarnation, bool on_node, Something work, Seat source = kOwnEvents) {
    if (incarnation != incarnation_ || !running_ || dying_) return;
    if (paused()) {
      held_.push_back({source, [this, incarnation, on_node, work = std::move(work)]() mutable {
                         RunEvent(incarnation, on_node, std::move(work));
                       }});
      return;
    }
    UpdateTime();
    work();
    if (on_node) ScheduleIterationEnd();
  }
  void UpdateTime();
  void Resume();
  void EndSoon();
  void EndProcess(bool machine_too);

  // sim_node_disk.cc
  std::unique_ptr<SimExecutor> NewExecutor(std::function<Time()> duration);
  bool OpenLogs();
  bool OpenLog(uint32_t number);
  server::LogWriter::Events LogEvents(uint32_t number);
  void Lose(uint32_t partition, const std::string& reason);
  void RefuseWrites();
  raft::Position LastOnDisk(uint32_t partition);
  void OnDiskWorked();
  bool IsLogged(uint32_t partition) const {
    return world_.plan().logged || partition == server::kControlGroup;
  }
  Log& LogOf(uint32_t partition) { return logs_[partition % logs_.size()]; }

  // sim_node_home.cc
  void StartServer();
  bool IsConnected(raft::NodeId node) const;
  void StartCluster();
  server::Cluster::Events ClusterEvents();
  server::ReplicaKeeper::Events KeeperEvents();
  void Adopt(const server::Registry& registry);
  void JudgeFitness();
  void StartWatch();
  void SuspectLeader(Seat peer);
  void Measure();
  GroupId GroupOf(uint32_t partition) const;
  void AddPartition(GroupId group, raft::NodeId own, const std::vector<raft::NodeId>& founders,
                    bool recreated);
  void RemovePartition(uint32_t partition);
  void WipePartition(uint32_t partition, std::function<void(bool ok)> done);
  void SendToAll(server::PeerFrame kind, std::string_view payload);
  void OnControlFrame(raft::NodeId from, server::PeerFrame kind, std::string_view payload);
  void OnAnnouncement(raft::NodeId from, std::string_view text);

  size_t IndexOf(uint32_t partition) const {  // The control group comes last.
    return std::min<size_t>(partition, by_partition_.size() - 1);
  }
  void ScheduleIterationEnd();
  void EndIteration();
  void FlushPartitions();
  void FlushHost(server::PartitionHost& host);
  void PaceCheckpoints();
  void OnTick();
  bool IsQuiet() const;
  void TickAfter(Time own_delay);
  void ExpireKeys();
  void BreakCalls(raft::NodeId peer);
  void SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                const raft::Message& message);
  std::string& PacketTo(Seat to);
  void OnRaftFrame(raft::NodeId from, raft::NodeId to, uint32_t partition,
                   std::string_view payload);

  World& world_;
  const Seat seat_;
  Random random_;
  SimClock clock_;

  // State that outlives the process.
  std::unique_ptr<SimulatedDisk> disk_;
  std::unique_ptr<MemoryStore> store_;
  uint64_t tenant_ = 0;
  std::string registry_;  // This and the next two mirror node.meta.
  std::vector<server::ReplicaKeeper::Record> records_;
  bool may_have_lost_ = false;
  bool reads_by_round_ = false;  // A restart resets it to the plan's value.
  bool started_before_ = false;

  uint64_t incarnation_ = 0;
  bool running_ = false;
  bool dying_ = false;  // The process's further actions are discarded.
  std::string refuses_;
  std::string noted_;  // The last state written to the journal.
  Time paused_until_ = 0;
  Time disk_slow_until_ = 0;  // Until then a slow write is under way.
  std::deque<Held> held_;     // Events that arrived during a pause.

  // State of the process.
  server::Settings settings_;
  std::vector<Log> logs_;
  server::NodeLimits limits_;
  std::map<uint32_t, std::string> lost_at_start_;
  std::unique_ptr<SimExecutor> checkpoints_;
  std::unique_ptr<server::Cluster> cluster_;
  server::Fitness fitness_;
  std::unique_ptr<server::PeerWatch> watch_;
  std::unique_ptr<server::ReplicaKeeper> keeper_;
  std::unique_ptr<SimServer> server_;
  struct Heard {  // The last contact with another node.
    Time at = 0;
    std::string text;
    server::Announcement said;
  };
  std::map<raft::NodeId, Heard> heard_;
  server::IterationTime time_;
  std::map<uint32_t, SimReplica> replicas_;
  std::vector<SimReplica*> by_partition_;
  server::HostTicks host_ticks_;
  std::vector<EventQueue::Work> deferred_tasks_;  // They run at the end of the iteration.
  std::vector<std::string> packets_;              // This iteration's output, by receiver.
  bool iteration_end_scheduled_ = false;
  bool pacing_ = false;
  bool may_pace_ = false;  // A checkpoint may be running.
  uint64_t tick_ = 0;      // Identifies the scheduled tick that is still valid.
  Time tick_at_ = 0;
  uint64_t expire_at_ms_ = 0;  // The time of the next active expiry.
  bool some_may_expire_ = false;
  uint64_t measure_at_ms_ = 0;
  std::vector<uint64_t> foundings_;  // By partition: see GroupId.
};

}  // namespace sim
