#include "storage/wal/shared_log.h"

#include <algorithm>
#include <cassert>

#include "storage/disk/tolerant_file.h"
#include "storage/wal/shared_log_recovery.h"
#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"

namespace storage {
namespace {

constexpr size_t kSpareBytesMax = 8 << 20;          // A buffer that once held more is not kept.
constexpr uint64_t kSyncAheadBytesMin = 512 << 10;  // Less is synced quickly anyway.

PartitionState StateOf(const PartitionLog& log) {
  return {.hard_state = log.hard_state,
          .last = log.last(),
          .released = log.released,
          .corrupt = log.corrupt};
}

}  // namespace

class SharedLog::Job : public SharedLog::WriteJob {
 public:
  Job(std::vector<LogPart> job_parts, PartWriter job_writer, bool job_sync)
      : parts(std::move(job_parts)), sync(job_sync), writer_(std::move(job_writer)) {}

  void Run() override { status = writer_.Run(parts, sync); }
  std::shared_ptr<File> file() const { return writer_.file(); }

  std::vector<LogPart> parts;
  bool sync;
  uint64_t sequence = 0;  // The highest sequence that this job writes.
  uint64_t first_batch = 0;
  uint64_t last_batch = 0;
  uint64_t content_batch = 0;      // The last batch that is not just a sync marker, or 0.
  uint64_t durable_batch = 0;      // The value in the last part's header.
  std::shared_ptr<File> prepared;  // The segment it was given, or null.
  Status status;

 private:
  PartWriter writer_;
};

class SharedLog::PrepareJob : public SharedLog::WriteJob {
 public:
  PrepareJob(std::shared_ptr<const LogTarget> target, uint64_t segment)
      : target_(std::move(target)), segment_(segment) {}

  void Run() override { created = target_->NewSegment(segment_); }
  uint64_t segment() const { return segment_; }

  Result<std::unique_ptr<File>> created;

 private:
  std::shared_ptr<const LogTarget> target_;
  uint64_t segment_;
};

class SharedLog::SyncJob : public SharedLog::WriteJob {
 public:
  SyncJob(std::shared_ptr<File> file, uint64_t covered, uint64_t covered_batch)
      : sequence(covered), last_batch(covered_batch), file_(std::move(file)) {}

  void Run() override { status = file_->SyncData(); }

  uint64_t sequence;
  uint64_t last_batch;
  Status status;

