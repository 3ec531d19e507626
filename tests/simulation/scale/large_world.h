// Hundreds of nodes in virtual time. Each runs the real Cluster and ReplicaKeeper, and the real
// encoders determine its traffic. The groups are ModelGroups. The network delivers each message in
// the next step, and a disk takes no time.
//
// The simulator runs whole nodes, and is too slow for this size.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/cluster/cluster.h"
#include "server/cluster/placement/replica_keeper.h"
#include "tests/simulation/scale/model_groups.h"

namespace scale {

// What one node has spent. Bytes are those of frames that it has sent, without TCP and TLS.
struct Costs {
  uint64_t announcement_bytes = 0;
  uint64_t announcement_frames = 0;
  uint64_t announcement_changes = 0;
  uint64_t registry_bytes = 0;
  uint64_t saves = 0;  // Each writes and syncs node.meta, which contains the registry.
  uint64_t cpu_us = 0;
  uint64_t step_us_max = 0;  // The most CPU time in one step.
};

// The size of a frame that repeats the heartbeats, or the replies, of so many idle groups.
size_t IdleHeartbeatBytes(size_t groups);

class LargeWorld {
 public:
  static constexpr uint64_t kStepMs = 50;

  struct Options {
    size_t nodes = 0;
    size_t zones = 0;  // 0: the nodes have none.
    uint64_t partition_bytes = 0;
    server::Settings settings;  // Each node gets a zone and a host name in addition.
  };

  explicit LargeWorld(const Options& options);

  void Run(uint64_t ms);
  // Returns false if `done` is still false after `ms_max`.
  bool RunUntil(const std::function<bool()>& done, uint64_t ms_max);
  void Add();  // Starts another node.
  void Lose(raft::NodeId node);
  // Kills all nodes in the zone of `node`, and returns their number.
  size_t LoseZoneOf(raft::NodeId node);
  // Makes all nodes report new sizes of their replicas, as they do under writes with maxmemory.
  void ReportMemory();
  void ForgetMemory();

  uint64_t now_ms() const { return now_ms_; }
  const ModelGroups& groups() const { return groups_; }
  server::Cluster& any_node() const { return *running_.front()->cluster; }
  size_t edits() const { return edits_; }
  size_t registry_bytes() const;
  // All running nodes have the same registry, and no replica or leadership is left to move.
  bool IsAtRest() const;
  // Returns the costs of each running node since the last call.
  std::vector<Costs> TakeCosts();
  // For each running node, the frames with heartbeats or replies that it sends in one interval.
  std::vector<size_t> HeartbeatFrames() const;

 private:
  struct Node {
    std::string name;
    raft::NodeId id = raft::kNobody;
    server::Settings settings;
    std::unique_ptr<server::ReplicaKeeper> keeper;
    std::unique_ptr<server::Cluster> cluster;  // Null once the node is dead.
    std::vector<std::function<void()>> inbox;
    server::Announcement announced;
    std::shared_ptr<const server::Announcement> decoded;  // As its peers read `announced`.
    Costs costs;
  };
  struct Broadcast {
    const Node* from = nullptr;
    std::shared_ptr<const server::Announcement> announcement;
  };

  Node& NodeWith(raft::NodeId id) const;
  server::Cluster::Events ClusterEventsOf(Node& node);
  void AddControlGroup(Node& node, server::Cluster::Events& events);
  server::ReplicaKeeper::Events KeeperEventsOf(Node& node);
  ModelGroups::Events GroupEvents();
  void Announce(Node& node, const server::Announcement& announcement);
  void Send(Node& node, raft::NodeId to, server::PeerFrame kind, std::string_view payload);
  void Step(Node& node, const std::vector<Broadcast>& broadcasts) const;

  const Options options_;
  ModelGroups groups_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Node*> running_;
  std::vector<Broadcast> broadcasts_;
  std::shared_ptr<const std::string> last_payload_;  // A registry goes to many nodes in a row.
  std::string committed_;                            // The control group's value.
  uint64_t revision_ = 1;
  size_t edits_ = 0;
  uint64_t now_ms_ = 1000;
};

}  // namespace scale
