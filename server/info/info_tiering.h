// The figures of `tiering`, for INFO and the metrics.
#pragma once

#include <string>

#include "server/http/protocol/exposition.h"
#include "server/info/info_parts.h"

namespace server {

std::string TieringSection(const InfoParts& parts);
void AddTieringMetrics(const ShardGroup& group, const Settings& settings, http::Exposition& out);

}  // namespace server
