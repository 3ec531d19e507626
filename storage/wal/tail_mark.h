// Which segment of a shared log is the newest in use. Written before the first batch of a segment,
// so that the loss of the newest segment, behind which nothing speaks of it, is noticed.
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
  // What stands there; nullopt when nothing does, when there is no such file, or when the disk does
  // not say what is in it.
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
