#include "server/client/routing.h"

#include "server/call/key_positions.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server {

uint32_t OwnPartition(const ShardState& state, const HostTable& hosts) {
  uint32_t own = 0;
  for (uint32_t partition = state.partitions(); partition-- > 0;) {
    if (!state.Leads(partition)) continue;
    own = partition;
    if (hosts.Find(partition) != nullptr) break;
  }
  return own;
}

std::optional<Destination> DestinationOf(const ShardState& state, const HostTable& hosts,
                                         KeyScope scope, const Command& command, Args args) {
  Destination to;
  if (scope == KeyScope::kAll) return to;
  bool combinable = true;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    const uint16_t slot = state.partition_map.SlotOf(key);
    if (to.has_keys && !MayCombine(scope, state.partition_map, slot, to.slot)) combinable = false;
    to.slot = slot;
    to.has_keys = true;
  });
  to.spans = MaySpan(scope) && (!combinable || UsesUnnamedKeys(command, args));
  if (!combinable && !to.spans) return std::nullopt;
  // Malformed arguments yield no key either, and any partition can refuse them.
  to.partition =
      to.has_keys ? state.partition_map.PartitionOf(to.slot) : OwnPartition(state, hosts);
  if (!to.has_keys) to.slot = state.partition_map.FirstSlot(to.partition);
  return to;
}

Route RouteOf(const ShardState& state, const HostTable& hosts, const Session& session,
              const Command& command, Args args) {
  const KeyScope scope = ScopeOf(state, session);
  const bool may_span = MaySpan(scope);
  if (command.Has(kAllKeys) && scope != KeyScope::kAll) {
    // A partition without a keyspace cannot take part in a transaction.
    const bool mends =
        command.verb() == Verb::kFlushAll && !state.counters.shortages.FirstCause().empty();
    const bool atomic = command.verb() == Verb::kSwapDatabases
                            ? state.partitions() > 1
                            : may_span && command.Has(kWrite) && !mends;
    return {atomic ? Route::Kind::kAcross : Route::Kind::kAllPartitions, {.spans = true}};
  }
  const std::optional<Destination> to = DestinationOf(state, hosts, scope, command, args);
  const bool may_split =
      command.Has(kEachKey) && state.settings->forwards() && !session.origin.redis_cluster;
  const std::string_view error =
      to || may_split ? ClusterRefusal(state, session, command) : kCrossSlotError;
  if (!error.empty()) return {.kind = Route::Kind::kRefused, .error = error};
  if (!to) return {Route::Kind::kByKey};
  if (to->spans) return {Route::Kind::kAcross, *to};
  if (!IsScript(command)) return {Route::Kind::kPartition, *to};
  if (may_span) return {Route::Kind::kScript, *to};
  return {!to->has_keys && scope != KeyScope::kAll ? Route::Kind::kKeylessScript
                                                   : Route::Kind::kPartition,
          *to};
}

std::optional<Destination> Reroute(const ShardState& state, const HostTable& hosts,
                                   const Session& session, Destination before, Deferred& command) {
  const discovery::PartitionMap& map = state.partition_map;
  const KeyScope scope = ScopeOf(state, session);
  Destination to = before;
  if (auto& rerouted = command.call ? command.call : command.local_call) {
    to = {};
    PartitionCall call = *rerouted;
    for (const PartitionCall::Step& step : call.steps) {
      if (step.command == nullptr) continue;
      const auto its = DestinationOf(state, hosts, scope, *step.command, step.views());
      if (!its || (step.command->Has(kAllKeys) && scope == KeyScope::kSlot)) return std::nullopt;
      const bool spans = to.spans || its->spans ||
                         (to.has_keys && its->has_keys && its->partition != to.partition);
      if (!to.has_keys) to = *its;
      to.spans = spans;
    }
    if (!command.call && !to.has_keys) to = before;  // Its watched keys decide.
    if (!command.call && to.spans) return std::nullopt;
    call.may_span = command.call && MaySpan(scope) && call.has_script();
    rerouted = std::make_shared<const PartitionCall>(std::move(call));
  }
  to.partition = to.has_keys ? map.PartitionOf(to.slot) : OwnPartition(state, hosts);
  if (to.spans && !MaySpan(scope)) return std::nullopt;
  command.slot = to.slot;
  SetSlotEpoch(command, map.EpochOf(to.partition));
  return to;
}

std::string_view ClusterRefusal(const ShardState& state, const Session& session,
                                const Command& command) {
  if (!state.clustered()) return {};
  if (!state.topology->formed)
    return SeesOneRedis(state, session) ? kNoLeaderError : "CLUSTERDOWN Hash slot not served";
  if (!state.cluster_is_down) return {};
  const bool allows_reads = state.settings->cluster_allow_reads_when_down;
  if (allows_reads && (command.flags & kWrite) == 0) return {};
  if (SeesOneRedis(state, session)) return kNoLeaderError;
  return allows_reads ? kClusterDownReadsOnlyError : kClusterDownError;
}

}  // namespace server
