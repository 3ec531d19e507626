#include "tools/copier/scratch.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace copier {

ScratchFile::ScratchFile() {
  const char* folder = std::getenv("TMPDIR");
  folder_ = folder != nullptr && *folder != '\0' ? folder : "/tmp";
  std::string path = folder_ + "/loomcache-copy-XXXXXX";
  descriptor_ = mkostemp(path.data(), O_CLOEXEC);
  if (descriptor_ < 0) {
    open_error_ = errno;
  } else {
    unlink(path.c_str());
  }
}

ScratchFile::~ScratchFile() {
  if (mapped_ != nullptr) munmap(mapped_, size_);
  if (descriptor_ >= 0) close(descriptor_);
}

std::unexpected<storage::Error> ScratchFile::Refuse(int error) const {
  return std::unexpected(
      storage::Error{storage::Code::kIo, "cannot write to " + folder_ + ": " +
                                             std::strerror(descriptor_ < 0 ? open_error_ : error) +
                                             ". Set TMPDIR to a larger disk"});
}

// Without the allocation, a full disk would end the program with SIGBUS.
storage::Result<void*> ScratchFile::Map(uint64_t size) {
  int error = EINTR;
  while (error == EINTR) error = posix_fallocate(descriptor_, 0, static_cast<off_t>(size));
  if (error != 0) return Refuse(error);
  void* const mapped = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor_, 0);
  if (mapped == MAP_FAILED) return Refuse(errno);
  size_ = size;
  return mapped_ = mapped;
}

storage::Status ScratchFile::WriteAt(uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size =
        pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (size < 0) return Refuse(errno);
    bytes.remove_prefix(static_cast<size_t>(size));
    offset += static_cast<uint64_t>(size);
  }
  size_ = std::max(size_, offset);
  return {};
}

storage::Result<size_t> ScratchFile::ReadAt(uint64_t offset, char* out, size_t size) const {
  size_t done = 0;
  while (done < size && offset + done < size_) {
    const ssize_t read =
        pread(descriptor_, out + done, size - done, static_cast<off_t>(offset + done));
    if (read <= 0) return Refuse(read < 0 ? errno : EIO);
    done += static_cast<size_t>(read);
  }
  return done;
}

storage::Status Spool::Write(std::string_view bytes) {
  constexpr uint64_t kSegmentBytes = 16 << 20;
  const std::lock_guard lock(mutex_);
  // Segments grow with the queue, so that a long one needs few file descriptors.
  if (segments_.empty() || segments_.back().size() >= kSegmentBytes * segments_.size())
    segments_.emplace_back();
  return segments_.back().Append(bytes);
}

storage::Result<std::string> Spool::Read(size_t size_max) {
  const std::lock_guard lock(mutex_);
  if (segments_.size() > 1 && read_at_ == segments_.front().size()) {
    segments_.pop_front();
    read_at_ = 0;
  }
  if (segments_.empty()) return std::string();
  std::string bytes(std::min(size_max, segments_.front().size() - read_at_), '\0');
  const storage::Result<size_t> size =
      segments_.front().ReadAt(read_at_, bytes.data(), bytes.size());
  if (!size) return std::unexpected(size.error());
  read_at_ += *size;
  return bytes;
}

ScratchTable::Bucket ScratchTable::BucketOf(int database, std::string_view name) {
  const XXH128_hash_t hash =
      XXH3_128bits_withSeed(name.data(), name.size(), static_cast<uint64_t>(database));
  return {.low = hash.low64 | 1, .high = hash.high64, .row = {}};
}

ScratchTable::Bucket& ScratchTable::Find(const Bucket& wanted) const {
  for (uint64_t at = wanted.high;; ++at) {
    Bucket& bucket = buckets_[at & (buckets_.size() - 1)];
    if (bucket.low == 0 || (bucket.low == wanted.low && bucket.high == wanted.high)) return bucket;
  }
}

ScratchTable::Row ScratchTable::Get(int database, std::string_view name) const {
  return buckets_.empty() ? Row() : Find(BucketOf(database, name)).row;
}

storage::Status ScratchTable::Put(int database, std::string_view name, Row row) {
  if (row.empty() && Get(database, name).empty()) return {};
  if (used_ * 4 >= buckets_.size() * 3) {
    if (storage::Status rebuilt = Rebuild(); !rebuilt) return rebuilt;
  }
  Bucket wanted = BucketOf(database, name);
  wanted.row = row;
  if (std::exchange(Find(wanted), wanted).low == 0) ++used_;
  return {};
}

// Drops the empty rows, and makes room for as many rows again.
storage::Status ScratchTable::Rebuild() {
  const auto live = static_cast<size_t>(
      std::ranges::count_if(buckets_, [](const Bucket& each) { return !each.row.empty(); }));
  const size_t count = std::bit_ceil(std::max<size_t>(2 * live, 4096));
  auto file = std::make_unique<ScratchFile>();
  const storage::Result<void*> memory = file->Map(count * sizeof(Bucket));
  if (!memory) return std::unexpected(memory.error());
  for (const Bucket& bucket : std::exchange(buckets_, {static_cast<Bucket*>(*memory), count})) {
    if (!bucket.row.empty()) Find(bucket) = bucket;
  }
  file_ = std::move(file);
  used_ = live;
  return {};
}

}  // namespace copier
