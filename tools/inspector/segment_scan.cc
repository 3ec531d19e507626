#include "tools/inspector/segment_scan.h"

#include <algorithm>

#include "storage/wal/shared_log_segment.h"

namespace inspector {
namespace {

using storage::FileWindow;
using storage::kBatchHeaderBytes;
using storage::Record;
using storage::RecordKind;
using storage::WriteBatchHeader;

// Cannot fail, because a tolerant file returns zeros for unreadable bytes.
std::string_view BytesAt(FileWindow& window, uint64_t offset, size_t size) {
  const storage::Result<std::string_view> bytes = window.At(offset, size);
  return bytes ? *bytes : std::string_view();
}

class Scan {
 public:
  Scan(const storage::File& file, uint64_t seed, const OnRecord& on_record, SegmentReport& report)
      : seed_(seed), on_record_(on_record), report_(report), window_(file, report.bytes) {}

  void Run() {
    uint64_t offset = storage::kSegmentHeaderBytes;
    report_.end_offset = offset;
    while (true) {
      const auto batch =
          storage::DecodeBatchHeader(BytesAt(window_, offset, kBatchHeaderBytes), seed_, offset);
      if (!batch) {
        const uint64_t next = FindBatch(offset + 8);
        if (next == 0) break;
        report_.damage.push_back({offset, "no batch for " + std::to_string(next - offset) +
                                              " bytes, and more behind it"});
        offset = next;
        continue;
      }
      ReadBatch(offset, *batch);
      offset += batch->bytes;
      report_.end_offset = offset;
    }
    report_.trailing_bytes = TrailingBytes(report_.end_offset);
  }

 private:
  void ReadBatch(uint64_t offset, const WriteBatchHeader& batch) {
    ++report_.batches;
    if (report_.first_batch == 0) report_.first_batch = batch.number;
    report_.last_batch = batch.number;
    report_.durable_batch = std::max(report_.durable_batch, batch.durable);
    const uint64_t end = offset + batch.bytes;
    for (uint64_t at = offset + kBatchHeaderBytes; at < end;) {
      const size_t claimed =
          storage::ClaimedRecordBytes(BytesAt(window_, at, storage::kRecordHeaderBytes));
      const bool plausible = claimed > 0 && claimed <= end - at;
      const std::optional<Record> record =
          plausible ? storage::DecodeRecord(BytesAt(window_, at, claimed), seed_) : std::nullopt;
      if (record) {
        Count(*record);
        if (on_record_) on_record_(at, batch, *record);
      } else {
        report_.damage.push_back({at, "damaged record in batch " + std::to_string(batch.number)});
        if (!plausible) return;  // The next record's offset is unknown.
      }
      at += claimed;
    }
  }

  void Count(const Record& record) {
    ++report_.records;
    PartitionRecords& partition = report_.partitions[record.header.partition];
    switch (record.header.kind) {
      case RecordKind::kEntry: {
        ++partition.entries;
        partition.payload_bytes += record.payload.size();
        const raft::Position position = {record.header.term, record.header.index};
        if (partition.lowest.index == 0 || position.index < partition.lowest.index) {
          partition.lowest = position;
        }
        if (position.index >= partition.highest.index) partition.highest = position;
        return;
      }
      case RecordKind::kHardState:
        ++partition.hard_states;
        return;
      case RecordKind::kReset:
        ++partition.resets;
        return;
      case RecordKind::kRelease:
        ++partition.releases;
        return;
      case RecordKind::kState:
        ++partition.states;
        return;
      case RecordKind::kBatch:
        return;
    }
  }

  // Returns 0 if no batch begins at or after `offset`.
  uint64_t FindBatch(uint64_t offset) {
    for (; offset + kBatchHeaderBytes <= report_.bytes;) {
      const std::string_view bytes = BytesAt(window_, offset, kBatchHeaderBytes);
      if (bytes.size() < kBatchHeaderBytes) return 0;
      for (size_t skip = 0; skip + kBatchHeaderBytes <= bytes.size(); skip += 8, offset += 8) {
        if (storage::DecodeBatchHeader(bytes.substr(skip), seed_, offset)) return offset;
      }
    }
    return 0;
  }

  uint64_t TrailingBytes(uint64_t offset) {
    uint64_t trailing = 0;
    for (uint64_t at = offset; at < report_.bytes;) {
      const std::string_view bytes = BytesAt(window_, at, 1);
      if (bytes.empty()) break;
      const size_t last = bytes.find_last_not_of('\0');
      if (last != std::string_view::npos) trailing = at + last + 1 - offset;
      at += bytes.size();
    }
    return trailing;
  }

  const uint64_t seed_;
  const OnRecord& on_record_;
  SegmentReport& report_;
  FileWindow window_;
};

}  // namespace

SegmentReport ScanSegment(const storage::File& file, uint64_t number, uint64_t seed,
                          const OnRecord& on_record) {
  SegmentReport report;
  report.number = number;
  report.bytes = file.Size().value_or(0);
  const storage::Result<storage::SegmentHeader> header = storage::ReadSegmentHeader(file);
  if (header) {
    report.header = *header;
  } else {
    report.header_damage = header.error().what;
  }
  Scan(file, seed, on_record, report).Run();
  if (report.header && report.bytes < report.header->bytes) {
    report.damage.push_back(
        {report.bytes,
         "the file was cut short: " + std::to_string(report.header->bytes) + " bytes were made"});
  }
  return report;
}

}  // namespace inspector
