#include "storage/wal/tail_mark.h"

#include <xxhash.h>

#include <cstring>
#include <string_view>

namespace storage {
namespace {

// Two slots on separate pages are written alternately, so a torn write leaves one intact. A slot:
//   magic 8 bytes | version u64 | segment u64 | XXH3 u64 of all before
constexpr uint64_t kSlotBytes = 4096;
constexpr uint64_t kSlots = 2;
constexpr std::string_view kTailMagic = "LOOMEND\n";
constexpr size_t kFieldBytes = 24;

std::string PathIn(const std::string& directory) { return directory + "/tail"; }

uint64_t Checksum(const char* slot, uint64_t seed) {
  return XXH3_64bits_withSeed(slot, kFieldBytes, seed);
}

}  // namespace

Result<std::unique_ptr<TailMark>> TailMark::Open(Disk& disk, const std::string& directory,
                                                 uint64_t seed) {
  const std::string path = PathIn(directory);
  Result<std::unique_ptr<File>> file = disk.Open(path);
  if (!file && file.error().code == Code::kNotFound) {
    file = disk.CreatePreallocated(path, kSlots * kSlotBytes);
  }
  if (!file) return std::unexpected(file.error());
  std::unique_ptr<TailMark> mark(new TailMark(std::move(*file), seed));
  mark->Load();
  return mark;
}

std::optional<uint64_t> TailMark::Read(Disk& disk, const std::string& directory, uint64_t seed) {
  Result<std::unique_ptr<File>> file = disk.Open(PathIn(directory));
  if (!file) return std::nullopt;
  TailMark mark(std::move(*file), seed);
  mark.Load();
  if (mark.unreadable_ || mark.segment_ == 0) return std::nullopt;
  return mark.segment_;
}

void TailMark::Load() {
  for (uint64_t slot = 0; slot < kSlots; ++slot) {
    char bytes[kFieldBytes + 8];
    Result<size_t> read = file_->ReadAt(slot * kSlotBytes, bytes, sizeof(bytes));
    if (!read) read = file_->ReadAt(slot * kSlotBytes, bytes, sizeof(bytes));
    unreadable_ = unreadable_ || !read;
    if (!read || *read < sizeof(bytes)) continue;
    uint64_t fields[3];
    std::memcpy(fields, bytes + 8, sizeof(fields));
    if (std::string_view(bytes, 8) != kTailMagic || fields[2] != Checksum(bytes, seed_)) continue;
    if (fields[0] < version_) continue;
    version_ = fields[0];
    segment_ = fields[1];
  }
}

Status TailMark::Set(uint64_t segment) {
  const uint64_t version = version_ + 1;
  std::string bytes(kTailMagic);
  bytes.append(reinterpret_cast<const char*>(&version), sizeof(version));
  bytes.append(reinterpret_cast<const char*>(&segment), sizeof(segment));
  const uint64_t checksum = Checksum(bytes.data(), seed_);
  bytes.append(reinterpret_cast<const char*>(&checksum), sizeof(checksum));
  if (Status status = file_->WriteAt(version % kSlots * kSlotBytes, bytes); !status) return status;
  if (Status status = file_->SyncData(); !status) return status;
  version_ = version;
  segment_ = segment;
  return {};
}

}  // namespace storage
