// The checkpoint store of a server that keeps nothing, in a directory that it may only read.
#pragma once

#include <memory>
#include <string>

#include "storage/checkpoint/checkpoint_store.h"

namespace storage {

// Has the checkpoints that are in `directory`, if any. Every attempt to write one fails with `why`.
Result<std::unique_ptr<CheckpointStore>> OpenUnwritableStore(const std::string& directory,
                                                             const std::string& why);

}  // namespace storage
