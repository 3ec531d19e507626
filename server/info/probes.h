// Asks the shards for their state, and judges from it whether the node is ready. The HTTP probes,
// the metrics and the service manager all get this one verdict. It runs on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raft/core/types.h"
#include "server/api/services.h"
#include "server/client/shard_stats.h"
#include "server/commands/observing/histogram.h"
#include "server/commands/observing/observations.h"
#include "server/http/protocol/readiness.h"
#include "server/info/node_status.h"
#include "server/info/shard_info.h"
#include "server/sampling/key_report.h"
#include "storage/wal/shared_log.h"

namespace server {

struct PartitionReport {
  uint32_t id = 0;
  raft::NodeId replica = raft::kNobody;
  bool control = false;  // The control group: it has no slots.
  bool loaded = false;   // The following fields are valid only if this is true.
  bool serving = false;  // This replica leads and serves.
  bool has_leader = false;
  bool voter = false;     // It counts in every majority that the group needs.
  bool indexing = false;  // See IndexingMark.
  // The known entries that this replica has yet to receive or apply.
  uint64_t entries_behind = 0;
  raft::Term term = 0;
  raft::Index last = 0;
  raft::Index commit = 0;
  raft::Index known_commit = 0;  // See Core::known_commit.
  raft::Index executed = 0;
};

enum class ReportKind {
  kAlive,       // An empty report, which shows that the shard reads its mailbox.
  kPartitions,  // The state of its partitions and links.
  kAll,
};

// One shard's report for probes and metrics, as plain values that can leave its thread.
struct ShardReport {
  std::vector<PartitionReport> partitions;
  std::vector<LinkStatus> links;

  // Only kAll fills in the rest.
  struct DatabaseReport {
    uint64_t keys = 0;
    uint64_t expiring = 0;
  };
  std::map<int, DatabaseReport> databases;
  std::vector<CommandStat> commands;  // A command may appear twice after CONFIG RESETSTAT.
  Histogram sync_times;
  Histogram gate_times;
  Histogram reply_times;
  TransactionStatus transactions;
  std::map<raft::NodeId, PeerTraffic> traffic;
  uint64_t checkpoint_failed = 0;  // Partitions whose last checkpoint failed.
  KeyReport keys;                  // See Topic::kMetrics.
};

class Shard;
ShardReport ReportOf(Shard& shard, ReportKind kind);

class ShardGroup;

class Probes {
 public:
  // By shard. Nullopt if the shard has not answered in time.
  using Reports = std::vector<std::optional<ShardReport>>;
  using OnReports = std::function<void(const Reports&)>;

  Probes(const NodeStatus& node, ShardGroup& shards) : node_(node), shards_(shards) {}

  // Calls `done` later, when all shards have answered or 2 s have passed.
  void AskShards(ReportKind kind, OnReports done);
  void Tick();

  // `reports` must include the partitions.
  http::ReadyFacts FactsOf(const Reports& reports) const;
  http::ReadyVerdict Judge(const http::ReadyFacts& facts);
  void RequireDns() { readiness_.RequireDns(); }

 private:
  // One query to all shards. Concurrent requests share it, so they add no load on the shards.
  struct Poll {
    Reports reports;
    size_t missing = 0;
    uint64_t deadline_ms = 0;
    std::vector<OnReports> waiting;
    bool finished = false;  // All have answered, or the time is up.
  };

  static void Finish(std::shared_ptr<Poll> poll);
  uint64_t now_ms() const;

  const NodeStatus& node_;
  ShardGroup& shards_;
  http::Readiness readiness_;
  std::map<ReportKind, std::shared_ptr<Poll>> polls_;  // The last of each kind.
};

}  // namespace server
