// Runs the controller while this node leads the control group, and commits its edits one at a time.
// While the group has no leader, it checks whether this node has to recover it.
// All functions need a registry.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/lifetime.h"
#include "server/cluster/cluster_events.h"
#include "server/cluster/membership/registry_sync.h"
#include "server/cluster/placement/controller.h"
#include "server/cluster/placement/fact_collector.h"

namespace server {

class ControlLoop {
 public:
  ControlLoop(raft::NodeId self, RegistrySync& sync, FactCollector& facts,
              const ClusterEvents& events)
      : self_(self), sync_(sync), facts_(facts), events_(events) {}

  void Tick(uint64_t now_ms);
  RebalanceProgress Progress(uint64_t now_ms) const;

 private:
  void RecoverControlGroup(uint64_t now_ms);
  void Log(const Decision& decision);
  void Commit(const Registry& next, uint64_t now_ms);

  const raft::NodeId self_;
  RegistrySync& sync_;
  FactCollector& facts_;
  const ClusterEvents& events_;
  // The placement that this node works towards as the leader. It is valid for target_revision_
  // only, because another leader's edits may have had a different target.
  mutable TargetCache target_;
  uint64_t target_revision_ = 0;
  // An estimate of another leader's target, for Progress.
  mutable TargetCache estimate_;
  mutable uint64_t estimate_revision_ = 0;
  mutable uint64_t estimate_kept_until_ms_ = 0;
  uint64_t idle_facts_version_ = 0;  // These facts called for no edit.
  uint64_t edit_deadline_ms_ = 0;    // The next edit waits until then.
  std::set<std::string> logged_;     // Each refusal is logged once.
  base::Lifetime lifetime_;
};

}  // namespace server
