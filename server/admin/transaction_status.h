// The figures about transactions across partitions, for INFO and /metrics.
#pragma once

#include "server/participant/participant.h"
#include "server/transaction/spanning_transaction.h"

namespace server {

class Shard;

struct TransactionStatus {
  TransactionCounts counts;
  LockCounts locks;

  void Add(const TransactionStatus& other);
};

TransactionStatus TransactionStatusOf(Shard& shard);  // Call it on the shard's thread.

}  // namespace server
