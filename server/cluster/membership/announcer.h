// Builds and sends this node's announcement. It updates one Announcement in place, so that an idle
// node neither allocates nor walks the partitions.
#pragma once

#include <cstdint>
#include <optional>

#include "server/cluster/cluster_events.h"
#include "server/cluster/leaders/leader_table.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/operator_requests.h"
#include "server/cluster/placement/slot_state.h"
#include "server/platform/config/settings.h"

namespace server {

class Announcer {
 public:
  Announcer(const Settings& settings, const NodeTable& nodes, LeaderTable& leaders,
            const OperatorRequests& requests, const SlotState& slots, const ClusterEvents& events)
      : settings_(settings),
        nodes_(nodes),
        leaders_(leaders),
        requests_(requests),
        slots_(slots),
        events_(events) {}

  void Announce(const std::optional<Registry>& registry);
  // Returns true if it differs much from what was last announced.
  bool SetMemory(const MemoryShares& memory);

 private:
  void DescribeSelf();
  bool HasNewcomer() const;  // A connected peer belongs to no cluster.
  void ListReachablePeers(const std::optional<Registry>& registry);
  void ListLeaderships();

  const Settings& settings_;
  const NodeTable& nodes_;
  LeaderTable& leaders_;
  const OperatorRequests& requests_;
  const SlotState& slots_;
  const ClusterEvents& events_;
  Announcement announcement_;
  MemoryShares memory_;
  uint64_t leaders_version_ = 0;  // The version that announcement_.leads was computed from.
};

}  // namespace server
