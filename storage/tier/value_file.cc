#include "storage/tier/value_file.h"

#include <lz4.h>
#include <xxhash.h>

#include <cassert>
#include <cerrno>
#include <cstring>
#include <utility>

#include "storage/types/varint.h"

namespace storage {
namespace {

constexpr size_t kValueBlockBytes = 256 << 10;

struct BlockHead {
  uint32_t size = 0;  // 0: the record ends.
  uint32_t checksum = 0;
};

uint32_t ChecksumOf(std::string_view record, uint32_t seed = 0) {
  return static_cast<uint32_t>(XXH3_64bits_withSeed(record.data(), record.size(), seed));
}

std::optional<std::string> Decompress(std::string_view record) {
  const std::optional<uint64_t> size = TakeVarint(record);
  if (!size || *size > Location::kBytesMax || record.empty()) return std::nullopt;
  if (*size == 0) return std::string(record);
  std::string value(1 + *size, record.front());
  const int count =
      LZ4_decompress_safe(record.data() + 1, value.data() + 1, static_cast<int>(record.size() - 1),
                          static_cast<int>(*size));
  if (std::cmp_not_equal(count, *size)) return std::nullopt;
  return value;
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
  if (!opened) return std::unexpected(opened.error());
  std::shared_ptr<File> file = std::move(*opened);
  const std::lock_guard lock(open_mutex_);
  if (!file_ && disk_->open_files < disk_->open_files_max) {
    ++disk_->open_files;
    file_ = file;
  }
  return file;
}

Result<std::string> ValueFile::Read(uint64_t offset, size_t size) {
  const Result<std::shared_ptr<File>> file = Open();
  if (!file) return std::unexpected(file.error());
  disk_->reads.fetch_add(1, std::memory_order_relaxed);
  std::string bytes(size, '\0');
  const Result<size_t> count = (*file)->ReadAt(offset, bytes.data(), size);
  if (!count) return std::unexpected(count.error());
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
  location.SetRecord(0, 0, out.size() - begin);
  location.set_value_bytes(payload.size());
  return location;
}

// A record in blocks:  (size u32 | checksum u32 | a record of the next piece)* | at least 8 zeros
// Each checksum is seeded with the one before, and the location has the last.
void BlockPacker::Add(std::string_view payload, std::string& out) {
  payload_bytes_ += payload.size();
  while (!payload.empty()) {
    const std::string_view part = payload.substr(0, kValueBlockBytes - begun_.size());
    payload.remove_prefix(part.size());
    if (begun_.append(part).size() < kValueBlockBytes) return;
    AddBlock(out);
  }
}

void BlockPacker::AddBlock(std::string& out) {
  const size_t begin = out.size();
  out.append(sizeof(BlockHead), '\0');
  const size_t size = PackValue(head_, begun_, out).size();
  begun_.clear();
  checksum_ = ChecksumOf(std::string_view(out).substr(out.size() - size), checksum_);
  const BlockHead head{static_cast<uint32_t>(size), checksum_};
  std::memcpy(out.data() + begin, &head, sizeof head);
  record_bytes_ += out.size() - begin;
}

Location BlockPacker::Finish(std::string& out) {
  if (!begun_.empty()) AddBlock(out);
  constexpr size_t kScale = Location::kBlocksScale;
  const uint64_t padded = (record_bytes_ + sizeof(BlockHead) + kScale - 1) / kScale * kScale;
  out.append(padded - std::exchange(record_bytes_, padded), '\0');
  Location location{.checksum = checksum_, .has_blocks = true};
  location.SetRecord(0, 0, record_bytes_);
  location.set_value_bytes(payload_bytes_);
  return location;
}

bool IsRecordAt(const Location& location, std::string_view record) {
  return record.size() == location.size() && ChecksumOf(record) == location.checksum;
}

std::unexpected<Error> ValueFile::Damaged(const Location& location) const {
  const uint64_t offset = location.offset;
  return std::unexpected(
      Error{Code::kCorrupt, path_ + " at " + std::to_string(offset) + ": a value is damaged"});
}

Result<std::string> ValueFile::Unpack(std::string_view record, const Location& location) {
  if (!IsRecordAt(location, record)) return Damaged(location);
  std::optional<std::string> value = Decompress(record);
  if (!value) return Damaged(location);
  return std::move(*value);
}

Status ValueFile::ReadValue(const Location& location, Take take) {
  if (location.has_blocks) return ReadBlocks(location, take);
  const Result<std::string> record = Read(location.offset, location.size());
  const Result<std::string> value = record ? Unpack(*record, location) : record;
  if (!value) return Fail(location, value.error());
  return take(*value);
}

Status ValueFile::ReadBlocks(const Location& location, Take take) {
  for (BlockReader blocks(*this, location);;) {
    const Result<std::string> piece = blocks.Next();
    if (!piece) return std::unexpected(piece.error());
    if (piece->empty()) return {};
    if (Status status = take(*piece); !status) return status;
  }
}

Result<std::string> BlockReader::Next() {
  Result<std::string> piece = ReadBlock();
  if (!piece) return file_.Fail(location_, piece.error());
  return piece;
}

// Each read also fetches the head of the next block.
Result<std::string> BlockReader::ReadBlock() {
  const bool is_first = read_bytes_ == 0;
  if (is_first) {
    Result<std::string> first = file_.Read(location_.offset, sizeof(BlockHead));
    if (!first) return first;
    head_ = std::move(*first);
    read_bytes_ = sizeof(BlockHead);
  }
  BlockHead head;
  if (head_.size() != sizeof head) return file_.Damaged(location_);
  std::memcpy(static_cast<void*>(&head), head_.data(), sizeof head);
  if (head.size == 0 && checksum_ == location_.checksum && !is_first) return std::string();
  if (head.size > 2 * kValueBlockBytes || read_bytes_ + head.size > location_.size())
    return file_.Damaged(location_);

  Result<std::string> bytes = file_.Read(location_.offset + read_bytes_, head.size + sizeof head);
  if (!bytes) return bytes;
  read_bytes_ += head.size + sizeof head;
  const std::string_view record = std::string_view(*bytes).substr(0, head.size);
  head_ = bytes->substr(record.size());
  checksum_ = ChecksumOf(record, checksum_);
  std::optional<std::string> piece = checksum_ == head.checksum ? Decompress(record) : std::nullopt;
  if (!piece) return file_.Damaged(location_);
  if (!is_first) piece->erase(0, 1);
  return std::move(*piece);
}

bool IsDiskFault(const Error& error) {
  return error.code != Code::kNoMemory && error.number != EMFILE && error.number != ENFILE &&
         error.number != ENOMEM;
}

std::unexpected<Error> ValueFile::Fail(const Location& location, Error error) {
  ++disk_->read_errors;
  if (IsDiskFault(error) && !location.is_unreadable) ++failures_;
  return std::unexpected(std::move(error));
}

}  // namespace storage
