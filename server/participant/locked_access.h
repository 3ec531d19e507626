// Reads and changes the keys that a transaction has locked.
#pragma once

#include <string>
#include <vector>

#include "server/participant/lock_table.h"
#include "server/partition/partition.h"

namespace server {

// Returns `reply` with all that the request wants to read, or a reply that ends the attempt.
StepReply ReadLocked(Partition& partition, const LockHolder& holder, const LockRequest& request,
                     StepReply reply);

// Returns the replies of the commands.
std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work);

}  // namespace server
