// A leader's side of STANDBY: it applies the source's effects, and begins and ends being a standby.
#pragma once

#include <string>

#include "server/partition/execution/partition.h"
#include "server/partition/execution/standby_record.h"

namespace server {

// Appends an error, or a bulk string with a StandbyReply. The reply is true once the gate opens.
// The partition must be able to propose.
Gate RunStandbyStep(Partition& partition, const StandbyStep& step, bool has_log,
                    std::string& reply);

}  // namespace server
