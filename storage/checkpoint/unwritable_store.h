// The checkpoint store of a server without persistence in a read-only directory.
#pragma once

#include <memory>
#include <string>

#include "storage/checkpoint/checkpoint_store.h"

namespace storage {

// Serves the checkpoints in `directory`, if any. Every write fails with `why`.
Result<std::unique_ptr<CheckpointStore>> OpenUnwritableStore(const std::string& directory,
                                                             const std::string& why);

}  // namespace storage