 private:
  std::shared_ptr<File> file_;
};

SharedLog::SharedLog(Disk& disk, const Options& options)
    : disk_(disk), target_(std::make_shared<LogTarget>()), must_exist_(options.must_exist) {
  *target_ = {.disk = &disk,
              .directory = options.directory,
              .segment_bytes = std::max<uint64_t>(options.segment_bytes, 4 * kSegmentHeaderBytes),
              .header = {.shard = options.shard,
                         .epoch = options.epoch,
                         .cluster_id = options.cluster_id,
                         .node_id = options.node_id},
              .tail = nullptr};
  target_->header.bytes = target_->segment_bytes;
}

SharedLog::~SharedLog() = default;

void SharedLog::SetClusterId(std::string cluster_id) {
  target_ = std::make_shared<LogTarget>(*target_);  // A running job may be reading the old one.
  target_->header.cluster_id = std::move(cluster_id);
}

void SharedLog::SetSyncMode(SyncMode mode) {
  target_ = std::make_shared<LogTarget>(*target_);
  target_->syncs_each_write = mode == SyncMode::kAlways;
}

uint64_t SharedLog::AppendEntries(PartitionId partition, std::span<const raft::Entry> entries) {
  ++sequence_;
  if (error_) return sequence_;
  PartitionLog& log = partitions_[partition];
  for (const raft::Entry& entry : entries) {
    assert(entry.index > log.base().index);       // Checkpointed entries are never replaced.
    assert(entry.index <= log.last().index + 1);  // The log has no holes.
    LogPart& part = PartFor(RecordBytes(entry.payload_bytes()));
    const bool replaces_first = entry.index == log.base().index + 1 && !log.empty();
    if (replaces_first) lowest_segment_stale_ = true;
    log.Append(entry.index, {.offset = part.end(),
                             .segment = static_cast<uint32_t>(part.segment),
                             .payload_bytes = static_cast<uint32_t>(entry.payload_bytes()),
                             .term = entry.term});
    AppendRecord(part.bytes, part.seed,
                 {.kind = RecordKind::kEntry,
                  .entry_kind = entry.kind,
                  .partition = partition,
                  .ordinal = ++log.ordinal,
                  .term = entry.term,
                  .index = entry.index},
                 entry.payload);
    tail_offset_ = part.end();
  }
  if (!pending_.empty()) pending_.back().sequence = sequence_;
  return sequence_;
}

uint64_t SharedLog::AppendHardState(PartitionId partition, const raft::HardState& hard_state) {
  if (error_) return ++sequence_;
  PartitionLog& log = partitions_[partition];
  const uint64_t sequence = AppendRecordOf(
      partition, log,
      {.kind = RecordKind::kHardState, .term = hard_state.term, .index = hard_state.voted_for}, {});
  log.hard_state = hard_state;
  pending_.back().must_sync = true;
  return sequence;
}

uint64_t SharedLog::Reset(PartitionId partition, raft::Position start) {
  const auto found = partitions_.find(partition);
  return Reset(partition, start,
               found == partitions_.end() ? raft::HardState() : found->second.hard_state);
}

uint64_t SharedLog::Reset(PartitionId partition, raft::Position start,
                          const raft::HardState& hard_state) {
  if (error_) return ++sequence_;
  PartitionLog& log = partitions_[partition];
  log.hard_state = hard_state;
  const std::string state =
      EncodePartitionState({.hard_state = log.hard_state, .last = start, .released = start});
  const uint64_t sequence =
      AppendRecordOf(partition, log,
                     {.kind = RecordKind::kReset, .term = start.term, .index = start.index}, state);
  log.Reset(start);
  lowest_segment_stale_ = true;
  pending_.back().must_sync = true;
  return sequence;
}

uint64_t SharedLog::Release(PartitionId partition, raft::Index index) {
  if (error_) return ++sequence_;
  PartitionLog& log = partitions_[partition];
  index = std::min(index, log.last().index);
  if (index <= log.released.index || index < log.base().index) return sequence_;
  const raft::Position position = {.term = *log.TermAt(index), .index = index};
  const uint64_t sequence = AppendRecordOf(
      partition, log,
      {.kind = RecordKind::kRelease, .term = position.term, .index = position.index}, {});
  log.Release(position);
  lowest_segment_stale_ = true;
  return sequence;
}

uint64_t SharedLog::AppendRecordOf(PartitionId partition, PartitionLog& log, RecordHeader header,
                                   std::string_view payload) {
  LogPart& part = PartFor(RecordBytes(payload.size()));
  header.partition = partition;
  header.ordinal = ++log.ordinal;
  AppendRecord(part.bytes.own(), part.seed, header, payload);
  tail_offset_ = part.end();
  part.sequence = ++sequence_;
  return sequence_;
}

std::optional<raft::Term> SharedLog::TermAt(PartitionId partition, raft::Index index) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return std::nullopt;
  return found->second.TermAt(index);
}

size_t SharedLog::PayloadBytesAt(PartitionId partition, raft::Index index) const {
  const auto found = partitions_.find(partition);
  const EntryAddress* address = found == partitions_.end() ? nullptr : found->second.Find(index);
  return address == nullptr ? 0 : address->payload_bytes;
}

raft::Index SharedLog::FirstIndex(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || found->second.empty()) return 0;
  return found->second.base().index + 1;
}

raft::Position SharedLog::Last(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? raft::Position() : found->second.last();
}

raft::Index SharedLog::IndexBefore(PartitionId partition, raft::Index index, uint64_t bytes) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return index;
  uint64_t passed = 0;
  while (passed < bytes) {
    const EntryAddress* address = found->second.Find(index);
    if (address == nullptr) break;
    // A huge entry in the kept tail would make a checkpoint due again and again.
    constexpr uint64_t kOvershootBytesMax = 1 << 20;
    if (address->payload_bytes > bytes - passed + kOvershootBytesMax) break;
    passed += address->payload_bytes + kRecordHeaderBytes;
    --index;
  }
  return index;
}

