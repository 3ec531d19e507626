// One round of the controller's decisions. Each rule is a function that makes a small edit of
// next().
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/cluster/placement/controller.h"

namespace server {

class Round {
 public:
  Round(const Registry& registry, const ControlFacts& facts);

  const Registry& registry() const { return registry_; }  // As the round found it.
  const ControlFacts& facts() const { return facts_; }
  Registry& next() { return next_; }
  const Registry& next() const { return next_; }

  const NodeFacts* FactsOf(const RegistryNode& node) const;  // Null if the node is unknown.
  // These three accept the id of a node or of a replica.
  bool IsConnected(raft::NodeId node) const;
  bool IsLeaving(raft::NodeId node) const;
  bool IsDead(raft::NodeId node) const;  // Leaving and disconnected.

  bool HasLeader(uint32_t group) const { return facts_.settled.contains(group); }
  bool IsTouched(uint32_t group) const { return touched_.contains(group); }  // By this round.
  // Whether the group has committed the configuration that its placement asks for.
  bool IsSettled(uint32_t group) const;
  // A replica whose node died before it became a voter keeps its group unsettled.
  bool IsStuckOn(uint32_t group, raft::NodeId replica) const;
  // Returns a warning if fewer nodes remain than the replication factor.
  std::string UnderReplicationWarning() const;

  // See GroupPlacement::Replace.
  void Change(uint32_t group, raft::NodeId from, raft::NodeId to);
  // Replaces the replica `out` with one on the node `in`, or takes a first step towards that.
  // Either may be kNobody. Returns whether the placement has changed.
  bool Move(uint32_t group, raft::NodeId out, raft::NodeId in);
  void ForEachGroup(const std::function<void(uint32_t, GroupPlacement&)>& visit);
  // Drops the past generations of a removed node, whose id is never reused.
  void Forget(raft::NodeId node);
  void Log(std::string why) { why_.push_back(std::move(why)); }

  Decision Finish(uint64_t revision);

 private:
  const Registry& registry_;
  const ControlFacts& facts_;
  Registry next_;
  std::unordered_map<raft::NodeId, const NodeFacts*> by_id_;
  std::set<uint32_t> touched_;
  std::vector<std::string> why_;
};

}  // namespace server
