#include "server/api/shard_state.h"

#include "server/partition/replica/replica_id.h"
#include "server/platform/config/settings.h"

namespace server {

bool ShardState::ServesOnHomeShard() const {
  if (!clustered()) return true;
  if (!topology->formed)
    return settings->partitions_auto ? settings->prefers_one_partition()
                                     : settings->partitions == 1;
  return partitions() == 1 || (settings->one_redis() && partitions() <= topology->nodes.size());
}

const PartitionPlacement* ShardState::PlacementOf(uint32_t partition) const {
  if (partition == kControlGroup) return &topology->control;
  return partition < topology->partitions.size() ? &topology->partitions[partition] : nullptr;
}

bool ShardState::Leads(uint32_t partition) const {
  const PartitionPlacement* placement = PlacementOf(partition);
  return placement != nullptr && placement->leader == topology->self;
}

std::string ShardState::MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const {
  const ClusterNode* node = topology->Find(NodeOf(leader));
  if (node == nullptr || !node->has_address()) return "";
  const EndpointType type = settings->cluster_preferred_endpoint_type;
  // Without a host, the client uses the one that it is connected to.
  std::string host;
  if (type != EndpointType::kUnknown) host = EndpointHost(*node, type == EndpointType::kHostname);
  return "MOVED " + std::to_string(slot) + " " + host + ":" +
         std::to_string(node->SlotPortFor(encrypted));
}

}  // namespace server
