// Runs the steps of a PartitionCall on its partition (docs/internals/command-memory.md).
#pragma once

#include <string>

#include "server/partition/execution/memory/store_reserve.h"
#include "server/partition/execution/partition_call.h"

namespace server {

Gate RunStep(const PartitionCall& call, const PartitionCall::Step& step, Partition& partition,
             resp::Writer& writer, BlockRequest* block = nullptr);
// Checks the watches and the size of a transaction, runs it, and appends the reply of EXEC.
Gate RunTransactionSteps(const PartitionCall& call, Partition& partition, std::string& out);
// Whether the caller must run the call under a Savepoint.
bool NeedsSavepoint(const PartitionCall& call);

WriteKind KindOf(const PartitionCall& call);  // See StoreReserve.

}  // namespace server
