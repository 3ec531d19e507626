// INFO for all shards together, with Redis's sections and field names.
#pragma once

#include <functional>
#include <string>

#include "server/api/node_apis.h"
#include "server/info/node_status.h"
#include "server/info/stats_sampler.h"

namespace server {

// `done` runs on the calling shard.
void GatherInfo(Shard& caller, const NodeStatus& node, const StatsSampler& sampler, InfoQuery query,
                std::function<void(std::string text)> done);

}  // namespace server
