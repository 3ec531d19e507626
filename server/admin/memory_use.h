// Reports where the resident memory of the process is. Any shard may call these functions.
#pragma once

#include "server/admin/info_parts.h"
#include "server/http/exposition.h"

namespace server {

void AddProcessMemory(const InfoParts& parts, InfoSection& section);
void AddDefragStats(const InfoParts& parts, InfoSection& section);
void AddMemoryMetrics(const ShardGroup& group, const Settings& settings, http::Exposition& out);

}  // namespace server
