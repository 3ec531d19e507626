#include "storage/tier/value_file.h"

#include <lz4.h>
#include <xxhash.h>

#include <cassert>
#include <cerrno>
#include <utility>

#include "storage/types/varint.h"

namespace storage {
namespace {

uint32_t ChecksumOf(std::string_view record) {
  return static_cast<uint32_t>(XXH3_64bits(record.data(), record.size()));
}

}  // namespace

ValueFile::ValueFile(std::shared_ptr<ValueDisk> disk, std::string path, uint32_t number,
                     uint64_t size)
    : disk_(std::move(disk)), path_(std::move(path)), number_(number), size_(size) {
  disk_->file_bytes += size;
}

ValueFile::~ValueFile() {
  disk_->file_bytes -= size_;
  if (file_) --disk_->open_files;
}

void ValueFile::Grow(uint64_t bytes) {
  size_ += bytes;
  disk_->file_bytes += bytes;
  disk_->written_bytes += bytes;
}

Result<std::shared_ptr<File>> ValueFile::Open() {
  {
    const std::lock_guard lock(open_mutex_);
    if (file_) return file_;
  }
  Result<std::unique_ptr<File>> opened = disk_->disk.OpenUncached(path_);
  if (!opened) return tl::unexpected(opened.error());
  std::shared_ptr<File> file = std::move(*opened);
  const std::lock_guard lock(open_mutex_);
  if (!file_ && disk_->open_files < ValueDisk::kOpenFilesMax) {
    ++disk_->open_files;
    file_ = file;
  }
  return file;
}

Result<std::string> ValueFile::Read(uint64_t offset, size_t size) {
  const Result<std::shared_ptr<File>> file = Open();
  if (!file) return Fail(file.error());
  disk_->reads.fetch_add(1, std::memory_order_relaxed);
  std::string bytes(size, '\0');
  const Result<size_t> count = (*file)->ReadAt(offset, bytes.data(), size);
  if (!count) return Fail(count.error());
  bytes.resize(*count);
  return bytes;
}

std::optional<DirectFile> ValueFile::BeginDirectRead() {
  const std::lock_guard lock(open_mutex_);
  const std::optional<DirectFile> direct = file_ ? file_->direct() : std::nullopt;
  if (direct) disk_->reads.fetch_add(1, std::memory_order_relaxed);
  return direct;
}

// A record:  the payload's size if it is compressed, else 0, varint | head u8 | payload, or its LZ4
Location PackValue(char head, std::string_view payload, std::string& out) {
  assert(payload.size() < Location::kBytesMax);
  const size_t begin = out.size();
  AppendVarint(out, payload.size());
  out.push_back(head);
  const size_t packed_at = out.size();
  const size_t room = payload.size() - payload.size() / 8;
  out.resize(packed_at + room);
  const int packed = LZ4_compress_default(payload.data(), out.data() + packed_at,
                                          static_cast<int>(payload.size()), static_cast<int>(room));
  out.resize(packed > 0 ? packed_at + static_cast<size_t>(packed) : begin);
  if (packed <= 0) out.append({'\0', head}).append(payload);
  Location location{.checksum = ChecksumOf(std::string_view(out).substr(begin))};
  location.SetRecord(0, out.size() - begin);
  location.set_value_bytes(payload.size());
  return location;
}

Result<std::string> ValueFile::Unpack(std::string_view record, const Location& location) {
  const auto damaged = [&] {
    const uint64_t offset = location.offset;
    return Fail({Code::kCorrupt, path_ + " at " + std::to_string(offset) + ": a value is damaged"});
  };
  if (record.size() != location.size || ChecksumOf(record) != location.checksum) return damaged();
  const std::optional<uint64_t> size = TakeVarint(record);
  if (!size || *size > Location::kBytesMax || record.empty()) return damaged();
  if (*size == 0) return std::string(record);
  std::string value(1 + *size, record.front());
  const int count =
      LZ4_decompress_safe(record.data() + 1, value.data() + 1, static_cast<int>(record.size() - 1),
                          static_cast<int>(*size));
  if (std::cmp_not_equal(count, *size)) return damaged();
  return value;
}

bool IsDamage(const Error& error) {
  return error.code != Code::kNoMemory && error.number != EMFILE && error.number != ENFILE &&
         error.number != ENOMEM;
}

tl::unexpected<Error> ValueFile::Fail(Error error) {
  ++disk_->read_errors;
  if (IsDamage(error) && !is_failing_.exchange(true)) {
    damage_ = error;
    is_damaged_ = true;
  }
  return tl::unexpected(std::move(error));
}

std::optional<Error> ValueFile::damage() const {
  return is_damaged_ ? std::optional(damage_) : std::nullopt;
}

}  // namespace storage
