// The services that session commands use. Each shard has its own set.
//
// All functions are called on the shard's thread, and none blocks. A callback runs once on that
// thread, possibly before the function returns. An empty `error` means success.
#pragma once

#include <cstdint>

#include "server/api/node_apis.h"
#include "server/api/replication_api.h"
#include "server/api/shard_apis.h"
#include "server/api/shard_state.h"
#include "server/api/transactions_api.h"

namespace server {

namespace overview {
class OverviewApi;
}

// The services that the node provides to a shard.
struct NodeServices {
  ConfigApi& config;
  ReportsApi& reports;
  PersistenceApi& persistence;
  MembershipApi& membership;
  ClusterStatusApi& cluster_status;
  UsersApi& users;
  ReplicationApi& replication;
  overview::OverviewApi* overviews = nullptr;  // Null only in unit tests.
};

struct Services : NodeServices {
  const ShardState& state;
  Scheduler& scheduler;
  PartitionsApi& partitions;
  MaintenanceApi& maintenance;
  ClientsApi& clients;
  ChannelsApi& channels;
  TrackingApi& tracking;
  ScriptsApi& scripts;
  TransactionsApi* transactions = nullptr;  // Null only in unit tests.
  RelayApi* relay = nullptr;                // Null on a single server.
  RolesApi* roles = nullptr;                // Null unless the view is one Redis.

  const Settings& settings() const { return *state.settings; }
  const TopologyPtr& topology() const { return state.topology; }
  int64_t wall_ms() const { return state.time.wall_ms; }
};

}  // namespace server
