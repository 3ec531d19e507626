// Reads the form in which RedisJSON 1 saved a document.
#pragma once

#include <memory>

#include "server/families/json/document.h"
#include "storage/rdb/module_data.h"

namespace server::json {

// Returns null if the tree is malformed, or is no valid JSON.
std::unique_ptr<Document> ParseNodeTree(storage::rdb::ModuleReader& in);

}  // namespace server::json
