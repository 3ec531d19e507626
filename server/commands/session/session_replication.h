// The commands of Redis's replication protocol.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void ReplConf(SessionCall& call);
void ReplicaOf(SessionCall& call);
void Role(SessionCall& call);
void Sync(SessionCall& call);

// clang-format off
inline constexpr Command kReplicationCommands[] = {
    {"psync", -3,
     kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kOwnConnection | Verb::kAdminister,
     {}, nullptr, Sync,
     "server", "2.8.0", "Streams the changes from an offset on, or all data first"},
    {"replconf", -1, kAdmin | kNoScript | kLoading | kStale | kAllowBusy | kAllowReplica |
     kOwnConnection | Verb::kConfigureReplica, {}, nullptr, ReplConf,
     "server", "3.0.0", "Declares a replica's options, or acknowledges its offset"},
    {"replicaof", 3, kAdmin | kNoScript | kStale | kNoAsyncLoading | Verb::kAdminister,
     {}, nullptr, ReplicaOf,
     "server", "5.0.0", "Makes a single server follow a Redis, or promotes it"},
    {"role", 1,
     kNoScript | kLoading | kStale | kFast | kAdminCategory | kAllowSentinel, {}, nullptr, Role,
     "server", "2.8.12", "Names this node's role in replication"},
    {"slaveof", 3, kAdmin | kNoScript | kStale | kNoAsyncLoading | Verb::kAdminister,
     {}, nullptr, ReplicaOf,
     "server", "1.0.0", "Makes a single server follow a Redis, or promotes it"},
    {"sync", 1,
     kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kOwnConnection | Verb::kAdminister,
     {}, nullptr, Sync,
     "server", "1.0.0", "Sends all data as an RDB file, and then streams the changes"},
};
// clang-format on

}  // namespace server::commands
