// A private file of the data directory that holds one frame, and so has a checksum.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raft/frame.h"
#include "storage/disk/small_file.h"

namespace server {

// Returns nullopt if the file is missing, damaged or larger than `bytes_max`.
inline std::optional<std::string> ReadFramedFile(storage::Disk& disk, const std::string& path,
                                                 size_t bytes_max) {
  const auto file = disk.Open(path);
  const auto size = file ? (*file)->Size() : storage::Result<uint64_t>(0);
  if (!size || *size == 0 || *size > bytes_max) return std::nullopt;
  std::string bytes(*size, '\0');
  if (!(*file)->ReadAt(0, bytes.data(), bytes.size())) return std::nullopt;
  raft::FrameReader reader(bytes_max);
  reader.Feed(bytes);
  raft::FrameReader::Frame frame;
  if (reader.Next(frame) != raft::FrameReader::Outcome::kFrame) return std::nullopt;
  return std::string(frame.payload);
}

inline storage::Status WriteFramedFile(storage::Disk& disk, const std::string& path,
                                       std::string_view payload) {
  std::string bytes;
  raft::AppendFrame({}, payload, bytes);
  return storage::ReplacePrivateFile(disk, path, bytes);
}

}  // namespace server
