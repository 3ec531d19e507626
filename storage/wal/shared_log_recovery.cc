#include "storage/wal/shared_log_recovery.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "storage/disk/tolerant_file.h"
#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"

namespace storage {
namespace {

struct Segment {
  uint64_t number = 0;
  uint64_t seed = 0;
  uint64_t size = 0;
  std::string header_damage;
  bool cut_short = false;
  std::unique_ptr<TolerantFile> file;
};

// A parsed record for the second pass. `damaged` marks bytes that are not a valid record.
struct Seen {
  RecordHeader header;
  std::optional<PartitionState> state;
  EntryAddress address;
  bool damaged = false;
};

bool IsDamaged(const std::vector<Seen>& records) {
  return std::any_of(records.begin(), records.end(), [](const Seen& seen) { return seen.damaged; });
}

struct Tracked {
  PartitionLog log;
  size_t confirmed = 0;  // The damage count at the partition's last record.
};

class Recovery {
 public:
  Recovery(Disk& disk, const RecoveryOptions& options,
           const std::function<void(uint64_t, uint64_t)>& progress)
      : disk_(disk), options_(options), progress_(progress) {}

  Result<RecoveredLog> Run();

 private:
  Status OpenSegments();
  Status CheckHeader(Segment& segment);

  // True when the log ends in this segment.
  Result<bool> ReadSegment(size_t at);
  void CheckUnused(const Segment& segment);
  void DetectTotalLoss(size_t at, uint64_t offset);
  void NoteBatch(uint64_t offset, const WriteBatchHeader& batch);
  // Handles an offset without a batch. Returns nullopt if the log ends here, or else the offset to
  // resume at. The segment's size means the next segment.
  Result<std::optional<uint64_t>> ResumeFrom(size_t at, uint64_t offset);
  // Returns the offset of the next batch, or else the segment's size.
  Result<std::optional<uint64_t>> SkipDamage(const Segment& segment, uint64_t offset) const;
  Result<std::vector<Seen>> ReadBatch(const Segment& segment, FileWindow& window, uint64_t offset,
                                      const WriteBatchHeader& batch) const;

  Result<std::optional<WriteBatchHeader>> BatchAt(const Segment& segment, uint64_t offset) const;
  // Returns the offset of the first batch at or after `offset`.
  Result<std::optional<uint64_t>> FindBatch(const Segment& segment, uint64_t offset) const;
  // Returns the newest batch that any header from here on marks as durable.
  Result<uint64_t> DurableFrom(size_t at, uint64_t offset);

  void Apply(const Segment& segment, const Seen& seen, bool is_base);
  void ApplyState(Tracked& tracked, const Seen& seen, bool is_base);
  void ApplyEntry(Tracked& tracked, const Seen& seen);
  void NoteDamage(uint64_t segment, uint64_t offset, const std::string& what);
  RecoveredLog Finish();

