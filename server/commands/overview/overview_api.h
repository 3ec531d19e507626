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
  enum Topic : uint64_t {
    kStatus,
    kHistory,
    kEvents,
    kSlowLog,
    kClients,
    kHandOver,
    // Release 0.4.0 knows none of the rest.
    kUsers,
    kAudit,
    kTakeAudit,  // The text is a packed list of entries.
    kSettings,
    kSetHere,      // The texts are names and values.
    kCloseClient,  // The number is its id.
  };

  uint64_t topic = kStatus;
  uint64_t number = 0;  // kHistory: a time. kHandOver: the seconds of the hold. Else a count.
  // For kHandOver: `node` gives up these partitions, or all its groups if the list is empty. For
  // the other topics, only that node answers, unless it is kNobody.
  uint64_t node = raft::kNobody;
  std::vector<uint64_t> partitions = {};
  uint64_t successor = raft::kNobody;   // For kHandOver of one partition. kNobody: any.
  std::vector<std::string> texts = {};  // For kClients and kAudit: a part of the wanted rows.

  static auto Fields(auto& self) {
    return std::tie(self.topic, self.number, self.node, self.partitions, base::kMayEnd,
                    self.successor, self.texts);
  }
};

// The overview's part of /metrics.
struct Gauges {
  std::optional<Backup> backup;
  std::vector<ContinuousBackup> continuous_backups;
  Losses losses;
  std::vector<PendingTask> tasks;
};

// The setting that bounds a node's keys.
struct MemoryLimit {
  std::string_view setting;  // Empty if there is none.
  uint64_t bytes = 0;
  // For each of kSizeFactors times that value: the room for keys, as a multiple of the present
  // ones.
  std::vector<double> room;
  bool may_begin_compressing = false;  // More keys may then fit.
};

class OverviewApi {
 public:
  virtual ~OverviewApi() = default;
  // `done` gets packed NodeFacts, Samples or a NodeEventList, or nothing for kHandOver. The asking
  // shard answers the other topics.
  virtual void AnswerOverview(const Question& question, std::function<void(std::string)> done) = 0;
  virtual void DescribeCluster(std::function<void(ClusterFacts)> done) = 0;
  virtual MemoryLimit DescribeLimit() const = 0;
  virtual Gauges OverviewGauges() const = 0;  // On the home shard only.
};

}  // namespace server::overview
