// Measures the partitions that a shard leads, for the controller (cluster/placement/measures.h).
#pragma once

#include <cstdint>
#include <map>

#include "server/partition/host/host_table.h"
#include "server/shard/node_events.h"
#include "server/shard/replicas/overload_watch.h"
#include "server/shard/replicas/slot_census.h"
#include "server/shard/shard_loop.h"
#include "server/transaction/coordinator/joined_keys.h"

namespace server {

class Coordinator;

class PartitionMeter {
 public:
  PartitionMeter(ShardLoop& loop, HostTable& hosts, ReplicaEvents& node)
      : loop_(loop), hosts_(hosts), node_(node), census_(loop, hosts) {}

  // Reports what has changed. Call it just before ShardHealth::PublishStats, which resets the
  // counts.
  void Measure(Coordinator& coordinator);

 private:
  struct Traffic {
    OverloadWatch::Period before;  // The totals at the start of this period.
    uint64_t changes_before = 0;
    uint64_t lookups = 0;
    uint64_t load = 0;  // That of the last complete period.
    OverloadWatch overload = {};
  };

  const Traffic& TrafficOf(PartitionHost& host);
  uint64_t Room() const;
  void MeasureClients();

  ShardLoop& loop_;
  HostTable& hosts_;
  ReplicaEvents& node_;
  SlotCensus census_;
  JoinedKeys joined_;
  std::map<uint32_t, Traffic> traffic_;  // By partition.
  struct ClientTotals {
    uint64_t ms = 0;
    uint64_t commands = 0;
    uint64_t sent_to_master = 0;
  };
  ClientTotals clients_;  // At the start of this period.
  NodeMeasures reported_;
  NodeMeasures measured_;  // A member, so that an idle shard does not allocate.
};

}  // namespace server
