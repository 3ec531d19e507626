// Builds the controller's input from this node's view of the cluster. The result is cached until a
// source changes, so an idle node does not walk the partitions.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/cluster/leaders/leader_table.h"
#include "server/cluster/leaders/outage_watch.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/operator_requests.h"
#include "server/cluster/placement/controller.h"
#include "server/cluster/placement/slot_state.h"
#include "server/platform/config/settings.h"

namespace server {

class FactCollector {
 public:
  struct Collected {
    ControlFacts facts;
    size_t unsettled_partitions = 0;
    uint64_t version = 0;  // Increases whenever `facts` changes, which every new registry causes.
  };

  FactCollector(const Settings& settings, const NodeTable& nodes, const LeaderTable& leaders,
                const OperatorRequests& requests, const OutageWatch& outages,
                const SlotState& slots, const ClusterEvents& events)
      : settings_(settings),
        nodes_(nodes),
        leaders_(leaders),
        requests_(requests),
        outages_(outages),
        slots_(slots),
        events_(events) {}

  // The result is valid until the next call.
  const Collected& Collect(const Registry& registry, uint64_t now_ms);

 private:
  using NodeIds = std::set<raft::NodeId>;
  struct Sources {
    uint64_t version = 0;  // The sum of their versions, which only increase.
    size_t moves_max = 0;
    std::vector<LostReplica> lost;
    std::vector<StrandedReplica> stranded;
    int64_t partition_size_max = 0;
    bool map_is_known = false;
    Calm calm = Calm::kNo;
    KeepTogether together = {};
    bool operator==(const Sources&) const = default;
  };

  NodeFacts FactsOf(const NodeTable::Entry& entry, const Registry& registry, uint64_t now_ms);
  void AddLeaders(ControlFacts& facts, const Registry& registry, const NodeIds& removed,
                  uint64_t now_ms);
  void AddSlots(ControlFacts& facts, const Registry& registry) const;
  Calm CalmOf(const Registry& registry, uint64_t now_ms);
  bool IsMapKnown(const Registry& registry, uint64_t now_ms);
  void AddRequests(ControlFacts& facts, const NodeIds& removed) const;

  const Settings& settings_;
  const NodeTable& nodes_;
  const LeaderTable& leaders_;
  const OperatorRequests& requests_;
  const OutageWatch& outages_;
  const SlotState& slots_;
  const ClusterEvents& events_;
  Sources sources_;
  bool timeout_pending_ = false;  // The passage of time alone will change the facts.
  Collected collected_;
  uint64_t revision_ = 0;
  uint64_t revision_since_ms_ = 0;
  uint64_t leaders_version_ = 0;
  uint64_t leaders_since_ms_ = 0;
  uint64_t map_version_ = 0;
  uint64_t map_revision_ = 0;                   // The first that this node saw with map_version_.
  std::optional<uint64_t> map_known_since_ms_;  // All connected members have map_revision_.
};

}  // namespace server
