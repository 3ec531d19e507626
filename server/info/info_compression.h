// The figures of `compression`, for INFO and the metrics.
#pragma once

#include <string>

#include "server/http/protocol/exposition.h"
#include "server/info/info_parts.h"

namespace server {

std::string CompressionSection(const InfoParts& parts);
void AddCompressionMetrics(const ShardGroup& group, const Settings& settings,
                           http::Exposition& out);

}  // namespace server
