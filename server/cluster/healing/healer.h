// One node's part in healing: it measures how long members have been missing, holds the node's
// lease, and reports what the cluster does. The decisions are in rebuild_rules.h and cache_rules.h.
//
// Every node measures, and not only the controller, so that a change of the control group's leader
// does not restart the wait for heal-after.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/api/healing_status.h"
#include "server/cluster/healing/node_lease.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/placement/fact_collector.h"

namespace server {

class Healer {
 public:
  Healer(const Settings& settings, const std::optional<Registry>& registry, NodeTable& nodes,
         FactCollector& facts, const ClusterEvents& events)
      : settings_(settings),
        registry_(registry),
        nodes_(nodes),
        facts_(facts),
        events_(events),
        lease_(settings, registry, nodes, events) {}

  // Needs a registry. Returns true if the node should announce itself now.
  bool Tick(uint64_t now_ms, int64_t wall_ms);
  NodeLease& lease() { return lease_; }

  // CLUSTER MAINTENANCE; 0 ends it. Returns the reason if it is refused.
  std::optional<std::string> RequestMaintenance(uint64_t seconds);
  // Nullopt while that request is pending, and then its error or nothing.
  std::optional<std::string> MaintenanceOutcome() const;

  const HealingStatus& status() const { return status_; }  // At most a quarter of a second old.
  bool AreReplicasFilled() const;                          // See rebuild_rules.h. Needs a registry.

 private:
  void Survey(HealingReport& report);
  void UpdateStatus();

  const Settings& settings_;
  const std::optional<Registry>& registry_;
  NodeTable& nodes_;
  FactCollector& facts_;
  const ClusterEvents& events_;
  NodeLease lease_;
  uint64_t now_ms_ = 0;
  uint64_t wall_ms_ = 0;
  uint64_t surveyed_ms_ = 0;
  MaintenanceWindow requested_;
  uint64_t request_deadline_ms_ = 0;
  std::map<raft::NodeId, uint64_t> restarting_until_ms_;
  HealingStatus status_;
  uint64_t status_version_ = 0;  // Of the facts.
};

}  // namespace server
