// The write-ahead log of one shard: the physical segments that all its partitions append to, so
// that one sync serves them all. A file for each partition would need a sync for each, which costs
// several times as much even if each file has its own thread. Each partition keeps a logical log of
// its own (own term, vote, indexes, truncation and recovery).
//
// Threads: everything runs on the shard's thread except WriteJob::Run, which may run on any thread
// while the shard keeps appending. At most one job of each kind (write, sync, prepare) exists at a
// time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raft/core/log_reader.h"
#include "raft/core/types.h"
#include "storage/disk/file.h"
#include "storage/result.h"
#include "storage/wal/partition_log.h"
#include "storage/wal/shared_log_format.h"
#include "storage/wal/shared_log_writer.h"

namespace storage {

struct RecoveredLog;

enum class SyncMode { kAlways, kEverySecond, kNever };  // appendfsync

class SharedLog {
 public:
  struct Options {
    std::string directory;  // <dir>/wal/shard-000
    uint64_t segment_bytes = 64 << 20;
    std::string cluster_id;  // Stored in segment headers. Segments that differ are rejected.
    std::string node_id;
    uint32_t shard = 0;  // Likewise.
    uint64_t epoch = 0;  // Counts process starts; for diagnostics only.
    // Set if DataDirectory records that the log existed. A missing log then counts as lost.
    bool must_exist = false;
  };

  // The recovered state of one partition. Its entries stay on disk and are available through Read.
  struct Recovered {
    raft::HardState hard_state;
    raft::Index first = 0;  // First entry present; 0 when there is none.
    raft::Position last;    // Last entry present; {0,0} when there is none.
    raft::Position start;   // The position before `first`. An empty log continues after it.
    // Valid records follow a damaged one. Do not use this partition's log.
    bool corrupt = false;
  };

  // Reads all segments, cuts a torn tail, finds corruption. `progress(done, total)` counts bytes.
  //
  // Damage is not an error: the log opens and reports the unusable partitions. An error means an
  // I/O failure, or segments of another owner or a newer version (kInvalid). An existing log also
  // opens on a full disk, and its new records stay pending until there is space.
  //
  // Data that is not known to be synced is rewritten and synced before it counts. After a failed
  // sync of an earlier process, the page cache may show data that is not on disk.
  static Result<std::unique_ptr<SharedLog>> Open(Disk& disk, const Options& options,
                                                 std::function<void(uint64_t, uint64_t)> progress);
  ~SharedLog();

  // Removes a closed log whose write or sync failed. The next Open creates a new log that reports
  // lost_partitions(), even if the removal was interrupted. After an error, call it again.
  static Status Discard(Disk& disk, const Options& options);

  // A `corrupt` partition must not be used or vote until Reset starts a new incarnation. A missing
  // partition has no state, unless lost_partitions() is true.
  std::map<PartitionId, Recovered> TakeRecovered();
  // Describes the damage that Open found. Each start finds it again while its segments exist.
  // Partitions that were confirmed intact or reset after the damage are not corrupt.
  const std::vector<Error>& damage() const { return damage_; }
  // True if partitions may have been lost entirely. An expected partition that TakeRecovered lacks
  // then counts as corrupt. The flag persists across restarts until ForgetLost.
  bool lost_partitions() const;
  // Call once every expected partition is intact or has been reset.
  uint64_t ForgetLost();

  // Appends entries in order. An existing index is replaced, and all later ones are dropped.
  // Returns the sequence of the shared log that must become durable.
  uint64_t AppendEntries(PartitionId partition, std::span<const raft::Entry> entries);
  uint64_t AppendHardState(PartitionId partition, const raft::HardState& hard_state);
  // Empties the partition's log, which continues after `start` (for a snapshot or a new member). A
  // corrupt partition is usable again once this is durable. The first overload keeps the hard
  // state. The second replaces it, for a new incarnation that has made no promises.
  uint64_t Reset(PartitionId partition, raft::Position start);
  uint64_t Reset(PartitionId partition, raft::Position start, const raft::HardState& hard_state);
  // Entries at or below `index` are no longer needed (a checkpoint holds them).
  uint64_t Release(PartitionId partition, raft::Index index);
  std::optional<raft::Term> TermAt(PartitionId partition, raft::Index index) const;
  size_t PayloadBytesAt(PartitionId partition, raft::Index index) const;  // 0 if there is none.
  // Verifies each record. The result ends before an unreadable one, and read_error() gives the
  // reason.
  std::vector<raft::Entry> Read(PartitionId partition, raft::Index first, size_t bytes_max) const;
  const std::optional<Error>& read_error() const { return read_error_; }  // The newest.
  raft::Index FirstIndex(PartitionId partition) const;  // 0 when there is no entry.
  // Returns the last entry's position, or the position after which an empty log continues.
  raft::Position Last(PartitionId partition) const;

  // A job for a worker thread. It writes the pending records, then syncs if requested or if they
  // include a hard state.
  class WriteJob {
   public:
    virtual ~WriteJob() = default;
    virtual void Run() = 0;  // Call once, then pass the job to Complete.
  };
  bool HasPending() const;
  size_t PendingBytes() const;
  bool PendingMustSync() const;  // True if the next job will sync even without a request.
  // Returns null if a job is outstanding, nothing is pending (or, with `sync`, unsynced), the next
  // segment is being prepared, or the log has failed.
  std::unique_ptr<WriteJob> TakeJob(bool sync);
  // Call on the shard's thread. After kNoSpace the job's records are pending again. Any other error
  // is final, and the log accepts no more writes (fsyncgate).
  Status Complete(std::unique_ptr<WriteJob> job);
  const std::optional<Error>& error() const { return error_; }

