// A leader's side of CHANGES: it attaches and forgets readers, and gives them entries of its log.
#pragma once

#include <string>

#include "server/partition/execution/change_messages.h"
#include "server/partition/execution/partition.h"

namespace server {

// Appends an error, or a bulk string with PartitionChanges. The reply is true once the gate opens.
// The partition must be able to propose.
Gate RunChangesStep(Partition& partition, const ChangesStep& step, bool has_log,
                    std::string& reply);

}  // namespace server
