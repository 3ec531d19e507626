// The slot maps that clients of Redis Cluster may hold. Commands on all keys name no slot, so no
// MOVED corrects an outdated map; see server/client/keyspace_coverage.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "discovery/slot_set.h"
#include "raft/core/types.h"

namespace server {

// What a map says about this node and the other masters.
struct ShownMap {
  discovery::SlotSet own;
  std::vector<raft::NodeId> others;  // Sorted.
  bool has_all_leaders = false;      // Otherwise it names replicas in their place.
  bool operator==(const ShownMap&) const = default;

  bool Names(raft::NodeId master) const;
  bool LacksMasterOf(const ShownMap& other) const;
};
using ShownMapPtr = std::shared_ptr<const ShownMap>;

// A connection's map: the last one that it has asked for, or else the one in force when it began.
struct ConnectionMap {
  ShownMapPtr map = {};         // Null if it began during an election.
  uint64_t topology_count = 0;  // That of ShardState at the time.
  bool has_asked = false;
};

// The maps that this node has sent to each host, because a pool asks on one connection and sends
// its commands on others. Any thread may use it.
class MapsOfHosts {
 public:
  struct Maps {
    ShownMapPtr last;
    ShownMapPtr smallest;     // All later ones had more masters. Another program may still hold it.
    int64_t smallest_ms = 0;  // When it was last sent, in Unix time.
    int64_t last_ms = 0;
  };

  void Add(const std::string& host, const ShownMapPtr& map, int64_t now_ms);
  std::optional<Maps> Find(const std::string& host) const;
  void Forget(const std::string& host);

 private:
  static constexpr size_t kHostsMax = 16'384;  // Then the host that has asked first is forgotten.

  mutable std::mutex mutex_;
  std::map<std::string, Maps> hosts_;
};

}  // namespace server
