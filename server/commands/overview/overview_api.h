// The interface that the node implements for OVERVIEW and CLUSTER HANDOVER. It follows the rules of
// server/api/services.h.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/commands/overview/facts.h"

namespace server::overview {

// A question to one node about itself.
struct Question {
  enum Topic : uint64_t { kStatus, kHistory, kEvents, kSlowLog, kClients, kHandOver };

  uint64_t topic = kStatus;
  uint64_t number = 0;  // kHistory: a time. kHandOver: the seconds of the hold. Else a count.
  // For kHandOver: `node` gives up these partitions, or all its groups if the list is empty.
  uint64_t node = raft::kNobody;
  std::vector<uint64_t> partitions = {};

  static auto Fields(auto& self) {
    return std::tie(self.topic, self.number, self.node, self.partitions);
  }
};

// The overview's part of /metrics.
struct Gauges {
  std::optional<Backup> backup;
  Losses losses;
  std::vector<PendingTask> tasks;
};

class OverviewApi {
 public:
  virtual ~OverviewApi() = default;
  // `done` gets packed NodeFacts, Samples or a NodeEventList, or nothing for kHandOver. The node
  // does not answer kSlowLog and kClients.
  virtual void AnswerOverview(const Question& question, std::function<void(std::string)> done) = 0;
  virtual void DescribeCluster(std::function<void(ClusterFacts)> done) = 0;
  virtual Gauges OverviewGauges() const = 0;  // On the home shard only.
};

}  // namespace server::overview
