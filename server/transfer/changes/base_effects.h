// Turns a base into the effects that create its keys and staged values in an empty keyspace.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "server/transfer/changes/change_effects.h"
#include "storage/disk/file.h"

namespace server {

// Each batch is as in effect_batch.h, and has about `batch_bytes`. Keys that have expired are
// included, because a later change may prolong them. It blocks, and holds one value at a time.
ChangeStatus ForEachBatchOfBase(const storage::File& base, size_t batch_bytes,
                                base::FunctionRef<ChangeStatus(std::string_view)> visit);

}  // namespace server
