// One machine of a simulated cluster, and the node on it: what production's node and shards do
// around their partitions, in virtual time. The partitions (PartitionHost), their logs (SharedLog,
// LogWriter), the forming of the cluster and its registry (Cluster), and which replicas live here
// (ReplicaKeeper) are production's own, with all beneath; disk, store, clock, network and chance
// are simulated.
//
// Disk, store and what node.meta holds outlive the process. Events of the node go through At: they
// wait while it is paused, and are dropped when the process is gone.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/cluster.h"
#include "server/cluster/fitness.h"
#include "server/cluster/peer_watch.h"
#include "server/cluster/replica_keeper.h"
#include "server/config/settings.h"
#include "server/partition/host_ticks.h"
#include "server/partition/log_writer.h"
#include "server/partition/partition_host.h"
#include "tests/simulation/cluster/event_queue.h"
#include "tests/simulation/cluster/journal.h"
#include "tests/simulation/cluster/plan.h"
#include "tests/simulation/cluster/sim_clock.h"
#include "tests/simulation/cluster/sim_executor.h"
#include "tests/simulation/cluster/sim_names.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/random.h"
#include "tests/simulation/simulated_disk.h"

namespace sim {

// One partition on one node, and what the checks remember of it.
struct SimReplica {
  std::unique_ptr<raft::Transport> transport;
  std::unique_ptr<server::PartitionHost> host;
  raft::Index recovered_last = 0;  // Of its log, when this life began.
  raft::Term led_term = 0;
  raft::Index checked_commit = 0;
  raft::Position checked_last = {};
  raft::Index terms_after = 0;    // terms[0] is that of the entry behind this one.
  std::vector<raft::Term> terms;  // Of its log, as last seen.
};

class SimNode final : private server::PartitionHost::Owner {
 public:
  // What a node needs of the cluster around it.
  class World {
   public:
    virtual ~World() = default;
    virtual EventQueue& queue() = 0;
    virtual Journal& journal() = 0;
    virtual const Plan& plan() const = 0;
    virtual void Send(Seat from, Seat to, std::string letter) = 0;
    virtual void OnFlushed(SimNode& node, SimReplica& replica) = 0;  // For the checks.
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
  uint64_t life() const { return life_; }  // Counts process starts.
  SimulatedDisk& disk() { return *disk_; }
  MemoryStore& store() { return *store_; }
  SimClock& clock() { return clock_; }
  const std::map<uint32_t, SimReplica>& replicas() const { return replicas_; }
  SimReplica* replica(uint32_t partition) { return by_partition_[PlaceOf(partition)]; }
  const SimReplica* replica(uint32_t partition) const { return by_partition_[PlaceOf(partition)]; }
  // While it runs.
  const server::Cluster& cluster() const { return *cluster_; }
  const server::ReplicaKeeper& keeper() const { return *keeper_; }

  void Start();
  void Kill();       // kill -9: what it wrote is with the kernel.
  void LosePower();  // What was not synced may be lost, torn or out of order.
  void Pause(Time duration);
  void Shutdown();  // SIGTERM: hands over, then ends in order.
  // The machine comes back empty, as another node under the same address.
  void ReplaceDisk();
  // CLUSTER FORGET; false if the node refuses.
  bool Forget(raft::NodeId node);

  // A command of a client. `answer` gets the reply when it leaves the node, or nullopt when the
  // connection broke. False: nobody listens.
  using Answer = std::function<void(std::optional<std::string> reply)>;
  bool Submit(uint32_t partition, server::Deferred command, Answer answer);

  void OnLetter(Seat from, std::string letter);
  void OnLinkBroken(Seat peer);
  void Suspect(Seat peer);
  bool TransferLeadership(uint32_t partition, raft::NodeId to);
  bool StartCheckpoint(uint32_t partition);
  bool ChangeReads();  // CONFIG SET read-consistency, to the other one.

  Time disk_delay_min = 0;  // Beyond the plan's.
  Time disk_delay_max = 0;
  bool disk_damaged = false;  // It may be missing what it had.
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
  void OnGatesFailed(server::PartitionHost&, raft::Index, server::GateFailure) override {}
  void OnRoleChanged(server::PartitionHost& host) override;
  void OnReady(const std::vector<uint64_t>&) override {}
  bool DiskIsShort() const override {
    return std::any_of(logs_.begin(), logs_.end(), [](const Log& log) { return log.full; });
  }
  std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const override;
  void OnSettled(server::PartitionHost& host) override;
  void Report(server::PartitionHost& host, bool error, const std::string& event) override;
  void OnLost(server::PartitionHost& host, const std::string& reason) override;
  void OnStranded(server::PartitionHost& host,
                  const std::optional<server::Stranded>& stranded) override;

