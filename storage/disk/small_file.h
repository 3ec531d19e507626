// Files of a few lines that record a fact about the data directory.
#pragma once

#include <string>
#include <string_view>

#include "storage/disk/file.h"

namespace storage {

std::string ReadSmallFile(const std::string& path);  // Empty if it cannot be read.
// Durable, but not atomic. `text` contains no zero byte.
Status WriteSmallFile(const std::string& path, const std::string& text);
// Durable and atomic, by way of a file with the suffix `.tmp`. Only the owner may read it.
Status ReplacePrivateFile(Disk& disk, const std::string& path, std::string_view bytes);

}  // namespace storage
