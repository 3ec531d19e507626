// Records the newest segment in use. It is written before a segment's first batch, and reveals the
// loss of the newest segment, to which no other file refers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "storage/disk/file.h"

namespace storage {

class TailMark {
 public:
  // Opens `<directory>/tail`, or creates it.
  static Result<std::unique_ptr<TailMark>> Open(Disk& disk, const std::string& directory,
                                                uint64_t seed);
  // Returns the marked segment, or nullopt if the file is missing, unreadable or has no valid mark.
  static std::optional<uint64_t> Read(Disk& disk, const std::string& directory, uint64_t seed);

  uint64_t segment() const { return segment_; }
  // Durable when it returns. Overwrites in place: it needs no space.
  Status Set(uint64_t segment);

 private:
  TailMark(std::unique_ptr<File> file, uint64_t seed) : file_(std::move(file)), seed_(seed) {}
  void Load();

  std::unique_ptr<File> file_;
  uint64_t seed_;
  uint64_t version_ = 0;
  uint64_t segment_ = 0;
  bool unreadable_ = false;
};

}  // namespace storage
