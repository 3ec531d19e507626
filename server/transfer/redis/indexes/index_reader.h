// Translates the global data of Redis's search module into commands. See index_format.h.
#pragma once

#include <cstdint>

#include "server/transfer/redis/indexes/source_indexes.h"
#include "storage/rdb/reader.h"

namespace server {

// Takes the untrusted items after the module's id. Returns false, and reads nothing, for another
// module. An unknown layout becomes a refusal in `indexes`, and does not make the reader fail.
bool ReadSearchData(uint64_t module_id, storage::rdb::Reader& in, SourceIndexes& indexes);

}  // namespace server