uint64_t SharedLog::bytes_since(PartitionId partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() ? 0 : found->second.payload_bytes();
}

uint64_t SharedLog::SegmentBytesAbove(PartitionId partition, raft::Index index) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return 0;
  const EntryAddress* address = found->second.Find(std::max(index, found->second.base().index) + 1);
  return address == nullptr ? 0 : (tail_segment_ - address->segment + 1) * target_->segment_bytes;
}

// The part that the next `bytes` go into; they stay within one segment if any segment can hold
// them.
LogPart& SharedLog::PartFor(size_t bytes) {
  const size_t wanted = bytes + (pending_.empty() ? kBatchHeaderBytes : 0);
  const bool fits = tail_offset_ + wanted <= target_->segment_bytes;
  if (!fits && tail_offset_ > kSegmentHeaderBytes) return Rotate();
  return pending_.empty() ? StartPart(false) : pending_.back();
}

LogPart& SharedLog::StartPart(bool begins_segment) {
  LogPart& part = pending_.emplace_back();
  part.segment = tail_segment_;
  part.offset = tail_offset_;
  part.seed = SegmentSeed(target_->header.node_id, target_->header.shard, tail_segment_);
  part.begins_segment = begins_segment;
  part.must_sync = begins_segment;
  part.bytes.own() = std::move(spare_);
  part.bytes.own().resize(kBatchHeaderBytes);  // Filled in when the part is sealed.
  spare_.clear();
  tail_offset_ = part.end();
  return part;
}

// A segment begins with the state of every partition, so that it needs no earlier segment.
LogPart& SharedLog::Rotate() {
  ++tail_segment_;
  lowest_segment_stale_ = true;
  tail_offset_ = kSegmentHeaderBytes;
  LogPart& part = StartPart(true);
  for (const auto& [partition, log] : partitions_) AppendState(part, partition, log);
  tail_offset_ = part.end();
  return part;
}

void SharedLog::AppendState(LogPart& part, PartitionId partition, const PartitionLog& log) {
  const RecordHeader header{
      .kind = RecordKind::kState, .partition = partition, .ordinal = log.ordinal};
  AppendRecord(part.bytes.own(), part.seed, header, EncodePartitionState(StateOf(log)));
}

void SharedLog::AppendSyncMarker() {
  if (error_ || job_ != nullptr || !pending_.empty()) return;
  if (marked_batch_ >= content_batch_ || durable_batch_ < content_batch_) return;
  LogPart& part = PartFor(0);
  part.sequence = ++sequence_;
}

bool SharedLog::HasPending() const { return !error_ && !pending_.empty(); }

size_t SharedLog::PendingBytes() const {
  size_t bytes = 0;
  for (const LogPart& part : pending_) bytes += part.bytes.size();
  return bytes;
}

bool SharedLog::PendingMustSync() const {
  return std::any_of(pending_.begin(), pending_.end(),
                     [](const LogPart& part) { return part.must_sync; });
}

std::unique_ptr<SharedLog::WriteJob> SharedLog::TakeJob(bool sync) {
  if (error_ || job_ != nullptr) return nullptr;
  const auto waits = [&](const LogPart& part) {
    if (!part.begins_segment) return false;
    if (part.segment == preparing_segment_) return true;
    // On a full disk, write only to a prepared segment. Creating one would fail, and a failed write
    // is final.
    return no_space_ && !(prepared_ && part.segment == prepared_segment_);
  };
  const auto end = std::find_if(pending_.begin(), pending_.end(), waits);
  const bool only_sync = pending_.empty() && sync && written_sequence_ > durable_sequence_;
  if (end == pending_.begin() && !only_sync) return nullptr;

  std::vector<LogPart> parts(std::make_move_iterator(pending_.begin()),
                             std::make_move_iterator(end));
  pending_.erase(pending_.begin(), end);
  for (const LogPart& part : parts) sync = sync || part.must_sync;

  const bool takes_prepared = std::any_of(parts.begin(), parts.end(), [&](const LogPart& part) {
    return part.begins_segment && prepared_ && part.segment == prepared_segment_;
  });
  std::shared_ptr<File> prepared = takes_prepared ? std::move(prepared_) : nullptr;
  if (takes_prepared) prepared_ = nullptr;
  auto job = std::make_unique<Job>(std::move(parts), PartWriter(target_, file_, prepared), sync);
  job->prepared = std::move(prepared);
  SealParts(*job);
  job->sequence = job->parts.empty() ? written_sequence_ : job->parts.back().sequence;
  // The end of an append that spans parts may still be pending.
  job->sequence = std::max(job->sequence, written_sequence_);
  job_ = job.get();
  in_flight_ = &job->parts;
  return job;
}

