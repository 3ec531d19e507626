// Passes locked values from their partitions into staged values of others, before the transaction
// prepares. Each round reads one piece and stages the one before, so the coordinator holds no more.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/transaction/coordinator/plan.h"
#include "server/transaction/workspace/partial_keyspace.h"

namespace server {

struct RelayedValue {
  KeyName origin;
  uint32_t to;       // The partition.
  std::string name;  // Of the staged value.
};

class ValueRelay {
 public:
  ValueRelay(const CoordinatorEnvironment& env, const Copies& copies,
             std::vector<RelayedValue> values)
      : env_(env), copies_(copies), values_(std::move(values)) {}

  // Takes the replies to the last round. Returns nothing once all values are staged.
  ByPartition<LockRequest> NextRound(ByPartition<StepReply> replies);

 private:
  const CoordinatorEnvironment& env_;
  const Copies& copies_;
  std::vector<RelayedValue> values_;  // The last one is being read.
  uint64_t cursor_ = 0;
  uint64_t offset_ = 0;
  uint64_t pieces_ = 0;
};

}  // namespace server
