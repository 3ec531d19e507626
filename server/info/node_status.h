// The information that INFO, the probes and the metrics need from the node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/node_apis.h"
#include "server/api/replication_api.h"
#include "server/cluster/placement/controller.h"
#include "server/http/protocol/readiness.h"

namespace server {

// The progress of replica moves, for INFO, /metrics and CLUSTER REBALANCE STATUS.
struct RebalanceStatus {
  RebalanceProgress progress;
  int64_t max_moves = 0;
  int64_t bandwidth = 0;
  uint64_t bytes_sent = 0;
  std::vector<std::string> draining_nodes;
  size_t slot_moves = 0;  // Running or still wanted.
  bool moves_slots = false;
};

// Returns the "rebalance_name:value" lines.
std::string RebalanceLines(const RebalanceStatus& status);

// SAVE, BGSAVE and save points. Points in time are Unix seconds.
struct SaveStatus {
  bool running = false;
  bool file_failed = false;  // The last attempt to write the RDB file has failed.
  uint64_t count = 0;        // Successful saves.
  int64_t began_s = 0;       // 0 unless a save is running.
  int64_t last_s = 0;        // The last successful save, or the start of the process.
  int64_t last_took_s = -1;  // -1 before the first save.
  uint64_t written_keys = 0;
  uint64_t total_keys = 0;  // 0 unless the RDB file is being written.
};

// The views are valid as long as the node.
struct NodeSummary {
  std::string_view id;
  std::string_view config_file;
  int64_t started_s = 0;
  int64_t uptime_s = 0;
  int64_t certificate_expires_s = 0;  // 0 without TLS.
  bool master_service_failing = false;
  SaveStatus saves;
  RegistryStatus registry;
};

class NodeStatus {
 public:
  virtual ~NodeStatus() = default;
  virtual NodeSummary Summary() const = 0;  // Any shard may call it.

  // Only the home shard may call these.
  virtual bool stopping() const = 0;
  virtual ReplicationStatus Replication() const = 0;
  // Omits the facts that have to be gathered from the shards.
  virtual http::ReadyFacts ReadyFacts() const = 0;
  // All other members, ordered by id. Empty on a single server.
  virtual std::vector<PeerStatus> PeerHealth() const = 0;
  virtual std::optional<RebalanceStatus> Rebalance() const = 0;  // Nullopt on a single server.
};

}  // namespace server
