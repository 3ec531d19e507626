// For a server that keeps nothing, where it may only read: shows what is on the real disk, and
// keeps in memory, as long as it lives, what is created or changed. Nothing is removed for real
// either.
#pragma once

#include <memory>

#include "storage/disk/file.h"

namespace storage {

std::unique_ptr<Disk> MakeVolatileDisk();

}  // namespace storage
