// Decides in which partition a command runs, and whether it can run there at once.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "server/api/shard_state.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/commands/session/client_view.h"
#include "server/partition/execution/caller.h"
#include "server/partition/host/host_table.h"

namespace server {

using Args = std::span<const std::string_view>;

struct Destination {
  uint32_t partition = 0;
  uint16_t slot = 0;      // The keys' slot, or any slot of the partition.
  bool has_keys = false;  // If not, any partition will do.
  bool spans = false;     // It needs several partitions.
};

struct Route {
  enum class Kind : uint8_t {
    kRefused,
    kPartition,
    kScript,         // It starts in `to`, and may turn out to need other partitions.
    kKeylessScript,  // It may move to the partition of its first key.
    kAcross,         // Atomically, in several partitions.
    kByKey,          // In several partitions, each on its own.
    kAllPartitions,  // Likewise.
  };

  Kind kind = Kind::kPartition;
  Destination to = {};
  std::string_view error = {};  // With kRefused.
};

inline bool Forwards(const ShardState& state, const Session& session) {
  return Forwards(*state.settings, session.origin);
}

inline bool SeesOneRedis(const ShardState& state, const Session& session) {
  return SeesOneRedis(*state.settings, session.origin);
}

inline KeyScope ScopeOf(const ShardState& state, const Session& session) {
  return state.clustered() ? ScopeInCluster(Forwards(state, session), state.partitions())
                           : KeyScope::kAll;
}

// True if a command of this scope may use the keys of several partitions.
inline bool MaySpan(KeyScope scope) { return scope == KeyScope::kPartition; }

// True if a command must queue behind calls that were forwarded to the partition's leader. In the
// view as one Redis, no forwarded command of the same client precedes a stale read.
inline bool FollowsForwarded(const ShardState& state, const Forwarder& forwarder,
                             uint32_t partition, bool stale) {
  return forwarder.busy(partition) && !(stale && state.settings->one_redis());
}

inline void FillCaller(const ShardState& state, const Session& session, bool stale,
                       Caller& caller) {
  caller.client = session.id;
  caller.resp_version = session.resp_version;
  caller.stale = stale;
  caller.touches = !session.modes.no_touch;
  caller.any_slot = state.clustered() && Forwards(state, session);
  caller.forwards = session.origin.http;
  caller.redirects = session.origin.redis_cluster;
  caller.encrypted = session.origin.encrypted;
  caller.tracks = session.tracking.tracker != nullptr;
  caller.no_loop = caller.tracks && session.tracking.client->no_loop;
  if (caller.tracks) {
    caller.tracker = session.tracking.ForReads(session.tracking.caching);
    if (stale) session.tracking.client->reads_followers = true;
  }
  caller.rights = session.login.rights;
}

inline Caller CallerOf(const ShardState& state, const Session& session, bool stale) {
  Caller caller;
  FillCaller(state, session, stale, caller);
  return caller;
}

// A partition that this node leads, preferably on this shard; 0 if it leads none.
uint32_t OwnPartition(const ShardState& state, const HostTable& hosts);

// Returns nullopt if the keys may not be combined.
std::optional<Destination> DestinationOf(const ShardState& state, const HostTable& hosts,
                                         KeyScope scope, const Command& command, Args args);

// Decides where a command on keys runs, outside of a transaction.
Route RouteOf(const ShardState& state, const HostTable& hosts, const Session& session,
              const Command& command, Args args);

// Routes a command again, whose partition has had other slots. It sets the command's epoch. Returns
// nullopt if its keys may no longer be combined.
std::optional<Destination> Reroute(const ShardState& state, const HostTable& hosts,
                                   const Session& session, Destination before, Deferred& command);

// The error for a command while the cluster is unformed or down; empty if it may run.
std::string_view ClusterRefusal(const ShardState& state, const Session& session,
                                const Command& command);

}  // namespace server