  Disk& disk_;
  const RecoveryOptions& options_;
  const std::function<void(uint64_t, uint64_t)>& progress_;
  std::vector<Segment> segments_;
  std::map<PartitionId, Tracked> tracked_;
  uint64_t tail_ = 0;  // The newest segment in use according to the tail mark; 0 if unknown.
  bool tail_known_ = false;
  // The batches of the current segment that no header has marked as durable yet.
  std::deque<std::pair<uint64_t, uint64_t>> undecided_;  // Number and offset.
  uint64_t known_durable_ = 0;  // The highest result of DurableFrom so far.
  size_t damage_count_ = 0;
  size_t damage_before_batch_ = 0;  // damage_count_ before the current batch.
  std::optional<Error> unknown_record_;
  RecoveredLog out_;
};

Result<RecoveredLog> Recovery::Run() {
  if (Status status = OpenSegments(); !status) return std::unexpected(status.error());
  uint64_t total = 0;
  for (const Segment& segment : segments_) total += segment.size;

  uint64_t done = 0;
  size_t at = 0;
  for (; at < segments_.size(); ++at) {
    const Segment& segment = segments_[at];
    if (!segment.header_damage.empty()) NoteDamage(segment.number, 0, segment.header_damage);
    const Result<bool> ended = ReadSegment(at);
    if (!ended) return std::unexpected(ended.error());
    if (segment.cut_short) NoteDamage(segment.number, segment.size, "the file was cut short");
    if (unknown_record_) return std::unexpected(*unknown_record_);
    done += segments_[at].size;
    if (progress_) progress_(done, total);
    if (*ended) break;
  }
  for (++at; at < segments_.size(); ++at) CheckUnused(segments_[at]);
  const uint64_t newest = segments_.empty() ? 0 : segments_.back().number;
  if (newest < tail_) {
    NoteDamage(tail_, 0, "the newest segment is missing");
  } else if (newest == 0 && options_.must_exist) {
    NoteDamage(1, 0, "the whole log is missing");
  } else if (out_.last_batch > 0 && !tail_known_) {
    // The mark is written before the first batch. Without it, the newest segments may be lost too.
    NoteDamage(newest, 0, "the mark of the newest segment is missing or cannot be read");
  }
  return Finish();
}

// Checks a segment after the end of the log. If it is marked as used, either power failed before
// its first batch was durable, or that batch is damaged. Damage rarely affects only the batch.
void Recovery::CheckUnused(const Segment& segment) {
  if (segment.number > tail_) return;
  constexpr uint64_t kFirstEnd = kSegmentHeaderBytes + kBatchHeaderBytes;
  std::string what = segment.header_damage;
  if (segment.cut_short) what = "the file was cut short";
  if (segment.file->IsUnreadable(0, kFirstEnd)) what = "its first batch cannot be read";
  if (!what.empty()) NoteDamage(segment.number, 0, what);
}

Status Recovery::OpenSegments() {
  const std::optional<uint64_t> tail =
      TailMark::Read(disk_, options_.directory, TailSeed(options_.node_id, options_.shard));
  tail_known_ = tail.has_value();
  tail_ = tail.value_or(0);
  const Result<std::vector<std::string>> names = disk_.List(options_.directory);
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {  // Sorted by name, which is sorted by number.
    const std::optional<uint64_t> number = SegmentNumber(name);
    if (!number) continue;
    Result<std::unique_ptr<File>> file = disk_.Open(options_.directory + "/" + name);
    if (!file) return std::unexpected(file.error());
    const Result<uint64_t> size = (*file)->Size();
    if (!size) return std::unexpected(size.error());
    segments_.push_back({.number = *number,
                         .seed = SegmentSeed(options_.node_id, options_.shard, *number),
                         .size = *size,
                         .header_damage = {},
                         .file = std::make_unique<TolerantFile>(std::move(*file))});
    if (Status status = CheckHeader(segments_.back()); !status) return status;
  }
  return {};
}

Status Recovery::CheckHeader(Segment& segment) {
  const std::string path = SegmentPath(options_.directory, segment.number);
  Result<SegmentHeader> header = ReadSegmentHeader(*segment.file);
  if (!header) header = ReadSegmentHeader(*segment.file);
  if (!header && header.error().code == Code::kInvalid) {
    return std::unexpected(Error{Code::kInvalid, path + ": " + header.error().what});
  }
  if (!header) {
    const bool unreadable = segment.file->IsUnreadable(0, kSegmentHeaderBytes);
    segment.header_damage = unreadable ? "the header cannot be read" : header.error().what;
    return {};  // Its records' checksums still tell whether they are ours.
  }
  if (header->number != segment.number || header->shard != options_.shard) {
    return std::unexpected(Error{Code::kInvalid, path + ": is segment " +
                                                     std::to_string(header->number) + " of shard " +
                                                     std::to_string(header->shard)});
  }
  if (header->node_id != options_.node_id) {
    return std::unexpected(Error{Code::kInvalid, path + ": was written by node " + header->node_id +
                                                     ", this is " + options_.node_id});
  }
  // A segment from before the cluster was known has no id.
  if (!header->cluster_id.empty() && header->cluster_id != options_.cluster_id) {
    return std::unexpected(Error{Code::kInvalid, path + ": belongs to cluster " +
                                                     header->cluster_id + ", not to '" +
                                                     options_.cluster_id + "'"});
  }
  segment.cut_short = segment.size < header->bytes;
  return {};
}

Result<bool> Recovery::ReadSegment(size_t at) {
  const Segment& segment = segments_[at];
  FileWindow window(*segment.file, segment.size);
  uint64_t offset = kSegmentHeaderBytes;
  out_.end_segment = segment.number;
  undecided_.clear();

  while (true) {
    const Result<std::string_view> bytes = window.At(offset, kBatchHeaderBytes);
    if (!bytes) return std::unexpected(bytes.error());
    std::optional<WriteBatchHeader> batch = DecodeBatchHeader(*bytes, segment.seed, offset);
    if (!batch) {  // Retry, because a bad read may be transient.
      const Result<std::optional<WriteBatchHeader>> again = BatchAt(segment, offset);
      if (!again) return std::unexpected(again.error());
      batch = *again;
    }
    const bool is_base = at == 0 && offset == kSegmentHeaderBytes && batch;
    if (is_base && segment.number > 1) out_.last_batch = batch->number - 1;

    if (!batch) {
      const Result<std::optional<uint64_t>> next = ResumeFrom(at, offset);
      if (!next) return std::unexpected(next.error());
      out_.end_offset = offset;
      if (!*next) return true;
      if (**next >= segment.size) return false;
      offset = **next;
      const Result<std::optional<WriteBatchHeader>> found = BatchAt(segment, offset);
      if (!found) return std::unexpected(found.error());
      out_.last_batch = (*found)->number - 1;
      continue;
    }
    if (batch->number != out_.last_batch + 1) {
      NoteDamage(segment.number, offset,
                 "batch " + std::to_string(batch->number) + " follows batch " +
                     std::to_string(out_.last_batch));
    }
    Result<std::vector<Seen>> records = ReadBatch(segment, window, offset, *batch);
    if (records && IsDamaged(*records)) {
      FileWindow afresh(*segment.file, segment.size);
      records = ReadBatch(segment, afresh, offset, *batch);
    }
    if (!records) return std::unexpected(records.error());
    if (IsDamaged(*records)) {
      const Result<uint64_t> durable = DurableFrom(at, offset);
      if (!durable) return std::unexpected(durable.error());
      // All segments before the newest are synced. An unreadable sector counts as written.
      const bool is_certain =
          segment.number < tail_ || segment.file->IsUnreadable(offset, offset + batch->bytes);
      if (*durable < batch->number && !is_certain) {  // Torn: it was never acknowledged.
        DetectTotalLoss(at, offset);
        out_.end_offset = offset;
        return true;
      }
    }
    damage_before_batch_ = damage_count_;
    for (const Seen& seen : *records) Apply(segment, seen, is_base);
    NoteBatch(offset, *batch);
    offset += batch->bytes;
  }
}

// Checks a segment that ends at `offset`. Older segments are removed only once the states at the
// head of the next one are durable. If the oldest segment lacks them, the cause is not a torn
// write.
void Recovery::DetectTotalLoss(size_t at, uint64_t offset) {
  const uint64_t number = segments_[at].number;
  if (at > 0 || offset != kSegmentHeaderBytes || number == 1) return;
  NoteDamage(number, offset, "the segments before it are missing, and it holds nothing");
}

void Recovery::NoteBatch(uint64_t offset, const WriteBatchHeader& batch) {
  out_.last_batch = batch.number;
  undecided_.emplace_back(batch.number, offset);
  while (!undecided_.empty() && undecided_.front().first <= batch.durable) undecided_.pop_front();
}

Result<std::optional<uint64_t>> Recovery::ResumeFrom(size_t at, uint64_t offset) {
  const Segment& segment = segments_[at];
  const bool has_next = at + 1 < segments_.size();
  if (has_next) {
    const Result<std::optional<WriteBatchHeader>> first =
        BatchAt(segments_[at + 1], kSegmentHeaderBytes);
    if (!first) return std::unexpected(first.error());
    if (*first && (*first)->number == out_.last_batch + 1) {
      DetectTotalLoss(at, offset);
      return segment.size;
    }
    if (segments_[at + 1].number != segment.number + 1) {
      NoteDamage(segment.number, offset,
                 "segments up to " + std::to_string(segments_[at + 1].number) + " are missing");
      return SkipDamage(segment, offset);
    }
  }
  const Result<uint64_t> durable = DurableFrom(at, offset);
  if (!durable) return std::unexpected(durable.error());
  const bool unreadable = segment.file->IsUnreadable(offset, offset + kBatchHeaderBytes);
  if (*durable <= out_.last_batch && !unreadable) {
    DetectTotalLoss(at, offset);
    return std::optional<uint64_t>();
  }
  NoteDamage(segment.number, offset,
             "batch " + std::to_string(out_.last_batch + 1) +
                 (unreadable ? " cannot be read" : " is damaged"));
  return SkipDamage(segment, offset);
}

Result<std::optional<uint64_t>> Recovery::SkipDamage(const Segment& segment,
                                                     uint64_t offset) const {
  const Result<std::optional<uint64_t>> next = FindBatch(segment, offset + 8);
  if (!next) return std::unexpected(next.error());
  return next->value_or(segment.size);
}

Result<std::vector<Seen>> Recovery::ReadBatch(const Segment& segment, FileWindow& window,
                                              uint64_t offset,
                                              const WriteBatchHeader& batch) const {
  std::vector<Seen> out;
  const uint64_t end = offset + batch.bytes;
  uint64_t at = offset + kBatchHeaderBytes;
  while (at < end) {
    Result<std::string_view> bytes = window.At(at, kRecordHeaderBytes);
    if (!bytes) return std::unexpected(bytes.error());
    const size_t claimed = ClaimedRecordBytes(*bytes);
    const bool plausible = claimed > 0 && claimed <= end - at;
    if (plausible) bytes = window.At(at, claimed);
    if (!bytes) return std::unexpected(bytes.error());
    const std::optional<Record> record =
        plausible ? DecodeRecord(*bytes, segment.seed) : std::nullopt;

    Seen seen;
    if (!record) {
      seen.damaged = true;
      seen.address.offset = at;
      out.push_back(seen);
      if (!plausible) break;  // The next record's offset is unknown.
      at += claimed;
      continue;
    }
    seen.header = record->header;
    seen.address = {.offset = at,
                    .segment = static_cast<uint32_t>(segment.number),
                    .payload_bytes = static_cast<uint32_t>(record->payload.size()),
                    .term = record->header.term};
    const RecordKind kind = record->header.kind;
    if (kind == RecordKind::kState || kind == RecordKind::kReset) {
      seen.state = DecodePartitionState(record->payload);
      seen.damaged = !seen.state;
    }
    out.push_back(seen);
    at += record->size;
  }
  return out;
}

Result<std::optional<WriteBatchHeader>> Recovery::BatchAt(const Segment& segment,
                                                          uint64_t offset) const {
  char bytes[kBatchHeaderBytes];
  const Result<size_t> read = segment.file->ReadAt(offset, bytes, sizeof(bytes));
  if (!read) return std::unexpected(read.error());
  return DecodeBatchHeader({bytes, *read}, segment.seed, offset);
}

Result<std::optional<uint64_t>> Recovery::FindBatch(const Segment& segment, uint64_t offset) const {
  FileWindow window(*segment.file, segment.size);
  while (offset + kBatchHeaderBytes <= segment.size) {
    const Result<std::string_view> bytes = window.At(offset, kBatchHeaderBytes);
    if (!bytes) return std::unexpected(bytes.error());
    if (bytes->size() < kBatchHeaderBytes) break;
    for (size_t skip = 0; skip + kBatchHeaderBytes <= bytes->size(); skip += 8, offset += 8) {
      if (DecodeBatchHeader(bytes->substr(skip), segment.seed, offset)) return offset;
    }
  }
  return std::optional<uint64_t>();
}

Result<uint64_t> Recovery::DurableFrom(size_t at, uint64_t offset) {
  uint64_t durable = 0;
  for (; at < segments_.size(); ++at, offset = kSegmentHeaderBytes) {
    while (true) {
      const Result<std::optional<uint64_t>> found = FindBatch(segments_[at], offset);
      if (!found) return std::unexpected(found.error());
      if (!*found) break;
      const Result<std::optional<WriteBatchHeader>> batch = BatchAt(segments_[at], **found);
      if (!batch) return std::unexpected(batch.error());
      durable = std::max(durable, (*batch)->durable);
      offset = **found + 8;
    }
  }
  known_durable_ = std::max(known_durable_, durable);
  return durable;
}

void Recovery::Apply(const Segment& segment, const Seen& seen, bool is_base) {
  if (seen.damaged) return NoteDamage(segment.number, seen.address.offset, "damaged record");

  Tracked& tracked = tracked_[seen.header.partition];
  PartitionLog& log = tracked.log;
  // Only an intact batch with the states of all partitions proves that no other partition was lost.
  const bool confirms =
      seen.header.partition != kWholeLog ||
      (seen.header.kind == RecordKind::kState && damage_count_ == damage_before_batch_);
  if (confirms) tracked.confirmed = damage_count_;
  if (seen.header.kind == RecordKind::kState) return ApplyState(tracked, seen, is_base);

  if (seen.header.ordinal != log.ordinal + 1) log.corrupt = true;
  log.ordinal = seen.header.ordinal;
  switch (seen.header.kind) {
    case RecordKind::kEntry:
      return ApplyEntry(tracked, seen);
    case RecordKind::kHardState:
      log.hard_state = {.term = seen.header.term, .voted_for = seen.header.index};
      return;
    case RecordKind::kReset:  // It holds the complete state, so earlier damage no longer counts.
      log.Reset({.term = seen.header.term, .index = seen.header.index});
      log.hard_state = seen.state->hard_state;
      return;
    case RecordKind::kRelease:
      return log.Release({.term = seen.header.term, .index = seen.header.index});
    case RecordKind::kState:
    case RecordKind::kBatch:
      break;
  }
  unknown_record_ =
      Error{Code::kInvalid, SegmentPath(options_.directory, segment.number) + " at " +
                                std::to_string(seen.address.offset) + ": record of unknown kind " +
                                std::to_string(static_cast<int>(seen.header.kind)) +
                                ": was it written by a newer version?"};
}

// A state at the head of the oldest segment starts the partition's log. Any other state only
// confirms it.
void Recovery::ApplyState(Tracked& tracked, const Seen& seen, bool is_base) {
  PartitionLog& log = tracked.log;
  const PartitionState& state = *seen.state;
  if (is_base) {
    log.Reset(state.last);
    log.released = state.released;
    log.corrupt = state.corrupt;
  } else if (log.ordinal != seen.header.ordinal || log.last() != state.last || state.corrupt) {
    log.corrupt = true;
  }
  log.ordinal = seen.header.ordinal;
  log.hard_state = state.hard_state;
}

void Recovery::ApplyEntry(Tracked& tracked, const Seen& seen) {
  PartitionLog& log = tracked.log;
  const raft::Index index = seen.header.index;
  if (index <= log.released.index || index > log.last().index + 1) log.corrupt = true;
  if (log.corrupt) return;  // Its entries will not be used.
  if (index <= log.base().index) log.Rebase(index);
  log.Append(index, seen.address);
}

void Recovery::NoteDamage(uint64_t segment, uint64_t offset, const std::string& what) {
  ++damage_count_;
  out_.damage.push_back({Code::kCorrupt, SegmentPath(options_.directory, segment) + " at " +
                                             std::to_string(offset) + ": " + what});
}

RecoveredLog Recovery::Finish() {
  if (damage_count_ > 0) tracked_.try_emplace(kWholeLog);
  for (auto& [partition, tracked] : tracked_) {
    PartitionLog& log = tracked.log;
    if (tracked.confirmed < damage_count_) log.corrupt = true;
    // Unreleased entries were lost with their segments.
    if (log.base().index > log.released.index) {
      log.corrupt = true;
      out_.damage.push_back({Code::kCorrupt, options_.directory + ": entries " +
                                                 std::to_string(log.released.index + 1) + " to " +
                                                 std::to_string(log.base().index) +
                                                 " of partition " + std::to_string(partition) +
                                                 " are missing"});
    }
    out_.partitions.emplace(partition, std::move(log));
  }
  // The batch that proved durability may be torn, and then this start wipes it. Future batches must
  // repeat its claim, or the next start would mistake the damage for a torn write.
  out_.last_batch = std::max(out_.last_batch, known_durable_);
  out_.undecided_offset = undecided_.empty() ? out_.end_offset : undecided_.front().second;
  for (Segment& segment : segments_) {
    if (segment.number <= out_.end_segment) {
      out_.segments.push_back(segment.number);
    } else {
      out_.dropped.insert(out_.dropped.begin(), segment.number);
    }
  }
  return std::move(out_);
}

}  // namespace

Result<RecoveredLog> RecoverSharedLog(Disk& disk, const RecoveryOptions& options,
                                      const std::function<void(uint64_t, uint64_t)>& progress) {
  return Recovery(disk, options, progress).Run();
}

}  // namespace storage
