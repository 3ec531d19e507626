#include "server/client/keyspace_coverage.h"

#include <optional>
#include <string>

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

bool IsConnectionOutdated(const ShardState& state, const Session& session, Verb verb) {
  const ConnectionMap& known = session.expects.slots;
  if (!known.map || ListsKeys(verb)) return false;
  const ShownMap& now = *state.shown_map;
  const bool lacks_master = known.map->LacksMasterOf(now);
  if (known.has_asked)
    return lacks_master || (FlushesKeys(verb) && !now.own.Without(known.map->own).empty());
  if (!lacks_master || !FlushesKeys(verb)) return false;
  // A library has connected by the map of that time, and GLIDE would repeat a refused flush without
  // loading another. A person at redis-cli has seen no map.
  return session.info.library_name.empty() || WouldFlushPartOfPartition(state, *known.map);
}

// Only for a connection that says nothing about the map by which its client sends.
bool IsHostOutdated(const ShardState& state, const Session& session, Verb verb) {
  const ConnectionMap& known = session.expects.slots;
  const ShownMap& now = *state.shown_map;
  if (verb == Verb::kCountKeys || known.has_asked || (known.map && known.map->LacksMasterOf(now)))
    return false;
  const std::optional<MapsOfHosts::Maps> maps =
      state.counters.maps_of_hosts.Find(ClientOrigin::HostOf(session.origin.address));
  if (!maps) return false;
  if (FlushesKeys(verb)) return maps->last->LacksMasterOf(now);
  // An older connection lists all that the node has led since.
  return maps->smallest->LacksMasterOf(now) && session.info.created_ms >= maps->smallest_ms;
}

}  // namespace

KeyspaceCoverage::KeyspaceCoverage(const Session& session, Verb verb, bool is_forwarded)
    : known_(session.expects.slots) {
  if (is_forwarded || verb == Verb::kSwapDatabases || ScansAsReplica(session, verb)) {
    kind_ = Kind::kWhole;
  } else if (ListsKeys(verb)) {
    kind_ = Kind::kList;
  } else if (FlushesKeys(verb)) {
    kind_ = Kind::kFlush;
  }
}

bool KeyspaceCoverage::Covers(const ShardState& state, uint32_t partition) const {
  const discovery::SlotSet& slots = state.partition_map.SlotsOf(partition);
  if (state.PlacementOf(partition) == nullptr || slots.empty()) return false;
  if (kind_ == Kind::kWhole || state.Leads(partition)) return true;
  if (kind_ == Kind::kLed) return false;  // Clients add up the counts, so no key may count twice.
  // During an election, the map names a replica in place of the leader.
  if (state.shown_map && state.shown_map->own.Contains(slots.ranges().front().first)) return true;

  const bool is_missed = known_.map && HasUnknownLeader(state, *known_.map, partition);
  if (kind_ == Kind::kFlush) return is_missed && slots.Without(known_.map->own).empty();
  return is_missed ||
         (partition < state.led_until.size() && state.led_until[partition] > known_.topology_count);
}

bool RefusesOutdatedMap(const ShardState& state, Session& session, const Command& command) {
  const Verb verb = command.verb();
  if (!ListsKeys(verb) && !FlushesKeys(verb) && verb != Verb::kCountKeys) return false;
  if (!state.shown_map || state.partitions() == 1 || session.multi.open ||
      Forwards(state, session) || ScansAsReplica(session, verb))
    return false;
  if (IsConnectionOutdated(state, session, verb)) {
    session.expects.slots = state.MapOfNewConnection();
  } else if (!IsHostOutdated(state, session, verb)) {
    return false;
  }
  // Libraries repeat a command only a few times, so a node must not refuse it for each reason.
  state.counters.maps_of_hosts.Forget(ClientOrigin::HostOf(session.origin.address));
  return true;
}

}  // namespace server
