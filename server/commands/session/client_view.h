// What a client takes the server for, which follows from the port that it has connected to.
#pragma once

#include "server/api/session.h"
#include "server/platform/config/settings.h"

namespace server {

// The node forwards this client's commands instead of answering MOVED. Whatever surrounds the data,
// such as tracking and Pub/Sub, then covers the whole cluster.
inline bool Forwards(const Settings& settings, const ClientOrigin& origin) {
  return origin.http || (settings.forwards() && !origin.redis_cluster);
}

// The cluster hides itself from this client. The HTTP port translates cluster errors itself.
inline bool SeesOneRedis(const Settings& settings, const ClientOrigin& origin) {
  return settings.one_redis() && !origin.redis_cluster && !origin.http;
}

// INFO, HELLO and CLUSTER tell this client of a cluster.
inline bool SeesCluster(const Settings& settings, const ClientOrigin& origin) {
  return settings.cluster_enabled && (!settings.one_redis() || origin.redis_cluster);
}

}  // namespace server
