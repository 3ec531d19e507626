// Forming the cluster, knowing its nodes, who leads what, and the registry: taking in newer ones,
// passing them on, and, where the control group's leader is, editing it. On the home shard's
// thread.
//
// A cluster forms once (docs/internals/membership.md). When `bootstrap-expect` nodes have reached
// each other and none knows a cluster, the one with the smallest name proposes the first registry.
// Once every member has agreed (kPrepare, kPrepared), the proposer stores it and sends it
// (kRegistry) until all confirm it. Afterwards kRegistry carries the newest revision to any node
// that announces an older one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/cluster/announcement.h"
#include "server/cluster/controller.h"
#include "server/cluster/peer_frame.h"
#include "server/cluster/registry.h"
#include "server/commands/cluster/topology.h"
#include "server/config/settings.h"

namespace server {

class Cluster {
 public:
  // `to` and `node` are node ids; whom leadership goes to is a replica id.
  struct Events {
    std::function<void(raft::NodeId to, PeerFrame kind, std::string_view payload)> send;
    std::function<bool(const Registry&)> save;     // To disk; false if that failed.
    std::function<void(const Registry&)> adopted;  // It is on disk: act on it.
    std::function<void(TopologyPtr)> publish;
    std::function<void(const Announcement&)> announce;
    std::function<bool(raft::NodeId node)> connected;
    // The failure detector gives it up (PeerWatch): clients are not sent there. May be empty.
    std::function<bool(raft::NodeId node)> suspected;
    // Whether everybody whom discovery names has been looked for: only then a node knows that there
    // is no cluster. Null: always.
    std::function<bool()> may_found = nullptr;
    std::function<void(uint32_t partition, raft::NodeId replica)> transfer;

    // ReplicaKeeper's.
    std::function<std::vector<LostReplica>()> lost;
    std::function<std::vector<StrandedReplica>()> stranded =
        nullptr;                       // May be empty: there is none.
    std::function<size_t()> replicas;  // How many are on the disk. May be empty: as placed.
    std::function<uint64_t()> documents = nullptr;  // Documents::revision. May be empty: 0.
    std::function<void(uint32_t partition, uint64_t revision)> settled;

    // The control group's host on this node. True while it lives here and serves as the leader.
    std::function<bool()> control_leader;
    // ReadRegistry and EditRegistry of control_access.h. Where no such host lives, `done` is called
    // with nothing, or not at all.
    std::function<void(std::function<void(std::optional<std::string>)> done)> read_registry;
    std::function<void(uint64_t expected, std::string text, std::function<void(bool ok)> done)>
        edit_registry;

    uint32_t features = kFeatureLevel;  // Of this program. Another only to try out older ones.
  };

  // `name`: this node's. `known`: what its disk says; it is told to `adopted` at once.
  Cluster(const Settings& settings, std::string name, std::string new_cluster_id,
          std::optional<Registry> known, Events events);
  ~Cluster();

  bool formed() const { return registry_.has_value(); }
  const std::optional<Registry>& registry() const { return registry_; }
  raft::NodeId self() const { return self_; }

  // `from`: the address that it dialled from, or empty. It is taken for the node's own until a dial
  // of ours has found it.
  void OnAnnouncement(const Announcement& announcement, int64_t wall_ms,
                      const std::string& from = "");
  void OnReached(const Announcement& announcement, const std::string& host,
                 int64_t wall_ms);  // Our dial reached it.
  // kPrepare, kPrepared and kRegistry.
  void OnFrame(const std::string& from, PeerFrame kind, std::string_view payload);
  // What a host of this node knows; `leader` is a replica or a node. Also for kControlGroup.
  void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term);
  // PartitionHost::settled_revision of a host that leads in this term.
  void OnOwnSettled(uint32_t partition, raft::Term term, uint64_t revision);
  void Tick(uint64_t monotonic_ms, int64_t wall_ms);
  // When Tick has something to do, as far as is known now; monotonic. 0: at once.
  uint64_t next_tick_ms() const {
    return announce_soon_ || changed_ ? 0 : last_round_ms_ + kAnnounceEveryMs;
  }

  // CLUSTER FORGET: has the node's replicas moved to others, and then the node removed. Nullopt if
  // that is under way now; else why not.
  std::optional<std::string> Forget(std::string_view name);
  // CLUSTER DRAIN: the node is to hold nothing, and stays a member. Nullopt if that is under way
  // now, or done; else why not. Undrain gives it its share again.
  std::optional<std::string> Drain(std::string_view name);
  std::optional<std::string> Undrain(std::string_view name);
  // Of a node that is drained: no replica is left on it. If it is away, no group counts on it.
  enum class Drained { kYes, kNotYet, kCancelled };
  Drained IsDrained(std::string_view name) const;
  RebalanceProgress Progress() const;

  // Whether this node had better not lead (Fitness): the others are told, and what it leads goes to
  // them, if they are better off.
  void SetUnfit(Unfit unfit);
  // How large a partition may be here: the others are told with the next round of announcements.
  void SetMemoryLevel(uint64_t bytes);

