// A disk that changes nothing, for a look at a directory that is someone else's.
#pragma once

#include <memory>

#include "storage/disk/file.h"

namespace inspector {

// Reads as the real disk does; whatever would change something is refused.
std::unique_ptr<storage::Disk> MakeReadOnlyDisk();

}  // namespace inspector
