// The commands of loomcache-admin for a standby (docs/operate/standby.md).
#pragma once

#include <span>

#include "tools/administration/frame/subcommand.h"
#include "tools/standby/cluster_connection.h"

namespace standby {

using administration::Fail;
using administration::Result;
using administration::Status;

std::span<const administration::Subcommand> Subcommands();

Status Follow(administration::Context& context);
Status Promote(administration::Context& context);
Status SwitchOver(administration::Context& context);
Status Rejoin(administration::Context& context);

// The connector for the operand SOURCE. It refuses the cluster of --address itself, and a source
// without a log.
Result<administration::Connector> ConnectorOfSource(administration::Context& context);

}  // namespace standby
