// A simulated cluster with a few keys in each partition, and the moves of its operator. A violation
// fails the test when the fleet is destroyed.
#pragma once

#include <doctest/doctest.h>

#include <cstdlib>

#include "storage/disk/data_directory.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

class Fleet final : private NodeObserver {
 public:
  using State = server::RegistryNode::State;
  using Seats = std::vector<Seat>;

  explicit Fleet(Plan plan) : cluster(std::move(plan)) {
    cluster.journal.set_verbose(std::getenv("LOOM_SEED") != nullptr);
    cluster.Observe(*this);
  }
  ~Fleet() override { CHECK(cluster.violation() == ""); }

  // Starts all nodes but the last `spare` ones, and writes "first" to all keys.
  void Form(size_t spare = 0);
  void Start(const Seats& seats);
  void StartStopped();
  void Kill(const Seats& seats);
  void Shutdown(Seat seat);  // Waits for the exit.
  void Replace(Seat seat);   // Restarts the node with an empty disk.
  // Restarts the node without one log. The control group is in log 0, and a partition in the log
  // with its id modulo `threads`.
  void LoseLog(Seat seat, int log);

  void Run(Time duration) { cluster.Sleep(duration); }
  bool Until(const std::function<bool()>& done, Time limit = 60 * kSecond);
  // Every group has all its replicas on running nodes, and nothing is left to move or to wipe.
  bool IsWhole() { return WhyNotWhole().empty(); }
  void AwaitWhole();
  void AwaitState(Seat seat, State state);

  std::string Ask(Seat seat, const Words& command);
  // Sends CLUSTER `verb` with the name of `whom`.
  std::string Tell(Seat seat, const std::string& verb, Seat whom);
  // A field of CLUSTER INFO or of CLUSTER REBALANCE STATUS.
  std::string Info(Seat seat, const std::string& field);
  void Write(const std::string& value);
  // The distinct values of the keys in alphabetical order, such as "first nil".
  std::string Read();
  std::string KeyOf(uint32_t partition) const;

  NodeMachine& node(Seat seat) { return cluster.node(seat); }
  const server::Registry& registry() const { return newest_; }
  storage::NodeMeta Meta(Seat seat);  // From the node's disk.
  std::string Name(Seat seat) { return Meta(seat).node_id; }
  bool Logged(Seat seat, const std::string& words);
  State StateOf(Seat seat) { return newest_.Find(node(seat).self())->state; }
  raft::NodeId ReplicaOn(Seat seat, uint32_t group);
  size_t PartitionsOn(Seat seat);
  Seat SeatOf(raft::NodeId replica) const;                    // 0 if its node has been replaced.
  Seat Leader(uint32_t group = server::kControlGroup) const;  // 0 if there is none.

  SimCluster cluster;
  size_t moving_max = 0;  // The most partitions that have changed their members at once.

 private:
  // NodeObserver
  void OnRegistry(NodeMachine& node) override;
  void OnFlushed(NodeMachine& node, WatchedReplica& replica) override;

  std::string WhyNotWhole();
  bool HasItsVoters(uint32_t group) const;

  server::Registry newest_;
  std::map<std::pair<std::string, uint64_t>, server::Registry> revisions_;  // With the cluster id.
};

}  // namespace sim
