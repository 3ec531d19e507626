// A cluster whose network drops, duplicates and delays messages. The control group is modelled as
// one durable value with one leader. Each node runs the real Cluster and ReplicaKeeper with fake
// hosts.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/cluster.h"
#include "server/cluster/placement/replica_keeper.h"
#include "tests/simulation/random.h"

namespace server {

std::string NameOf(int node);  // From 1; the lower number comes first.

class World {
 public:
  // A group's host on one node.
  struct Host {
    raft::NodeId replica = raft::kNobody;
    std::vector<raft::NodeId> founders;
    std::vector<raft::NodeId> wanted;
    uint64_t revision = 0;
  };

  struct Node {
    int number = 0;  // See NameOf.
    raft::NodeId id = raft::kNobody;
    std::unique_ptr<ReplicaKeeper> keeper;
    std::unique_ptr<Cluster> cluster;
    std::map<uint32_t, Host> hosts;
    std::string address;
    // On its disk.
    std::optional<Registry> saved;
    std::vector<ReplicaKeeper::Record> records;
    std::map<uint32_t, raft::NodeId> data;  // The replica that owns each partition's files.
    raft::Position reach;                   // The last position in those files.
    int saves = 0;
    bool disk_fails = false;
    bool cut = false;
    bool deaf = false;  // It sends, but receives nothing.
    bool hung = false;  // Its links stay open, but it sends nothing.
    uint64_t lease_end_ms = UINT64_MAX;
    NodeRoom room;
    FeatureSet features = FeatureSet::All();  // Those that it supports at its next start.
    // It dies at the save or wipe so many steps from now; -1: never. Each has two steps: before
    // it takes effect, and after.
    int dies_in = -1;
    bool dead = false;
    TopologyPtr topology;
    uint64_t map_version = 0;  // The highest since its start.
  };

  static constexpr size_t kMovesAtOnce = 2;  // rebalance-max-moves

  World(int nodes, int expect, uint64_t seed = 1, int partitions_wanted = 16);
  ~World();

  // Another node, with an empty disk. `address` is its host name; its own if empty.
  int Add(const std::string& address = "");
  void Start(int i);
  void Stop(int i);
  void Run(uint64_t ms);
  bool RunUntil(const std::function<bool()>& done, uint64_t ms_max = 60'000);

  Node& at(int i) { return *nodes_[static_cast<size_t>(i - 1)]; }
  const Node& at(int i) const { return *nodes_[static_cast<size_t>(i - 1)]; }
  int size() const { return static_cast<int>(nodes_.size()); }
  raft::NodeId IdOf(int i) const { return at(i).id; }
  Settings& SettingsOf(int i) { return *own_settings_[static_cast<size_t>(i - 1)]; }

  // One cluster, and all its members know it.
  bool AllFormed() const;
  // The newest committed registry; revision 1 is read from node `i`.
  const Registry& Newest() const;
  // Every group runs with the replicas that the newest registry names, on nodes that are up.
  bool Quiet() const { return WhyNotQuiet().empty(); }
  std::string WhyNotQuiet() const;

  sim::Random random;
  uint64_t tick_ms = 10;
  uint64_t drop_percent = 0;
  uint64_t duplicate_percent = 0;
  uint64_t delay_percent = 0;
  bool hold_prepared = false;
  // Edits commit, but may report a failure or nothing.
  bool lose_edit_outcomes = false;
  bool hold_leaders = false;  // Transfers fail.
  bool hold_groups = false;   // Groups do not change their members.

  // Each group's voters, which its leader changes.
  std::map<uint32_t, std::vector<raft::NodeId>> voters;
  int transfers = 0;  // Requested leadership transfers.
  // Counts replicas that joined empty and needed a full copy.
  size_t copies = 0;
  // The minimum duration of a copy.
  uint64_t copy_ms = 0;
  const int partitions;
  size_t unsettled_max = 0;  // Partitions at once, not counting those repaired.

  // Whether leaders report their partitions, and move slots.
  bool measures = false;
  uint64_t bytes_per_slot = 1000;
  std::map<uint16_t, uint64_t> large_slots;  // Their further bytes.
  uint64_t room = kUnlimitedRoom;            // Of each node.
  std::set<discovery::SlotEpoch> decided;
  uint64_t BytesOf(const discovery::SlotSet& slots) const;

  // The replica's disk is damaged: noticed at once, or at the next start of a node that is down.
  void Damage(int i, uint32_t partition);
  // The node is down, and may have forgotten something of each partition.
  void LoseAll(int i);
  // See Node::dies_in.
  void DieIn(int i, int steps) { at(i).dies_in = steps; }
  int LeaderOf(uint32_t partition) const;  // 0: nobody.
  void PassLead(uint32_t partition);       // To the next member that can lead.
  uint64_t now() const { return now_; }

 private:
  struct Message {
    int from;
    int to;
    PeerFrame kind;
    std::shared_ptr<const std::string> payload;
  };
  struct Group {
    int leader = 0;
    raft::Term term = 0;
    uint64_t ready_ms = 0;  // When the current copy finishes; 0: there is none.
    uint64_t led_ms = 0;    // When it had a leader last.
  };

  int IndexOf(raft::NodeId id) const;
  bool IsUp(int i) const { return i != 0 && at(i).cluster != nullptr; }
  bool Linked(int a, int b) const;
  // Linked both ways, and neither ignores the other.
  bool Replicates(uint32_t partition, int a, int b) const;
  void Found(uint32_t partition, const std::vector<raft::NodeId>& founders);
  void Post(int from, int to, PeerFrame kind, std::string_view payload);
  bool Step(int i);  // False if the node is dead, or dies here.
  Cluster::Events EventsOf(int i);
  ReplicaKeeper::Events KeeperEventsOf(int i);
  void StepGroups();
  void StepGroup(uint32_t partition);
  void StepSlots(int i);
  bool IsRetired(uint32_t partition, raft::NodeId replica) const;
  void DropRetiredGroups();
  void TellStranded(uint32_t partition);
  void Deliver();
  bool IsOpen(uint32_t partition, raft::NodeId replica) const;
  bool CanLead(uint32_t partition, int i) const;
  size_t Unsettled() const;

  Settings settings_;
  std::vector<std::unique_ptr<Settings>> own_settings_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::deque<Message> messages_;
  std::shared_ptr<const std::string> last_payload_;           // Mostly the next one is the same.
  std::vector<std::pair<int, std::function<void()>>> later_;  // On a node that is up.
  std::map<uint32_t, Group> groups_;
  std::map<uint32_t, std::set<raft::NodeId>> lived_;  // Every replica that ever held data.
  std::set<std::pair<uint32_t, raft::NodeId>> damaged_;
  std::optional<std::string> committed_;
  std::optional<Registry> newest_;  // The decoded committed_, or a later epoch.
  std::map<std::pair<std::string, uint64_t>, std::string> revisions_;  // All that were saved.
  std::map<raft::NodeId, int> index_of_;
  uint64_t now_ = 1000;
  int starts_ = 0;
  int last_number_ = 0;
};

}  // namespace server
