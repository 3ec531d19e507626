// Asks the shards for their state, and judges from it whether the node is ready. The HTTP probes,
// the metrics and the service manager all get this one verdict. It runs on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/admin/node_status.h"
#include "server/admin/shard_report.h"
#include "server/http/readiness.h"

namespace server {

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
