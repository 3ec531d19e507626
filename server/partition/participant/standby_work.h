// A participant's side of STANDBY: it applies its share of the source's effects, and replaces its
// StandbyRecord.
#pragma once

#include <string>

#include "server/partition/execution/partition.h"
#include "server/partition/execution/standby_record.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

StandbyFacts StandbyFactsOf(const PartitionState& state);

bool IsStandbyWork(const Work& work);
// Returns the error, or an empty string. Only the source may evict or refuse, so maxmemory does not
// apply. The process's limit does.
std::string RefusalOfStandbyWork(Partition& partition, const Work& work);
// Returns the reply; see StandbyWork. The partition must be able to propose.
std::string RunStandbyWork(Partition& partition, const Work& work);

}  // namespace server
