#include "storage/disk/small_file.h"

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

Status ReplacePrivateFile(Disk& disk, const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  SystemDisk().MakePrivate(temporary, Disk::IfAbsent::kCreate);
  const auto file = disk.CreatePreallocated(temporary, bytes.size());
  if (!file) return std::unexpected(file.error());
  if (Status status = (*file)->WriteAt(0, bytes); !status) return status;
  if (Status status = (*file)->SyncData(); !status) return status;
  return disk.Rename(temporary, path);
}

}  // namespace storage
