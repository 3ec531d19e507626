#include "storage/wal/shared_log_writer.h"

#include <array>

#include "storage/disk/failpoint.h"
#include "storage/wal/shared_log_segment.h"

namespace storage {
namespace {

Status Failed(const char* failpoint) {
  return std::unexpected(Error{Code::kIo, std::string("failpoint ") + failpoint});
}

// The zeros of a segment may have left the page cache. A write that ends inside a new page would
// then have to read that page first.
std::string_view PaddingOf(const LogPart& part, const LogTarget& target) {
  static constexpr std::array<char, 4096> kPage = {};
  const size_t used = part.end() % kPage.size();
  const size_t size = kPage.size() - used;
  const bool is_new_page = used != 0 && used <= part.bytes.size();
  if (!target.syncs_each_write || !is_new_page || part.end() + size > target.segment_bytes)
    return {};
  return {kPage.data(), size};
}

}  // namespace

Result<std::unique_ptr<File>> LogTarget::NewSegment(uint64_t number) const {
  SegmentHeader numbered = header;
  numbered.number = number;
  return CreateSegment(*disk, directory, segment_bytes, numbered,
                       /*writes_zeros=*/syncs_each_write);
}

Status PartWriter::Run(const std::vector<LogPart>& parts, bool sync) {
  for (const LogPart& part : parts) {
    if (Status status = WritePart(part); !status) return status;
  }
  return sync ? Sync() : Status();
}

Status PartWriter::WritePart(const LogPart& part) {
  if (part.begins_segment) {
    if (Status status = Sync(); !status) return status;
    if (Status status = MoveTo(part.segment); !status) return status;
  }
  if (Failpoint("wal.before_write")) return Failed("wal.before_write");
  std::vector<std::string_view> pieces = part.bytes.Pieces();
  if (const std::string_view zeros = PaddingOf(part, *target_); !zeros.empty())
    pieces.push_back(zeros);
  if (Status status = file_->WritePiecesAt(part.offset, pieces); !status) return status;
  if (Failpoint("wal.after_write")) return Failed("wal.after_write");
  return {};
}

Status PartWriter::Sync() {
  if (!file_) return {};  // No segment is open yet.
  if (Failpoint("wal.before_sync")) return Failed("wal.before_sync");
  if (Status status = file_->SyncData(); !status) {
    return std::unexpected(Error{Code::kIo, status.error().what});
  }
  if (Failpoint("wal.after_sync")) return Failed("wal.after_sync");
  return {};
}

Status PartWriter::MoveTo(uint64_t segment) {
  if (Failpoint("wal.rotate")) return Failed("wal.rotate");
  if (Status status = OpenSegment(segment); !status) return status;
  return target_->tail->Set(segment);
}

Status PartWriter::OpenSegment(uint64_t segment) {
  if (prepared_) {
    file_ = std::move(prepared_);
    prepared_ = nullptr;
    return {};
  }
  Result<std::unique_ptr<File>> created = target_->NewSegment(segment);
  if (!created) return std::unexpected(created.error());
  file_ = std::move(*created);
  return {};
}

}  // namespace storage