void SharedLog::SealParts(Job& job) {
  job.first_batch = next_batch_;
  job.durable_batch = durable_batch_;
  for (LogPart& part : job.parts) {
    // All earlier segments are synced before the first write to a new one.
    if (part.begins_segment) job.durable_batch = next_batch_ - 1;
    EncodeBatchHeader(part.bytes.own().data(), part.seed,
                      {.number = next_batch_,
                       .durable = job.durable_batch,
                       .bytes = part.bytes.size(),
                       .offset = part.offset});
    if (part.bytes.size() > kBatchHeaderBytes) job.content_batch = next_batch_;
    ++next_batch_;
  }
  job.last_batch = next_batch_ - 1;
}

// Makes the job's parts pending again. The retry overwrites any partial write.
void SharedLog::Requeue(Job& job) {
  no_space_ = true;
  next_batch_ = job.first_batch;
  if (job.prepared) {
    prepared_ = std::move(job.prepared);
    const auto begins = std::find_if(job.parts.begin(), job.parts.end(),
                                     [](const LogPart& part) { return part.begins_segment; });
    prepared_segment_ = begins->segment;
  }
  pending_.insert(pending_.begin(), std::make_move_iterator(job.parts.begin()),
                  std::make_move_iterator(job.parts.end()));
}

Status SharedLog::Fail(Error error) {
  error_ = std::move(error);
  pending_.clear();
  return std::unexpected(*error_);
}

Status SharedLog::Complete(std::unique_ptr<WriteJob> done) {
  assert(done.get() == job_);
  Job& job = static_cast<Job&>(*done);
  job_ = nullptr;
  in_flight_ = nullptr;
  if (error_) return std::unexpected(*error_);  // A concurrent sync has failed.
  if (!job.status && job.status.error().code == Code::kNoSpace) {
    Requeue(job);
    return job.status;
  }
  if (!job.status) return Fail(job.status.error());
  file_ = job.file();
  written_sequence_ = job.sequence;
  if (!job.parts.empty()) marked_batch_ = job.durable_batch;
  durable_batch_ = std::max(durable_batch_, job.durable_batch);
  if (job.content_batch > 0) content_batch_ = job.content_batch;
  for (const LogPart& part : job.parts) unsynced_bytes_ += part.bytes.size();
  if (job.sync) {
    unsynced_bytes_ = 0;
    durable_sequence_ = job.sequence;
    durable_batch_ = job.last_batch;
  }
  if (!job.parts.empty() && job.parts.front().bytes.own().capacity() <= kSpareBytesMax) {
    spare_ = std::move(job.parts.front().bytes.own());
    spare_.clear();
  }
  return {};
}

// All segments before the last written one are synced: a job syncs a segment before it leaves it.
std::unique_ptr<SharedLog::WriteJob> SharedLog::TakeSyncJob() {
  if (error_ || sync_job_running_ || job_ != nullptr || written_sequence_ <= durable_sequence_)
    return nullptr;
  sync_job_running_ = true;
  unsynced_bytes_ = 0;
  return std::make_unique<SyncJob>(file_, written_sequence_, next_batch_ - 1);
}

Status SharedLog::CompleteSync(std::unique_ptr<WriteJob> done) {
  const SyncJob& job = static_cast<const SyncJob&>(*done);
  sync_job_running_ = false;
  if (error_) return std::unexpected(*error_);
  if (!job.status) return Fail({Code::kIo, job.status.error().what});
  durable_sequence_ = std::max(durable_sequence_, job.sequence);
  durable_batch_ = std::max(durable_batch_, job.last_batch);
  return {};
}

