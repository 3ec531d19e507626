// Finds the replicas that a node must not use because their log is damaged or missing.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "storage/wal/shared_log.h"

namespace server {

// Returns a readable reason for each lost partition. `recovered` is the result of log recovery.
// `replicas` lists the partitions with a replica in this log. If none of them is missing, a damaged
// log is marked as complete again (ForgetLost).
std::map<uint32_t, std::string> FindLost(
    storage::SharedLog& log,
    const std::map<storage::PartitionId, storage::SharedLog::Recovered>& recovered,
    std::span<const uint32_t> replicas);

}  // namespace server
