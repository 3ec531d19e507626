// Digests keys whose values may be on a simulated disk. It takes no time, meets no injected error,
// and leaves no trace in the node.
#pragma once

#include <optional>
#include <string_view>

#include "base/function_ref.h"
#include "storage/keyspace/digest.h"
#include "tests/simulation/simulated_disk.h"

namespace sim {

// Returns nullopt if a value is damaged. The ledger counts unless there is a filter.
std::optional<storage::KeyspaceDigest> PeekDigest(
    SimulatedDisk& disk, const storage::Keyspace& keyspace,
    std::optional<base::FunctionRef<bool(std::string_view key)>> is_counted = std::nullopt);

}  // namespace sim
