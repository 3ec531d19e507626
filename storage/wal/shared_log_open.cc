// Opens a shared log: recovers it, cuts the torn tail, and writes the initial partition states.
#include <algorithm>

#include "storage/disk/tolerant_file.h"
#include "storage/wal/shared_log.h"
#include "storage/wal/shared_log_recovery.h"
#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"

namespace storage {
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
  if (!size) return tl::unexpected(size.error());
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
  if (Status status = log->Recover(progress); !status) return tl::unexpected(status.error());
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
  if (!recovered) return tl::unexpected(recovered.error());
  Result<std::unique_ptr<TailMark>> tail = TailMark::Open(
      disk_, target_->directory, TailSeed(target_->header.node_id, target_->header.shard));
  if (!tail) return tl::unexpected(tail.error());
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
  if (!file) return tl::unexpected(file.error());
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
  if (!file) return tl::unexpected(file.error());
  file_ = std::move(*file);
  if (Status status = Rewrite(*file_, recovered.undecided_offset, recovered.end_offset); !status) {
    return status;
  }
  return file_->SyncData();
}

Status SharedLog::WipeAbandonedTail(uint64_t segment, uint64_t offset) {
  if (segment == 0) return {};
  const Result<std::unique_ptr<File>> file = disk_.Open(SegmentPath(target_->directory, segment));
  if (!file) return tl::unexpected(file.error());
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
  if (!names) return tl::unexpected(names.error());
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> number = SegmentNumber(name)) numbers.push_back(*number);
  }
  // Keep the tail mark, or re-create it if it is missing. It reveals the loss once the newest
  // segment is gone.
  Result<std::unique_ptr<TailMark>> tail =
      TailMark::Open(disk, options.directory, TailSeed(options.node_id, options.shard));
  if (!tail) return tl::unexpected(tail.error());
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

}  // namespace storage
