// Reads entries of a shared log from disk or from the pending buffers.

#include "storage/wal/shared_log.h"
#include "storage/wal/shared_log_segment.h"

namespace storage {
namespace {

const LogPart* PartHolding(const std::vector<LogPart>& parts, const EntryAddress& address) {
  for (const LogPart& part : parts) {
    if (part.segment == address.segment && address.offset >= part.offset &&
        address.offset < part.end()) {
      return &part;
    }
  }
  return nullptr;
}

}  // namespace

// Returns the record, or nothing if its write has completed.
std::string SharedLog::Unwritten(const EntryAddress& address) const {
  const LogPart* part = PartHolding(pending_, address);
  if (part == nullptr && in_flight_ != nullptr) part = PartHolding(*in_flight_, address);
  if (part == nullptr) return {};
  return part->bytes.Copy(address.offset - part->offset, RecordBytes(address.payload_bytes));
}

// Readers open their own files, because a worker may be writing through the others.
Result<const File*> SharedLog::ReaderOf(uint64_t segment) const {
  std::unique_ptr<File>& reader = readers_[segment];
  if (!reader) {
    Result<std::unique_ptr<File>> file = disk_.Open(SegmentPath(target_->directory, segment));
    if (!file) return tl::unexpected(file.error());
    reader = std::move(*file);
  }
  return reader.get();
}

std::vector<raft::Entry> SharedLog::Read(PartitionId partition, raft::Index first,
                                         size_t bytes_max) const {
  std::vector<raft::Entry> entries;
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return entries;
  const PartitionLog& log = found->second;

  std::optional<FileWindow> window;
  uint64_t window_segment = 0;
  size_t bytes = 0;
  for (raft::Index index = first; const EntryAddress* address = log.Find(index); ++index) {
    if (!entries.empty() && bytes + address->payload_bytes > bytes_max) break;
    const std::string unwritten = Unwritten(*address);
    std::string_view raw = unwritten;
    if (raw.empty()) {
      if (!window || window_segment != address->segment) {
        const Result<const File*> file = ReaderOf(address->segment);
        if (!file) {
          read_error_ = file.error();
          break;
        }
        window.emplace(**file, UINT64_MAX);
        window_segment = address->segment;
      }
      const Result<std::string_view> read =
          window->At(address->offset, RecordBytes(address->payload_bytes));
      if (!read) {
        read_error_ = read.error();
        break;
      }
      raw = *read;
    }
    const std::optional<Record> record = DecodeRecord(
        raw, SegmentSeed(target_->header.node_id, target_->header.shard, address->segment));
    if (!record || record->header.kind != RecordKind::kEntry ||
        record->header.partition != partition || record->header.index != index ||
        record->header.term != address->term) {
      read_error_ =
          Error{Code::kCorrupt, SegmentPath(target_->directory, address->segment) + " at " +
                                    std::to_string(address->offset) + ": the entry is damaged"};
      break;
    }
    bytes += record->payload.size();
    entries.push_back({.term = record->header.term,
                       .index = index,
                       .kind = record->header.entry_kind,
                       .payload = record->payload.empty()
                                      ? nullptr
                                      : std::make_shared<const std::string>(record->payload)});
  }
  return entries;
}

}  // namespace storage
