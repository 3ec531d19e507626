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
#include <string_view>
#include <vector>

#include "discovery/slot_set.h"
#include "raft/core/types.h"

namespace server {

// What a map says about one node and the other masters.
struct ShownMap {
  discovery::SlotSet own;
  std::vector<raft::NodeId> others;  // Sorted.
  bool has_all_leaders = false;      // Otherwise it names replicas in their place.
  bool operator==(const ShownMap&) const = default;

  bool Names(raft::NodeId master) const;
  bool LacksMasterOf(const ShownMap& other) const;

  std::string Encode() const;  // For the node that it is about. It omits `has_all_leaders`.
  static std::optional<ShownMap> Decode(std::string_view bytes);
};
using ShownMapPtr = std::shared_ptr<const ShownMap>;

// A connection's map: the last one that it has asked for, or else the one in force when it began.
struct ConnectionMap {
  ShownMapPtr map = {};         // Null if it began during an election.
  uint64_t topology_count = 0;  // That of ShardState at the time.
  bool has_asked = false;
};

// The maps that any node has sent to each client, because a library asks on one connection and
// sends its commands on others. Any thread may use it.
class MapsOfClients {
 public:
  struct Maps {
    ShownMapPtr last;
    // The other masters that all its recent maps name. A second program may hold any of those.
    std::vector<raft::NodeId> known_masters;
  };

  // A client is all connections of one library from one host.
  static std::string ClientOf(const std::string& host, std::string_view library);

  // `sent_at` is ShardState::topology_count if this node has sent the map. Returns false if it had
  // sent the client's last map at the same count, so that the other nodes know it already.
  bool Add(const std::string& client, ShownMapPtr map, std::optional<uint64_t> sent_at,
           int64_t now_ms);
  std::optional<Maps> Find(const std::string& client, int64_t now_ms) const;
  // The client has been told to load the map again, and counts as if it had got `current`.
  void Inform(const std::string& client, ShownMapPtr current, int64_t now_ms);

  static constexpr int64_t kRecentMs = 10 * 60'000;  // After the client has got another map.

 private:
  static constexpr size_t kClientsMax = 16'384;  // Then the one that has asked first is forgotten.

  struct Entry {
    ShownMapPtr last;
    std::optional<uint64_t> sent_at;
    int64_t last_ms = 0;
    std::vector<raft::NodeId> earlier_masters;  // Those that all earlier, recent maps name.
    int64_t earlier_until_ms = 0;

    std::vector<raft::NodeId> KnownMasters(int64_t now_ms) const;
    void Replace(ShownMapPtr map, int64_t now_ms);
  };

  mutable std::mutex mutex_;
  std::map<std::string, Entry> clients_;
};

}  // namespace server