  void Note(std::string event) { world_.journal().Note(seat_, std::move(event)); }
  // Whence an event comes: a peer's seat, or one of these. What comes from one place keeps its
  // order.
  static constexpr Seat kOwnEvents = 0;  // Timers and the disk.
  static constexpr Seat kClients = UINT64_MAX;
  struct Held {
    Seat source;
    EventQueue::Work work;
  };
  // On the node's thread, or on one of its workers.
  template <typename Something>
  void At(Time at, bool on_node, Something work) {
    world_.queue().At(at, [this, life = life_, on_node, work = std::move(work)]() mutable {
      RunEvent(life, on_node, std::move(work));
    });
  }
  template <typename Something>
  void Soon(Something work) {
    At(world_.queue().now(), true, std::move(work));
  }
  template <typename Something>
  void RunEvent(uint64_t life, bool on_node, Something work, Seat source = kOwnEvents) {
    if (life != life_ || !running_ || dying_) return;
    if (paused()) {
      held_.push_back({source, [this, life, on_node, work = std::move(work)]() mutable {
                         RunEvent(life, on_node, std::move(work));
                       }});
      return;
    }
    time_ = {clock_.wall_ms(), clock_.monotonic_ms()};
    work();
    if (on_node) TurnMayEnd();
  }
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
  Log& LogOf(uint32_t partition) { return logs_[partition % logs_.size()]; }

  // sim_node_home.cc
  void StartCluster();
  server::Cluster::Events ClusterEvents();
  server::ReplicaKeeper::Events KeeperEvents();
  void Adopt(const server::Registry& registry);
  void JudgeFitness();
  void StartWatch();
  void SuspectLeader(Seat peer);
  void AddPartition(uint32_t partition, raft::NodeId replica,
                    const std::vector<raft::NodeId>& founders);
  void RemovePartition(uint32_t partition);
  void WipePartition(uint32_t partition, std::function<void(bool ok)> done);
  void SendToAll(server::PeerFrame kind, std::string_view payload);
  void OnControlFrame(raft::NodeId from, server::PeerFrame kind, std::string_view payload);
  void OnAnnouncement(raft::NodeId from, std::string_view text);
  std::string ElsewhereError(uint32_t partition, uint16_t slot) const;

  size_t PlaceOf(uint32_t partition) const {  // The control group's is the last one.
    return std::min<size_t>(partition, by_partition_.size() - 1);
  }
  void TurnMayEnd();
  void EndIteration();
  void FlushPartitions();
  void PaceCheckpoints();
  void OnTick();
  bool IsQuiet() const;
  void TickAfter(Time own_delay);
  void ExpireKeys();
  void SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                const raft::Message& message);
  std::string& LetterTo(Seat to);
  void OnRaftFrame(raft::NodeId from, raft::NodeId to, uint32_t partition,
                   std::string_view payload);

  World& world_;
  const Seat seat_;
  Random random_;
  SimClock clock_;

  // What outlives the process.
  std::unique_ptr<SimulatedDisk> disk_;
  std::unique_ptr<MemoryStore> store_;
  uint64_t tenant_ = 0;
  std::string registry_;  // As node.meta has it, and the next two.
  std::vector<server::ReplicaKeeper::Record> records_;
  bool may_have_lost_ = false;
  bool reads_by_round_ = false;  // Live; a start takes the plan's again.
  bool started_before_ = false;

  uint64_t life_ = 0;
  bool running_ = false;
  bool dying_ = false;  // Nothing that it does counts any more.
  std::string refuses_;
  std::string noted_;  // What it last said of that.
  Time paused_until_ = 0;
  Time disk_slow_until_ = 0;  // Until then a slow write is under way.
  std::deque<Held> held_;     // While it is paused.

  // Of the process.
  server::Settings settings_;
  std::vector<Log> logs_;
  std::map<uint32_t, std::string> lost_at_start_;
  std::unique_ptr<SimExecutor> checkpoints_;
  std::unique_ptr<server::Cluster> cluster_;
  server::Fitness fitness_;
  std::unique_ptr<server::PeerWatch> watch_;
  std::unique_ptr<server::ReplicaKeeper> keeper_;
  server::TopologyPtr topology_;
  struct Heard {  // Of another node.
    Time at = 0;
    std::string text;
    server::Announcement said;
  };
  std::map<raft::NodeId, Heard> heard_;
  server::IterationTime time_;  // That partitions follow.
  std::map<uint32_t, SimReplica> replicas_;
  std::vector<SimReplica*> by_partition_;
  server::HostTicks host_ticks_;
  std::vector<EventQueue::Work> errands_;  // For the end of the turn.
  std::vector<server::PartitionHost*> active_;
  std::vector<server::PartitionHost*> flushing_;
  std::vector<server::PartitionHost*> gates_opened_;
  std::vector<std::string> letters_;                       // Of this turn, by receiver.
  std::map<uint64_t, Answer> waiting_;                     // Clients, by request.
  std::vector<std::pair<uint64_t, std::string>> replies_;  // Of this turn.
  uint64_t last_request_ = 0;
  bool turn_scheduled_ = false;
  bool pacing_ = false;
  bool may_pace_ = false;      // A checkpoint has begun since it was not.
  uint64_t tick_ = 0;          // Which of those that were asked for counts.
  Time tick_at_ = 0;           // When it comes.
  uint64_t expire_at_ms_ = 0;  // Keys are looked at that may have expired.
  bool some_may_expire_ = false;
};

}  // namespace sim
