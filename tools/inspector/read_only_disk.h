// A read-only Disk, for inspecting a directory that a server owns.
#pragma once

#include <memory>

#include "storage/disk/file.h"

namespace inspector {

// Reads from the real disk and refuses all modifications.
std::unique_ptr<storage::Disk> MakeReadOnlyDisk();

}  // namespace inspector
