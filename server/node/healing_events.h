// Connects a Cluster's healing to the shards.
#pragma once

#include "server/cluster/cluster_events.h"
#include "server/platform/config/settings.h"
#include "server/shard/shard_group.h"

namespace server {

// Sets `lease`, `busy` and `room`. The first two arguments must outlive the events.
void AddHealingEvents(const Settings& settings, ShardGroup& shards, ClusterEvents& events);

// Makes the partitions ignore the nodes that the registry has fenced.
void IgnoreFencedNodes(const Registry& registry, ShardGroup& shards);

}  // namespace server