  // The job syncs written data and may run concurrently with a write job (appendfsync everysec).
  // Returns null if that data is durable or a job is outstanding. An error is final.
  std::unique_ptr<WriteJob> TakeSyncJob();
  Status CompleteSync(std::unique_ptr<WriteJob> job);
  // True if a sync job should run now, because the segment will soon be full. The write that leaves
  // a segment has to sync whatever is left of it, and all later writes wait for that.
  bool ShouldSyncAhead() const;

  // The job creates the next segment in advance, so that no write waits for it. It may run
  // concurrently with a write job. Returns null if there is nothing to do. An error such as
  // kNoSpace is not final: nothing was written, and the next call retries.
  std::unique_ptr<WriteJob> TakePrepareJob();
  Status CompletePrepare(std::unique_ptr<WriteJob> job);

  // Appends a record that marks all earlier ones as durable, if one is needed. Without it, damage
  // to the last write looks like a torn write. Call it when idle and before a clean exit.
  void AppendSyncMarker();

  // Sets the id for future segments, if the cluster was unknown when the log was opened.
  void SetClusterId(std::string cluster_id);
  // Says how future segments will be used. It affects only their speed.
  void SetSyncMode(SyncMode mode);

  uint64_t written_sequence() const { return written_sequence_; }  // Written up to here.
  uint64_t durable_sequence() const { return durable_sequence_; }  // Synced up to here.
  uint64_t last_sequence() const { return sequence_; }             // Appended up to here.
  // Returns the highest index such that the entries after it, up to `index`, hold `bytes` bytes.
  raft::Index IndexBefore(PartitionId partition, raft::Index index, uint64_t bytes) const;
  uint64_t bytes_since(PartitionId partition) const;  // Payload bytes above the released index.
  // Returns the size of the segments from the one with the partition's first entry above `index` to
  // the tail. That entry retains all of them, whichever partitions fill them.
  uint64_t SegmentBytesAbove(PartitionId partition, raft::Index index) const;

  uint64_t segment_bytes() const { return target_->segment_bytes; }
  uint64_t segments() const { return tail_segment_ + 1 - oldest_segment_; }

  // Returns the unused segments. A worker must remove them in order with Disk::Remove.
  std::vector<std::string> TakeObsoleteSegments();

 private:
  class Job;
  class PrepareJob;
  class SyncJob;

  SharedLog(Disk& disk, const Options& options);
  Status Recover(const std::function<void(uint64_t, uint64_t)>& progress);
  Status RemoveUnfinished();
  Status OpenTail(const RecoveredLog& recovered);
  Status AbandonTail(const RecoveredLog& recovered);
  Status WipeAbandonedTail(uint64_t segment, uint64_t offset);
  Status RemoveSegments(const std::vector<uint64_t>& numbers);
  Status WriteStates();

  LogPart& PartFor(size_t bytes);
  LogPart& StartPart(bool begins_segment);
  LogPart& Rotate();
  std::unique_ptr<WriteJob> Prepare(uint64_t next);
  uint64_t AppendRecordOf(PartitionId partition, PartitionLog& log, RecordHeader header,
                          std::string_view payload);
  void AppendState(LogPart& part, PartitionId partition, const PartitionLog& log);
  void SealParts(Job& job);
  void Requeue(Job& job);
  Status Fail(Error error);
  std::string Unwritten(const EntryAddress& address) const;
  Result<const File*> ReaderOf(uint64_t segment) const;
  uint64_t LowestSegmentInUse() const;

  Disk& disk_;
  std::shared_ptr<LogTarget> target_;
  bool must_exist_ = false;
  std::map<PartitionId, PartitionLog> partitions_;
  std::vector<Error> damage_;
  std::optional<Error> error_;
  mutable std::optional<Error> read_error_;

  // The address of the next record.
  uint64_t tail_segment_ = 0;
  uint64_t tail_offset_ = 0;
  std::vector<LogPart> pending_;
  std::string spare_;  // The last written buffer, kept for reuse.

  bool sync_job_running_ = false;
  Job* job_ = nullptr;                               // Outstanding; owned by TakeJob's caller.
  const std::vector<LogPart>* in_flight_ = nullptr;  // Its parts.
  std::shared_ptr<File> file_;                       // The file that the last job wrote to.
  std::shared_ptr<File> prepared_;                   // Segment prepared_segment_, when not null.
  uint64_t prepared_segment_ = 0;
  uint64_t preparing_segment_ = 0;  // 0 when none is under way.
  bool no_space_ = false;           // The disk was too full to prepare a segment.

  uint64_t sequence_ = 0;
  uint64_t written_sequence_ = 0;
  uint64_t durable_sequence_ = 0;
  uint64_t unsynced_bytes_ = 0;  // Written since the last sync began.
  uint64_t next_batch_ = 1;
  uint64_t durable_batch_ = 0;
  uint64_t marked_batch_ = 0;   // A written batch header says that batches up to here are durable.
  uint64_t content_batch_ = 0;  // The last batch that was more than a sync marker.

  uint64_t oldest_segment_ = 1;
  uint64_t freed_below_ = 0;    // Segments below are free once the barrier is durable; 0: none.
  uint64_t freed_barrier_ = 0;  // The sequence at which freed_below_ was computed.
  // Set by every change that can raise LowestSegmentInUse(), which walks all partitions.
  bool lowest_segment_stale_ = true;

  mutable std::map<uint64_t, std::unique_ptr<File>> readers_;
};

}  // namespace storage
