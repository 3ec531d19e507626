// The metrics that come from samples of keys. They name no key, and only configured prefixes.
#pragma once

#include "server/http/protocol/exposition.h"
#include "server/sampling/key_report.h"

namespace server {

// `report` is that of Topic::kMetrics, for all shards.
void WriteKeyMetrics(const KeyReport& report, http::Exposition& out);

}  // namespace server
