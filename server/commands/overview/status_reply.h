// The reply of OVERVIEW STATUS. docs/operate/monitoring.md describes its fields.
#pragma once

#include "resp/writer.h"
#include "server/commands/overview/status.h"
#include "server/platform/config/settings.h"

namespace server::overview {

// With `brief`, the list of partitions is empty.
void WriteStatus(const Status& status, const Topology& topology, const Settings& settings,
                 bool brief, resp::Writer& out);

}  // namespace server::overview
