// Shows how a query was parsed, in the notation of Redis's FT.EXPLAIN.
#pragma once

#include <string>
#include <vector>

#include "server/families/search/queries/query.h"

namespace server::queries {

// Returns the lines. It fails if they exceed 1 MiB.
Result<std::vector<std::string>> Explain(const Schema& schema, const Query& query);

}  // namespace server::queries
