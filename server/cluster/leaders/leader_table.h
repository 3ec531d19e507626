// The newest known leader and term of every Raft group. `partition` may be kControlGroup.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/api/topology.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/registry.h"

namespace server {

class LeaderTable {
 public:
  enum class Update { kNone, kSteppedDown, kLeadsHere, kOther };

  explicit LeaderTable(raft::NodeId self) : self_(self) {}

  const std::vector<PartitionPlacement>& partitions() const { return partitions_; }
  const PartitionPlacement& control() const { return control_; }
  const PartitionPlacement* Find(uint32_t partition) const;  // Null if there is no such group.
  // Increases with every change and every new registry. Callers use it to cache results.
  uint64_t version() const { return version_; }

  // Whether this node leads the group. A lost replica does not lead, because its host is closed.
  bool LeadsHere(uint32_t partition) const;
  std::vector<Leadership> OwnLeaderships() const;

  void SetRegistry(const Registry& registry);
  void OnLocalReport(uint32_t partition, raft::NodeId leader, raft::Term term);
  // `leader` is a node id. Outdated and repeated reports are ignored.
  Update OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term);
  // Call this with each round of announcements. A recovered group
  // may reuse terms, so a report from before the recovery can hide its leader. A claim that stands
  // alone for seconds therefore replaces a higher term. Returns such claims.
  std::vector<Leadership> Review(const NodeTable& nodes, const Registry& registry);
  bool OnOwnSettled(const Leadership& settled);  // Returns whether anything changed.
  void SetLost(const std::vector<LostReplica>& lost);

 private:
  const raft::NodeId self_;
  std::vector<PartitionPlacement> partitions_;
  PartitionPlacement control_;
  std::map<uint32_t, raft::NodeId>
      recreated_;                  // Per group, the replica that it was recovered from.
  std::vector<uint64_t> founded_;  // Founding::revision, by partition.
  std::map<uint32_t, Leadership> own_settled_;
  std::map<uint32_t, raft::Term> own_claims_;  // As the local replicas have last reported.
  std::map<uint32_t, int> hidden_;  // For how many reviews a higher term has hidden a claim.
  std::vector<LostReplica> lost_;   // As last announced.
  uint64_t version_ = 1;
  uint64_t reviewed_version_ = 0;  // That of both tables.
};

}  // namespace server
