// The partitions for which a node answers a command on all keys (docs/internals/one-redis.md).
//
// A client of Redis Cluster sends such a command to the masters of its map, and gets no MOVED if
// the map is outdated. The node then covers what the client would miss, or refuses the command.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/api/session.h"
#include "server/api/shard_state.h"

namespace server {

class KeyspaceCoverage {
 public:
  // `is_forwarded`: the command covers the whole cluster.
  KeyspaceCoverage(const ShardState& state, const Session& session, Verb verb, bool is_forwarded);

  bool Covers(const ShardState& state, uint32_t partition) const;
  // Whether the calls go to other leaders in any view.
  bool forwards() const { return kind_ != Kind::kLed; }

 private:
  enum class Kind { kWhole, kLed, kList, kFlush };

  Kind kind_ = Kind::kLed;
  ShownMapPtr map_;  // By which it covers masters that the client does not know. Null: none.
  uint64_t topology_count_;  // When the connection got its map.
};

// Returns true if the command must get kOutdatedMapError. The client then counts as informed, so a
// repetition passes.
bool RefusesOutdatedMap(const ShardState& state, Session& session, const Command& command);

// Libraries answer CLUSTERDOWN by loading the map again.
inline constexpr std::string_view kOutdatedMapError =
    "CLUSTERDOWN The masters have changed. Load the slot map again, and repeat the command";

}  // namespace server
