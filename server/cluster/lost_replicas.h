// Which replicas a node must not go on with, by what is left of the log that they live in.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "storage/wal/shared_log.h"

namespace server {

// By partition, the reason, for a person. `recovered` is what the log gave at its start, `replicas`
// the partitions that have a replica in it. Where none of them is missing, a log that was lost or
// damaged is told so (ForgetLost): what it holds from now on is all there is to it.
std::map<uint32_t, std::string> FindLost(
    storage::SharedLog& log,
    const std::map<storage::PartitionId, storage::SharedLog::Recovered>& recovered,
    std::span<const uint32_t> replicas);

}  // namespace server