// Each such sync halves the distance to the end, so a segment needs only a few.
bool SharedLog::ShouldSyncAhead() const {
  return unsynced_bytes_ >= kSyncAheadBytesMin &&
         tail_offset_ + unsynced_bytes_ >= target_->segment_bytes;
}

std::unique_ptr<SharedLog::WriteJob> SharedLog::TakePrepareJob() {
  uint64_t next = tail_segment_ + 1;
  if (error_ || preparing_segment_ != 0) return nullptr;
  const auto begins = std::find_if(pending_.begin(), pending_.end(),
                                   [](const LogPart& part) { return part.begins_segment; });
  const bool waits_for_space = no_space_ && begins != pending_.end();
  if (waits_for_space) next = begins->segment;
  if (prepared_ && prepared_segment_ == next) return nullptr;
  if (waits_for_space) return Prepare(next);
  // The write job creates a segment that already has pending records.
  if (!pending_.empty() && pending_.back().begins_segment) return nullptr;
  if (job_ != nullptr && !job_->parts.empty() && job_->parts.back().begins_segment) return nullptr;
  if (tail_offset_ < target_->segment_bytes / 2) return nullptr;
  return Prepare(next);
}

std::unique_ptr<SharedLog::WriteJob> SharedLog::Prepare(uint64_t next) {
  preparing_segment_ = next;
  return std::make_unique<PrepareJob>(target_, next);
}

Status SharedLog::CompletePrepare(std::unique_ptr<WriteJob> done) {
  PrepareJob& job = static_cast<PrepareJob&>(*done);
  assert(job.segment() == preparing_segment_);
  preparing_segment_ = 0;
  no_space_ = !job.created && job.created.error().code == Code::kNoSpace;
  if (!job.created) return std::unexpected(job.created.error());
  prepared_segment_ = job.segment();
  prepared_ = std::move(*job.created);
  return {};
}

uint64_t SharedLog::LowestSegmentInUse() const {
  uint64_t lowest = tail_segment_;
  for (const auto& [partition, log] : partitions_) {
    if (!log.empty()) {
      lowest = std::min<uint64_t>(lowest, log.Find(log.base().index + 1)->segment);
    }
  }
  return lowest;
}

// A segment is removed only once the records that made it obsolete are durable: the releases, the
// entries that replaced its entries, and the states at the head of the next segment.
std::vector<std::string> SharedLog::TakeObsoleteSegments() {
  std::vector<std::string> paths;
  if (error_) return paths;
  if (freed_below_ > oldest_segment_ && durable_sequence_ >= freed_barrier_) {
    for (; oldest_segment_ < freed_below_; ++oldest_segment_) {
      paths.push_back(SegmentPath(target_->directory, oldest_segment_));
      readers_.erase(oldest_segment_);
    }
  }
  if (freed_below_ <= oldest_segment_ && lowest_segment_stale_) {
    lowest_segment_stale_ = false;
    freed_below_ = LowestSegmentInUse();
    freed_barrier_ = sequence_;
  }
  return paths;
}

// Opens a shared log: recovers it, cuts the torn tail, and writes the initial partition states.

