// Reads and changes the keys that a transaction has locked.
#pragma once

#include <string>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/participant/lock_table.h"

namespace server {

// Returns `reply` with all that the request wants to read, or a reply that ends the attempt.
StepReply ReadLocked(Partition& partition, LockHolder& holder, const LockRequest& request,
                     StepReply reply);

// Returns the replies of the commands. `reserved_bytes` is what MemoryToRun has returned, or 0.
// `loads` is reserved for cold values, and is settled as they arrive.
std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work,
                                 size_t reserved_bytes, base::Reservation loads);

// What RunWork takes for cold and compressed values.
size_t BytesToLoad(storage::Keyspace& keyspace, const Work& work);
// Estimates what RunWork takes for cold values and replies.
size_t MemoryToRun(Partition& partition, const LockHolder& holder, const Work& work);

}  // namespace server
