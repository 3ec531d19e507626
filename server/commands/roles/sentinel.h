// SENTINEL, with the reply formats of Redis Sentinel 7.0. Every node is a Sentinel of its cluster.
#pragma once

#include "server/call/command.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void SentinelCheckQuorum(SessionCall& call);
void SentinelFailover(SessionCall& call);
void SentinelHelp(SessionCall& call);
void SentinelIsMasterDown(SessionCall& call);
void SentinelMaster(SessionCall& call);
void SentinelMasterAddress(SessionCall& call);
void SentinelMasters(SessionCall& call);
void SentinelMyId(SessionCall& call);
void SentinelPendingScripts(SessionCall& call);
void SentinelRefused(SessionCall& call);  // With the advice in the row's summary.
void SentinelReplicas(SessionCall& call);
void SentinelSentinels(SessionCall& call);

inline constexpr Flags kSentinelFlags =
    kAdmin | kNoScript | kNoMulti | kLoading | kStale | kAllowSentinel;

// clang-format off
inline constexpr Command kSentinelSubcommands[] = {
    {"sentinel|ckquorum", 3, kSentinelFlags, {}, nullptr, SentinelCheckQuorum,
     "sentinel", "2.8.4", "Checks that enough nodes are up to elect a leader"},
    {"sentinel|config", -3, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "6.2.0", "Refused: use CONFIG GET and CONFIG SET on the client port"},
    {"sentinel|debug", -2, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "7.0.0", "Refused: election-timeout-ms and the phi settings set the timing"},
    {"sentinel|failover", 3, kSentinelFlags | Verb::kAdminister, {}, nullptr, SentinelFailover,
     "sentinel", "2.8.4", "Hands the leadership to a follower, and answers when it leads"},
    {"sentinel|flushconfig", 2, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "2.8.4", "Refused: membership is always on disk; CONFIG REWRITE saves settings"},
    {"sentinel|get-master-addr-by-name", 3, kSentinelFlags, {}, nullptr, SentinelMasterAddress,
     "sentinel", "2.8.4", "Returns the leader's host and port"},
    {"sentinel|help", 2, kSentinelFlags, {}, nullptr, SentinelHelp,
     "sentinel", "6.2.0", "Lists the subcommands"},
    {"sentinel|info-cache", -2, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "3.2.0", "Refused: send INFO to each node's client port"},
    {"sentinel|is-master-down-by-addr", 6, kSentinelFlags, {}, nullptr, SentinelIsMasterDown,
     "sentinel", "2.8.4", "Tells whether this node has lost the leader at an address"},
    {"sentinel|master", 3, kSentinelFlags, {}, nullptr, SentinelMaster,
     "sentinel", "2.8.4", "Describes the leader"},
    {"sentinel|masters", 2, kSentinelFlags, {}, nullptr, SentinelMasters,
     "sentinel", "2.8.4", "Describes the leader, in a list"},
    {"sentinel|monitor", 6, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "2.8.4",
     "Refused: a cluster monitors itself; set sentinel-master-name and seeds"},
    {"sentinel|myid", 2, kSentinelFlags, {}, nullptr, SentinelMyId,
     "sentinel", "6.2.0", "Shows this node's id"},
    {"sentinel|pending-scripts", 2, kSentinelFlags, {}, nullptr, SentinelPendingScripts,
     "sentinel", "2.8.4", "Returns an empty list: no notification scripts are run"},
    {"sentinel|remove", 3, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "2.8.4", "Refused: a cluster monitors itself; CLUSTER FORGET removes a node"},
    {"sentinel|replicas", 3, kSentinelFlags, {}, nullptr, SentinelReplicas,
     "sentinel", "5.0.0", "Describes the followers"},
    {"sentinel|reset", 3, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "2.8.4", "Refused: CLUSTER FORGET removes a node that is gone"},
    {"sentinel|sentinels", 3, kSentinelFlags, {}, nullptr, SentinelSentinels,
     "sentinel", "2.8.4", "Describes the other nodes as Sentinels"},
    {"sentinel|set", -5, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "2.8.4",
     "Refused: set election-timeout-ms or requirepass; the quorum is a majority"},
    {"sentinel|simulate-failure", -3, kSentinelFlags, {}, nullptr, SentinelRefused,
     "sentinel", "3.2.0", "Refused: use SENTINEL FAILOVER, or kill a node"},
    {"sentinel|slaves", 3, kSentinelFlags, {}, nullptr, SentinelReplicas,
     "sentinel", "2.8.0", "Describes the followers"},
};

inline constexpr Command kSentinelCommands[] = {
    {"sentinel", -2, kAllowSentinel, {}, nullptr, nullptr,
     "sentinel", "2.8.4", "Tells clients of Redis Sentinel which node leads", kSentinelSubcommands},
};
// clang-format on

}  // namespace server::commands