namespace {

constexpr size_t kPieceBytes = 1 << 20;

// Rewrites the range with its own contents. Skips unreadable sectors, so that the damage stays
// visible.
Status Rewrite(File& file, uint64_t from, uint64_t to) {
  std::string piece;
  while (from < to) {
    piece.resize(std::min<uint64_t>(kPieceBytes, to - from));
    Result<size_t> read = file.ReadAt(from, piece.data(), piece.size());
    if (!read) {
      piece.resize(std::min(kSectorBytes - from % kSectorBytes, to - from));
      read = file.ReadAt(from, piece.data(), piece.size());
    }
    if (!read) {
      from += piece.size();
      continue;
    }
    if (*read == 0) return {};
    if (Status status = file.WriteAt(from, std::string_view(piece).substr(0, *read)); !status) {
      return status;
    }
    from += *read;
  }
  return {};
}

// Zeroes the leftovers of a torn write, which could otherwise look like successors of new batches.
Status WipeFrom(File& file, uint64_t offset) {
  const Result<uint64_t> size = file.Size();
  if (!size) return std::unexpected(size.error());
  const std::string zeros(std::min<uint64_t>(kPieceBytes, *size), '\0');
  std::string piece = zeros;
  while (offset < *size) {
    const size_t wanted = std::min<uint64_t>(kPieceBytes, *size - offset);
    const Result<size_t> read = file.ReadAt(offset, piece.data(), wanted);
    const bool is_zero = read && *read == wanted && piece.compare(0, wanted, zeros, 0, wanted) == 0;
    if (!is_zero) {
      if (Status status = file.WriteAt(offset, std::string_view(zeros).substr(0, wanted));
          !status) {
        return status;
      }
    }
    offset += wanted;
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<SharedLog>> SharedLog::Open(
    Disk& disk, const Options& options, std::function<void(uint64_t, uint64_t)> progress) {
  std::unique_ptr<SharedLog> log(new SharedLog(disk, options));
  if (Status status = log->Recover(progress); !status) return std::unexpected(status.error());
  return log;
}

Status SharedLog::Recover(const std::function<void(uint64_t, uint64_t)>& progress) {
  if (Status status = disk_.MakeDirectory(target_->directory); !status) return status;
  if (Status status = RemoveUnfinished(); !status) return status;

  Result<RecoveredLog> recovered = RecoverSharedLog(disk_,
                                                    {.directory = target_->directory,
                                                     .cluster_id = target_->header.cluster_id,
                                                     .node_id = target_->header.node_id,
                                                     .shard = target_->header.shard,
                                                     .must_exist = must_exist_},
                                                    progress);
  if (!recovered) return std::unexpected(recovered.error());
  Result<std::unique_ptr<TailMark>> tail = TailMark::Open(
      disk_, target_->directory, TailSeed(target_->header.node_id, target_->header.shard));
  if (!tail) return std::unexpected(tail.error());
  target_->tail = std::move(*tail);
  partitions_ = std::move(recovered->partitions);
  damage_ = std::move(recovered->damage);
  next_batch_ = recovered->last_batch + 1;
  durable_batch_ = recovered->last_batch;
  if (!recovered->segments.empty()) oldest_segment_ = recovered->segments.front();
  if (Status status = damage_.empty() ? OpenTail(*recovered) : AbandonTail(*recovered); !status) {
    return status;
  }
  if (damage_.empty()) {
    if (Status status = RemoveSegments(recovered->dropped); !status) return status;
    return WriteStates();
  }
  if (Status status = WriteStates(); !status) return status;
  if (HasPending()) return {};  // The disk is too full for the states.
  std::erase(recovered->dropped, tail_segment_);
  if (Status status = RemoveSegments(recovered->dropped); !status) return status;
  return WipeAbandonedTail(recovered->end_segment, recovered->end_offset);
}

// Removes segments that were being created when the process ended.
Status SharedLog::RemoveUnfinished() { return RemoveFiles(disk_, target_->directory, ".tmp"); }

Status SharedLog::OpenTail(const RecoveredLog& recovered) {
  const bool fresh = recovered.end_segment == 0;
  tail_segment_ = fresh ? 1 : recovered.end_segment;
  tail_offset_ = fresh ? kSegmentHeaderBytes : recovered.end_offset;
  Result<std::unique_ptr<File>> file =
      fresh ? target_->NewSegment(tail_segment_)
            : disk_.Open(SegmentPath(target_->directory, tail_segment_));
  if (!file) return std::unexpected(file.error());
  file_ = std::move(*file);
  if (!fresh) {
    // The recovered data may be only in the page cache. Make it durable before relying on it.
    if (Status status = Rewrite(*file_, recovered.undecided_offset, tail_offset_); !status) {
      return status;
    }
    if (Status status = WipeFrom(*file_, tail_offset_); !status) return status;
    if (Status status = file_->SyncData(); !status) return status;
  }
  if (target_->tail->segment() == tail_segment_) return {};
  return target_->tail->Set(tail_segment_);
}

// After damage the log continues in a new segment, whose initial states distinguish intact from
// corrupt partitions. The evidence of the damage stays untouched until these states are durable, so
// that a crash cannot hide it. The segment therefore gets a number that was never used, even by a
// missing segment.
Status SharedLog::AbandonTail(const RecoveredLog& recovered) {
  tail_segment_ = std::max({recovered.end_segment, target_->tail->segment(), uint64_t{1}});
  tail_offset_ = target_->segment_bytes;
  if (recovered.end_segment == 0) {
    oldest_segment_ = tail_segment_ + 1;
    return {};
  }
  Result<std::unique_ptr<File>> file =
      disk_.Open(SegmentPath(target_->directory, recovered.end_segment));
  if (!file) return std::unexpected(file.error());
  file_ = std::move(*file);
  if (Status status = Rewrite(*file_, recovered.undecided_offset, recovered.end_offset); !status) {
    return status;
  }
  return file_->SyncData();
}

Status SharedLog::WipeAbandonedTail(uint64_t segment, uint64_t offset) {
  if (segment == 0) return {};
  const Result<std::unique_ptr<File>> file = disk_.Open(SegmentPath(target_->directory, segment));
  if (!file) return std::unexpected(file.error());
  if (Status status = WipeFrom(**file, offset); !status) return status;
  return (*file)->SyncData();
}

Status SharedLog::RemoveSegments(const std::vector<uint64_t>& numbers) {
  for (const uint64_t number : numbers) {
    if (Status status = disk_.Remove(SegmentPath(target_->directory, number)); !status)
      return status;
  }
  return {};
}

// Logs the result of recovery. This marks all recovered data as durable, and confirms the
// partitions that survived earlier damage.
Status SharedLog::WriteStates() {
  if (next_batch_ == 1 && partitions_.empty()) return {};
  size_t bytes = 0;
  const size_t state_bytes = RecordBytes(EncodePartitionState({}).size());
  for (size_t i = 0; i < partitions_.size(); ++i) bytes += state_bytes;
  LogPart& part = PartFor(bytes);
  if (!part.begins_segment) {
    for (const auto& [partition, log] : partitions_) AppendState(part, partition, log);
    tail_offset_ = part.end();
  }
  part.sequence = ++sequence_;
  std::unique_ptr<WriteJob> job = TakeJob(/*sync=*/true);
  job->Run();
  const Status status = Complete(std::move(job));
  if (!status && status.error().code == Code::kNoSpace) return {};  // The states stay pending.
  return status;
}

Status SharedLog::Discard(Disk& disk, const Options& options) {
  const Result<std::vector<std::string>> names = disk.List(options.directory);
  if (!names) return std::unexpected(names.error());
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> number = SegmentNumber(name)) numbers.push_back(*number);
  }
  // Keep the tail mark, or re-create it if it is missing. It reveals the loss once the newest
  // segment is gone.
  Result<std::unique_ptr<TailMark>> tail =
      TailMark::Open(disk, options.directory, TailSeed(options.node_id, options.shard));
  if (!tail) return std::unexpected(tail.error());
  const uint64_t newest = numbers.empty() ? 1 : numbers.back();
  if ((*tail)->segment() < newest) {
    if (Status status = (*tail)->Set(newest); !status) return status;
  }
  for (; !numbers.empty(); numbers.pop_back()) {
    const std::string path = SegmentPath(options.directory, numbers.back());
    if (Status status = disk.Remove(path); !status) return status;
  }
  return {};
}

bool SharedLog::lost_partitions() const {
  const auto found = partitions_.find(kWholeLog);
  return found != partitions_.end() && found->second.corrupt;
}

uint64_t SharedLog::ForgetLost() { return lost_partitions() ? Reset(kWholeLog, {}) : sequence_; }

std::map<PartitionId, SharedLog::Recovered> SharedLog::TakeRecovered() {
  std::map<PartitionId, Recovered> out;
  for (const auto& [partition, log] : partitions_) {
    if (partition == kWholeLog) continue;
    Recovered& recovered = out[partition];
    recovered.hard_state = log.hard_state;
    recovered.start = log.base();
    recovered.corrupt = log.corrupt;
    if (log.empty()) continue;
    recovered.first = log.base().index + 1;
    recovered.last = log.last();
  }
  return out;
}

// Reads entries of a shared log from disk or from the pending buffers.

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
    if (!file) return std::unexpected(file.error());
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
