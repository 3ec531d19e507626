// The samples and events of OVERVIEW: how a node derives them, and how those of all nodes combine.
// These functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "server/api/topology.h"
#include "server/commands/overview/facts.h"

namespace server::overview {

void AddSample(const Sample& part, Sample& sum);
// The counts of both arguments run from the start of the process. The gauges are those of `after`.
Sample SampleBetween(const Sample& before, Sample after);
// Interpolates within the bucket. Returns nullopt if no command was timed.
std::optional<uint64_t> LatencyNsOf(const Sample& sample, double fraction);

// Finds events by comparing each state of the cluster with the one before.
class EventFinder {
 public:
  // The first formed topology gives no events. Their times are left unset.
  std::vector<Event> Next(const TopologyPtr& topology, const ClusterFacts& facts);

 private:
  void CompareNodes(const Topology& now, const ClusterFacts& facts, std::vector<Event>& events);

  TopologyPtr topology_;
  ClusterFacts facts_;
  std::set<raft::NodeId> down_;  // The nodes whose last event says so.
};

// Every node sees the events of the whole cluster, so `own` counts for as long as this node has
// run. The node that has run longest supplies what came before. The newest event comes first.
std::vector<Event> JoinEvents(const NodeEventList& own, const std::vector<NodeEventList>& others);

}  // namespace server::overview
