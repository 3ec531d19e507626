// One node's view of its cluster: the nodes, the leaders and the registry. This class routes each
// input to the part that handles it, and publishes the resulting topology. It does no I/O and runs
// on the home shard's thread. See docs/internals/membership.md.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/cluster/healing/healer.h"
#include "server/cluster/leaders/leader_balancer.h"
#include "server/cluster/leaders/leader_table.h"
#include "server/cluster/leaders/outage_watch.h"
#include "server/cluster/membership/announcer.h"
#include "server/cluster/membership/cluster_bootstrap.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/operator_requests.h"
#include "server/cluster/membership/registry_sync.h"
#include "server/cluster/placement/control_loop.h"
#include "server/cluster/placement/fact_collector.h"
#include "server/cluster/placement/resize_rules.h"
#include "server/cluster/placement/slot_state.h"
#include "server/platform/config/settings.h"

namespace server {

class Cluster {
 public:
  using Events = ClusterEvents;

  // `name` is this node's name. `known` comes from disk and is passed to `adopted` at once.
  Cluster(const Settings& settings, const std::string& name, std::string new_cluster_id,
          std::optional<Registry> known, Events events);

  bool formed() const { return registry().has_value(); }
  const std::optional<Registry>& registry() const { return sync_.registry(); }
  const NodeTable& nodes() const { return nodes_; }

  // `from` is the source address of the peer's connection, or empty. It serves as the peer's
  // address until an outbound connection reaches the peer.
  void OnAnnouncement(const Announcement& announcement, int64_t wall_ms,
                      const std::string& from = "");
  // An outbound connection has reached the peer at `host`.
  void OnReached(const Announcement& announcement, const std::string& host, int64_t wall_ms);
  // Handles kPrepare, kPrepared, kRegistry and kLease.
  void OnFrame(const std::string& from, PeerFrame kind, std::string_view payload);
  // A local replica reports the leader of a partition or of kControlGroup, by replica or node id.
  void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term);
  // A local replica that leads in `term` reports its GroupMembership::settled_revision.
  void OnOwnSettled(uint32_t partition, raft::Term term, uint64_t revision);
  // A local replica reports that a move is decided. Clients wait for the new map, so this publishes
  // and announces it at once.
  void OnSlotsMoved(discovery::SlotEpoch epoch);

  // All other functions use the time of the last tick. Tick often until the cluster is formed,
  // because bootstrap promises are timed with it. Afterwards every 100 ms is enough when idle.
  void Tick(uint64_t monotonic_ms, int64_t wall_ms);
  // The monotonic time of the next work that is known now. 0 means at once.
  uint64_t next_tick_ms() const {
    return announce_soon_ || topology_changed_ ? 0 : last_round_ms_ + kAnnounceEveryMs;
  }

  // These return the reason if the request is refused. Forget moves a node's replicas away and then
  // removes the node. Drain moves them away but keeps the node a member. Undrain reverses Drain.
  std::optional<std::string> Forget(std::string_view name);
  std::optional<std::string> Drain(std::string_view name);
  std::optional<std::string> Undrain(std::string_view name);
  // Removes members that are gone for good, with whatever only they have. Returns what is lost, or
  // the reason for a refusal. The members stay until IsGivingUp turns false.
  std::expected<std::string, std::string> GiveUp(const std::vector<std::string>& names);
  bool IsGivingUp(std::string_view name) const {
    return requests_.Contains(RequestKind::kGiveUp, name);
  }
  // A node is drained once it holds no replica or, if disconnected, once no group depends on it.
  enum class Drained { kYes, kNotYet, kCancelled };
  Drained IsDrained(std::string_view name) const;
  RebalanceProgress Progress() const;
  Healer& healer() { return healer_; }
  LeaderBalancer& balancer() { return balancer_; }
  // Returns the reason if the request is refused. Once `resizing` is false again, `resized` says
  // whether the registry has it.
  std::optional<std::string> Resize(const ResizeRequest& request);
  bool resizing() const { return requests_.resize().has_value(); }
  bool resized() const { return requests_.resize_granted(); }
  const ResizeProgress& SlotProgress() const;  // It needs a registry.

  // Announces this node's Fitness. An unfit node hands its leaderships over to fitter peers.
  void SetUnfit(Unfit unfit);
  // Sets the largest partition size that this node allows. The next announcement carries it.
  void SetMemory(const MemoryShares& memory);
  void SetMeasures(NodeMeasures measures);
  // Makes the next tick send an announcement.
  void AnnounceSoon() { announce_soon_ = true; }

  // Whether this node, which has no cluster yet, has found one to join.
  bool SeesCluster() const { return bootstrap_.SeesCluster(); }
  // Whether the leader of every partition and its address are known, so clients can be redirected.
  bool KnowsLeaders() const;
  // Counts the partitions whose members are not known to match their placement, for INFO.
  size_t UnsettledPartitions() const;

 private:
  using RequestKind = OperatorRequests::Kind;
  static constexpr uint64_t kAnnounceEveryMs = 250;

  void RecordLeader(uint32_t partition, raft::NodeId leader, raft::Term term);
  void RunRound();
  void FormIfAgreed(const std::optional<Registry>& agreed);
  void OnRegistryChanged();
  void PublishTopology();
  bool CompleteMoves(const Announcement& announcement);
  void WarnOfIdleNodes();
  void ChooseWeighedPatterns();
  std::optional<std::string> AddRequest(RequestKind kind, std::string_view name);
  std::optional<std::string> AddUnlessRefused(RequestKind kind, std::string_view name,
                                              std::optional<std::string> refusal);
  const ControlFacts& Facts() const { return facts_.Collect(*registry(), now_ms_).facts; }

  const Settings& settings_;
  const Events events_;
  RegistrySync sync_;
  NodeTable nodes_;
  LeaderTable leaders_;
  OperatorRequests requests_;
  OutageWatch outages_;
  SlotState slots_;
  mutable FactCollector facts_;  // Queries refresh its cache.
  ClusterBootstrap bootstrap_;
  ControlLoop control_;
  Healer healer_;
  LeaderBalancer balancer_;
  Announcer announcer_;
  mutable ResizeProgress slot_progress_;
  mutable uint64_t slot_progress_version_ = 0;  // That of the facts.
  size_t idle_nodes_ = 0;                       // As last logged.
  std::vector<std::string> weighed_patterns_;
  uint64_t now_ms_ = 0;
  uint64_t last_round_ms_ = 0;
  bool topology_changed_ = true;
  bool announce_soon_ = true;
  bool published_formed_ = false;
};

}  // namespace server
