// INFO for all shards together, with Redis's sections and field names.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/observe/info/node_status.h"
#include "server/observe/info/stats_sampler.h"

namespace server {

struct InfoRequest {
  std::vector<std::string> sections;  // In lower case.
  ClientRoute client;
  std::function<void(std::string text)> done;  // Runs on the calling shard.
};

void GatherInfo(Shard& caller, const NodeStatus& node, const StatsSampler& sampler,
                InfoRequest request);

}  // namespace server
