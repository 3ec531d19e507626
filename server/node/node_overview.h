// This node's part of OVERVIEW: its report on itself, its rates, its last hour, and the events that
// it has seen. It runs on the home shard, and reads only counters that exist anyway.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "server/commands/overview/busy_watch.h"
#include "server/commands/overview/overview_api.h"
#include "server/commands/overview/timeline.h"
#include "server/info/probes.h"
#include "server/info/stats_sampler.h"
#include "server/node/pending_tasks.h"
#include "server/node/rebalancing.h"

namespace server {

class NodeOverview {
 public:
  struct Parts {
    ShardGroup& shards;
    const NodeStatus& status;
    const Membership& membership;
    const NodeDefinitions& definitions;
    Probes& probes;
  };

  explicit NodeOverview(const Parts& node) : node_(node), sampler_(node.shards) {}

  void Tick(uint64_t monotonic_ms);
  StatsSampler& sampler() { return sampler_; }  // INFO reads it too.
  // See OverviewApi for these three.
  void Answer(const overview::Question& question, const std::function<void(std::string)>& done);
  overview::ClusterFacts DescribeCluster() const;
  overview::Gauges ReadGauges() const;

 private:
  overview::ClusterFacts RegistryFacts() const;  // Without the progress of moves, which costs more.
  overview::NodeFacts ProcessFacts() const;
  void ReportStatus(const std::function<void(std::string)>& done);
  void WatchProgress();
  void TakeSample(uint64_t time_ms);
  void FindEvents(uint64_t now_ms);
  void HandOverFor(const overview::Question& question) const;

  const Parts node_;
  StatsSampler sampler_;
  PendingTasks pending_{node_.shards};
  uint64_t started_ms_ = 0;
  uint64_t ticked_ms_ = 0;
  overview::Sample totals_;  // Since the start, as of the last sample.
  std::deque<overview::Sample> samples_;
  overview::BusyWatch busy_;
  overview::EventFinder finder_;
  uint64_t found_version_ = 0;  // Changes with the inputs of finder_, other than the topology.
  TopologyPtr found_topology_;
  std::deque<overview::Event> events_;  // Newest first.
};

}  // namespace server
