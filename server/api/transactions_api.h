// The shard's coordinator, for session commands. services.h has the common rules.
#pragma once

#include <memory>

#include "server/partition/execution/deferred.h"

namespace server {

class TransactionsApi {
 public:
  virtual ~TransactionsApi() = default;
  // Runs the call as one transaction in all the partitions that it concerns.
  virtual void Coordinate(std::shared_ptr<const PartitionCall> call, OnOutcome answer) = 0;
};

}  // namespace server
