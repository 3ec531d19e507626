// An overlay for a server without persistence in a read-only directory. It shows the real disk, and
// keeps created and changed files in memory. It removes nothing from the real disk.
#pragma once

#include <memory>

#include "storage/disk/file.h"

namespace storage {

std::unique_ptr<Disk> MakeVolatileDisk();

}  // namespace storage
