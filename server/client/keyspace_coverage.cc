#include "server/client/keyspace_coverage.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/client/routing.h"

namespace server {
namespace {

bool ListsKeys(Verb verb) { return verb == Verb::kScanKeys || verb == Verb::kListKeys; }
bool FlushesKeys(Verb verb) { return verb == Verb::kFlushAll || verb == Verb::kFlushDatabase; }

// GLIDE expects the scan of a replica to return all keys of its masters.
bool ScansAsReplica(const Session& session, Verb verb) {
  return verb == Verb::kScanKeys && session.origin.replica_port;
}

// A client with this map sends nothing to the partition's leader.
bool HasUnknownLeader(const ShardState& state, const ShownMap& map, uint32_t partition) {
  const PartitionPlacement* placement = state.PlacementOf(partition);
  return placement != nullptr && placement->leader != raft::kNobody &&
         placement->leader != state.topology->self && !map.Names(placement->leader);
}

// A flush empties whole partitions, so it cannot follow a part of one.
bool WouldFlushPartOfPartition(const ShardState& state, const ShownMap& map) {
  for (uint32_t id = 0; id < state.partitions(); ++id) {
    if (!HasUnknownLeader(state, map, id)) continue;
    const discovery::SlotSet& slots = state.partition_map.SlotsOf(id);
    const discovery::SlotSet foreign = slots.Without(map.own);
    if (!foreign.empty() && foreign != slots) return true;
  }
  return false;
}

std::string ClientOf(const Session& session) {
  return MapsOfClients::ClientOf(ClientOrigin::HostOf(session.origin.address),
                                 session.info.library_name);
}

// Nullopt for a connection that has asked, because its own map is better evidence.
std::optional<MapsOfClients::Maps> MapsOfClient(const ShardState& state, const Session& session) {
  if (session.expects.slots.has_asked) return std::nullopt;
  return state.counters.maps_of_clients.Find(ClientOf(session), state.time.wall_ms);
}

// Names only the masters that are in every map by which the client may send.
ShownMapPtr MapToListBy(const ShardState& state, const Session& session) {
  const ShownMapPtr& own = session.expects.slots.map;
  std::optional<MapsOfClients::Maps> maps = MapsOfClient(state, session);
  if (!maps) return own;
  if (own) std::erase_if(maps->known_masters, [&](raft::NodeId id) { return !own->Names(id); });
  return std::make_shared<const ShownMap>(
      ShownMap{.own = {}, .others = std::move(maps->known_masters)});
}

// Not null if a library has got an outdated map, has connected in its time, and has got none since.
// A refusal would not do, because GLIDE repeats the flush at the same nodes.
ShownMapPtr MapToFlushBy(const ShardState& state, const Session& session) {
  const ShownMapPtr& own = session.expects.slots.map;
  if (!own || !own->LacksMasterOf(*state.shown_map) || session.info.library_name.empty())
    return nullptr;
  const std::optional<MapsOfClients::Maps> maps = MapsOfClient(state, session);
  if (!maps || maps->last->others != own->others) return nullptr;
  return WouldFlushPartOfPartition(state, *maps->last) ? nullptr : maps->last;
}

bool IsOutdated(const ShardState& state, const Session& session, Verb verb) {
  const ConnectionMap& known = session.expects.slots;
  const ShownMap& now = *state.shown_map;
  const bool lacks_master = known.map && known.map->LacksMasterOf(now);
  if (verb == Verb::kCountKeys) return known.has_asked && lacks_master;
  if (known.has_asked)
    return lacks_master || (known.map && !now.own.Without(known.map->own).empty());
  if (lacks_master) return MapToFlushBy(state, session) == nullptr;
  const std::optional<MapsOfClients::Maps> maps = MapsOfClient(state, session);
  return maps && maps->last->LacksMasterOf(now);
}

}  // namespace

KeyspaceCoverage::KeyspaceCoverage(const ShardState& state, const Session& session, Verb verb,
                                   bool is_forwarded)
    : topology_count_(session.expects.slots.topology_count) {
  if (is_forwarded || verb == Verb::kSwapDatabases || ScansAsReplica(session, verb)) {
    kind_ = Kind::kWhole;
  } else if (ListsKeys(verb)) {
    kind_ = Kind::kList;
    map_ = MapToListBy(state, session);
  } else if (FlushesKeys(verb)) {
    kind_ = Kind::kFlush;
    map_ = MapToFlushBy(state, session);
  }
}

bool KeyspaceCoverage::Covers(const ShardState& state, uint32_t partition) const {
  const discovery::SlotSet& slots = state.partition_map.SlotsOf(partition);
  if (state.PlacementOf(partition) == nullptr || slots.empty()) return false;
  if (kind_ == Kind::kWhole || state.Leads(partition)) return true;
  if (kind_ == Kind::kLed) return false;  // Clients add up the counts, so no key may count twice.
  // During an election, the map names a replica in place of the leader.
  if (state.shown_map && state.shown_map->own.Contains(slots.ranges().front().first)) return true;

  const bool is_missed = map_ && HasUnknownLeader(state, *map_, partition);
  if (kind_ == Kind::kFlush) return is_missed && slots.Without(map_->own).empty();
  return is_missed ||
         (partition < state.led_until.size() && state.led_until[partition] > topology_count_);
}

bool RefusesOutdatedMap(const ShardState& state, Session& session, const Command& command) {
  const Verb verb = command.verb();
  if (!FlushesKeys(verb) && verb != Verb::kCountKeys) return false;
  if (!state.shown_map || state.partitions() == 1 || session.multi.open ||
      Forwards(state, session) || !IsOutdated(state, session, verb))
    return false;
  // Libraries repeat a command only a few times, so a node must not refuse it for each reason.
  session.expects.slots = state.MapOfNewConnection();
  state.counters.maps_of_clients.Inform(ClientOf(session), state.shown_map, state.time.wall_ms);
  return true;
}

}  // namespace server