  // Something that is announced has changed.
  void AnnounceSoon() { announce_soon_ = true; }

  // Whether clients can be told where to go: the leader of every partition, and its address.
  bool KnowsLeaders() const;

  // Why not everything is served, for the log; empty if it is.
  std::string Trouble() const;

  // For INFO: partitions whose leader is not known to run with the members that are wanted.
  size_t UnsettledPartitions() const;

 private:
  static constexpr uint64_t kAnnounceEveryMs = 250;

  struct Proposal {
    Registry registry;
    std::set<std::string> promised;
  };
  // What a node has said last, and what this node did about it.
  struct Peer {
    Announcement said;
    uint64_t disconnected_ms = 0;  // Since when; while it is.
    uint64_t behind_ms = 0;        // Since when it announces an older registry; 0: it does not.
    uint64_t sent_ms = 0;          // When it was sent the registry last.
    uint64_t heard_at = 0;         // The revision known here when `said` was looked at; 0: none.
  };

  ClusterNode& NodeNamed(const std::string& name);
  PartitionPlacement* PlaceOf(uint32_t partition);
  bool IsStranger(const Announcement& announcement) const;
  void Rebuild();  // The topology; published at the next tick or at once when leaders change.
  void Announce();
  bool IsLostHere(uint32_t partition) const;
  void DropStrangers();

  void TellOfTrouble();  // cluster_trouble.cc

  // cluster_leaders.cc
  const ClusterNode* NodeWithId(raft::NodeId id) const;
  void MoveLeaders();
  void BalanceLeaders();
  void LeaveLeaderships();
  bool Leave(uint32_t partition, raft::NodeId leader, const RegistryPlace& place);

  // cluster_forming.cc
  void MaybePropose();
  bool FormIfAllPromised();
  Registry Compose(const std::vector<std::string>& names) const;
  void ResendProposal();
  void OnPrepare(const std::string& from, std::string_view payload);
  void OnPrepared(const std::string& from, std::string_view payload);

  // cluster_registry.cc
  void OnRegistry(std::string_view payload);
  bool Adopt(const Registry& registry);
  void Use(const Registry& registry);
  void PassOn();
  void ReadCommitted();
  void Control();

  // cluster_requests.cc
  std::optional<std::string> Ask(std::map<std::string, uint64_t>& requests, std::string_view name);
  void WatchLeaders();
  void DropRequests();
  ControlFacts Facts() const;
  std::string StableNameOf(const ClusterNode& node) const;

  const Settings& settings_;
  const std::string name_;
  const raft::NodeId self_;
  const std::string new_cluster_id_;
  Events events_;
  std::shared_ptr<bool> alive_;  // False once this is gone: late outcomes ask it.
  std::optional<Registry> registry_;
  std::map<std::string, ClusterNode> nodes_;  // By name, this one and those not taken in included.
  std::map<std::string, Peer> peers_;         // By name, without this one.
  std::vector<PartitionPlacement> places_;
  PartitionPlacement control_;
  std::vector<uint64_t> leads_since_ms_;  // Per partition, while this node leads it.
  std::map<uint32_t, Leadership> own_settled_;
  std::vector<LostReplica> lost_;           // As announced last.
  std::map<std::string, uint64_t> forget_;  // Whom this node was asked to have removed; until when.
  std::map<std::string, uint64_t> drain_;   // Likewise.
  std::map<std::string, uint64_t> undrain_;
  // Where this node moves replicas to as the control group's leader; good for the registry of this
  // revision. Once others have edited that, they may have had another aim.
  mutable TargetCache target_;
  uint64_t target_revision_ = 0;
  // What another leader seems to aim at, for those who ask this node.
  mutable TargetCache seen_target_;
  mutable uint64_t seen_revision_ = 0;
  std::vector<uint64_t> leaderless_since_ms_;  // By partition; 0: it has a leader.

  uint64_t trouble_since_ms_ = 0;  // 0: there is none.
  uint64_t trouble_told_ms_ = 0;

  std::optional<Proposal> proposal_;
  std::string promised_to_;
  uint64_t promised_at_ms_ = 0;

  std::string last_read_;  // The committed document that was looked at last.
  // Of which nothing follows; `decided_at_`: under the registry of this revision.
  ControlFacts decided_;
  uint64_t decided_at_ = 0;
  uint64_t edit_until_ms_ = 0;  // An edit is under way; its outcome is waited for no longer.
  std::set<std::string> told_;  // What was logged, so that it is not repeated.
  uint64_t now_ms_ = 0;
  int64_t wall_ms_ = 0;
  uint64_t last_round_ms_ = 0;
  uint64_t last_balance_ms_ = 0;
  struct Leaving {
    uint64_t next_ms = 0;
    uint64_t tries = 0;  // Of handing it over.
  };
  std::map<uint32_t, Leaving> leaving_;  // Partitions led here that are to be led elsewhere.
  bool changed_ = true;
  bool announce_soon_ = true;
};

}  // namespace server
