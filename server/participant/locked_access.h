// Reads and changes the keys that a transaction has locked.
#pragma once

#include <string>
#include <vector>

#include "server/participant/lock_table.h"
#include "server/partition/partition.h"

namespace server {

// Adds the requested copies and the replies of the probes to `reply`. Returns false if the copies
// exceed kTransactionBytesMax.
bool ReadLocked(Partition& partition, const LockHolder& holder, const LockRequest& request,
                StepReply& reply);

// Returns the replies of the commands.
std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work);

}  // namespace server
