// Reports where the resident memory of the process is. Any shard may call these functions.
#pragma once

#include "server/http/protocol/exposition.h"
#include "server/info/info_parts.h"

namespace server {

void AddProcessMemory(const InfoParts& parts, InfoSection& section);
void AddDefragStats(const InfoParts& parts, InfoSection& section);
void AddMemoryMetrics(const ShardGroup& group, const Settings& settings, http::Exposition& out);

}  // namespace server
