#include "storage/disk/small_file.h"

#include "storage/disk/file.h"

namespace storage {

std::string ReadSmallFile(const std::string& path) {
  const std::string text = SystemDisk().ReadAll(path).value_or("");
  return text.substr(0, text.find('\0'));  // An interrupted write leaves zeros.
}

Status WriteSmallFile(const std::string& path, const std::string& text) {
  const auto file = SystemDisk().CreatePreallocated(path, text.size());
  if (!file) return std::unexpected(file.error());
  if (Status status = (*file)->WriteAt(0, text); !status) return status;
  return (*file)->SyncData();
}

}  // namespace storage
