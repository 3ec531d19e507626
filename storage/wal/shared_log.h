// The write-ahead log of one shard: the physical segments that all its partitions append to, so
// that one sync serves them all (16 files synced one by one cost 16 times one; measured: 2,556 us
// against 143 us). Each partition keeps a logical log of its own (own term, vote, indexes,
// truncation and recovery).
//
// Threads: everything runs on the shard's thread, but WriteJob::Run, which writes and syncs and may
// run on any thread while the shard appends on. At most one job exists at a time (and one that
// prepares a segment).
//
// The number of logs is fixed when the data directory is created; a partition stays with its log
// (`partition % logs`), whatever the number of threads is later.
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
    std::string cluster_id;  // In every segment's header; a foreign segment is refused.
    std::string node_id;
    uint32_t shard = 0;  // Likewise.
    uint64_t epoch = 0;  // Counts process starts; for people who read segments.
    // The log was there before (DataDirectory remembers): if there is none, all of it was lost.
    bool must_exist = false;
  };

  // What one partition's log held. Entries are kept on disk; Read brings them back.
  struct Recovered {
    raft::HardState hard_state;
    raft::Index first = 0;  // First entry present; 0 when there is none.
    raft::Position last;    // Last entry present; {0,0} when there is none.
    raft::Position start;   // Just before `first`, or where the log goes on when it is empty.
    bool corrupt =
        false;  // A bad record with good ones behind it: do not use this partition's log.
  };

  // Reads all segments, cuts a torn tail, finds corruption. `progress(done, total)` counts bytes.
  //
  // Damage is no error: the log opens, and says which partitions are not to be used. An error means
  // that the disk refuses, or that the segments are foreign or newer (kInvalid). On a full disk the
  // log opens all the same, unless it is the first time; what it has to say waits for space.
  //
  // What was written and is not known to have been synced is written and synced again before it
  // counts: the kernel may show what a failed sync of an earlier process kept from the disk.
  static Result<std::unique_ptr<SharedLog>> Open(Disk& disk, const Options& options,
                                                 std::function<void(uint64_t, uint64_t)> progress);
  ~SharedLog();

  // Removes all of a log, so that Open makes a new one in its place, which remembers that it has
  // lost_partitions(). For a log whose write or sync failed, once it is closed. At every moment of
  // it, whoever opens what is there finds the loss. An error leaves it to be called again.
  static Status Discard(Disk& disk, const Options& options);

  // A partition that is `corrupt` must not be used, nor vote, before Reset has given it a new life.
  // One that should be here and is not has nothing to remember, unless lost_partitions().
  std::map<PartitionId, Recovered> TakeRecovered();
  // What was found damaged at Open, for a person. What was damaged is found again at each start
  // while its segments are there; partitions that were sound or reset after it are not corrupt.
  const std::vector<Error>& damage() const { return damage_; }
  // Partitions may have been lost without a trace: one that should be in TakeRecovered and is not
  // counts as corrupt. Stays so over starts, until ForgetLost.
  bool lost_partitions() const;
  // All partitions that should be here are here, reset or sound.
  uint64_t ForgetLost();

  // --- One partition's logical log ---
  // Appends in order; an index stored before is replaced, with all that follow it. Returns the
  // sequence (of the whole shard log) that must become durable.
  uint64_t AppendEntries(PartitionId partition, std::span<const raft::Entry> entries);
  uint64_t AppendHardState(PartitionId partition, const raft::HardState& hard_state);
  // The partition's log is empty now and goes on after `start` (a snapshot was installed, or a new
  // member). A corrupt partition is sound again once this is durable: with the hard state it has
  // now, or with the given one, where the replica begins a life in which it promised nothing yet.
  uint64_t Reset(PartitionId partition, raft::Position start);
  uint64_t Reset(PartitionId partition, raft::Position start, const raft::HardState& hard_state);
  // Entries at or below `index` are no longer needed (a checkpoint holds them).
  uint64_t Release(PartitionId partition, raft::Index index);
  std::optional<raft::Term> TermAt(PartitionId partition, raft::Index index) const;
  // Every record is checked again; at one that cannot be read the answer ends, and read_error()
  // says why.
  std::vector<raft::Entry> Read(PartitionId partition, raft::Index first, size_t bytes_max) const;
  const std::optional<Error>& read_error() const { return read_error_; }  // The newest.
  raft::Index FirstIndex(PartitionId partition) const;  // 0 when there is no entry.
  // The last entry, or where the log goes on when it is empty.
  raft::Position Last(PartitionId partition) const;

  // --- Writing ---
  // Work for a worker: writes what was appended so far, then syncs if asked or if it holds a hard
  // state.
  class WriteJob {
   public:
    virtual ~WriteJob() = default;
    virtual void Run() = 0;  // Once. The outcome goes back through Complete.
  };
  bool HasPending() const;
  bool PendingMustSync() const;  // Whether its job will sync, asked or not.
  // Null while one is out, or nothing is pending (with `sync`: and nothing is written and
  // unsynced), or the segment that comes next is just being prepared, or the log has failed.
  std::unique_ptr<WriteJob> TakeJob(bool sync);
  // Back on the shard's thread. An error is final: this log accepts nothing any more (fsyncgate).
  // Only kNoSpace is not: what was to be written is pending again.
  Status Complete(std::unique_ptr<WriteJob> job);
  const std::optional<Error>& error() const { return error_; }

  // Syncs what is written, beside a write job (appendfsync everysec). Null when all of that is
  // durable, or one is out. An error is final, as a write job's.
  std::unique_ptr<WriteJob> TakeSyncJob();
  Status CompleteSync(std::unique_ptr<WriteJob> job);

  // Creates the next segment before it is needed, so that no write has to wait for it. May run
  // beside a write job. Null when nothing is to be done. An error (kNoSpace, say) is not final:
  // nothing was written, and the next call tries again.
  std::unique_ptr<WriteJob> TakePrepareJob();
  Status CompletePrepare(std::unique_ptr<WriteJob> job);

  // Pends a record that says that all before it is durable. Without one, damage to the last write
  // is taken for a torn one. For a quiet moment and before a clean exit; does nothing when it is of
  // no use.
  void AppendSyncMarker();

  // For segments to come: the cluster was not known when the log was opened.
  void SetClusterId(std::string cluster_id);

  uint64_t written_sequence() const {
    return written_sequence_;
  }  // Handed to the kernel up to here.
  uint64_t durable_sequence() const { return durable_sequence_; }  // Synced up to here.
  uint64_t last_sequence() const { return sequence_; }             // Appended up to here.
  // The highest index at or below `index` that leaves `bytes` of payload up to `index` above it.
  raft::Index IndexBefore(PartitionId partition, raft::Index index, uint64_t bytes) const;
  uint64_t bytes_since(PartitionId partition) const;  // Payload bytes above the released index.
  // What all segments take from the one on that holds the partition's first entry above `index`:
  // until that is released none of them can go, whosever entries fill them.
  uint64_t SegmentBytesAbove(PartitionId partition, raft::Index index) const;

  // Segments that nobody needs; removed by a worker through Disk::Remove in order.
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
  std::string_view Unwritten(const EntryAddress& address) const;
  Result<const File*> ReaderOf(uint64_t segment) const;
  uint64_t LowestSegmentInUse() const;

  Disk& disk_;
  std::shared_ptr<LogTarget> target_;
  bool must_exist_ = false;
  std::map<PartitionId, PartitionLog> partitions_;
  std::vector<Error> damage_;
  std::optional<Error> error_;
  mutable std::optional<Error> read_error_;

  // Where the next record goes.
  uint64_t tail_segment_ = 0;
  uint64_t tail_offset_ = 0;
  std::vector<LogPart> pending_;
  std::string spare_;  // The buffer that was written last, to be filled again.

  bool sync_job_running_ = false;
  Job* job_ = nullptr;                               // Out, owned by its taker.
  const std::vector<LogPart>* in_flight_ = nullptr;  // Its parts.
  std::shared_ptr<File> file_;                       // That the last job wrote to.
  std::shared_ptr<File> prepared_;                   // Segment prepared_segment_, when not null.
  uint64_t prepared_segment_ = 0;
  uint64_t preparing_segment_ = 0;  // 0 when none is under way.
  bool no_space_ = false;           // There was none for the segment that was to be prepared.

  uint64_t sequence_ = 0;
  uint64_t written_sequence_ = 0;
  uint64_t durable_sequence_ = 0;
  uint64_t next_batch_ = 1;
  uint64_t durable_batch_ = 0;
  uint64_t marked_batch_ = 0;   // A written batch header says that batches up to here are durable.
  uint64_t content_batch_ = 0;  // The last batch that was more than a sync marker.

  uint64_t oldest_segment_ = 1;
  uint64_t freed_below_ = 0;    // Segments below are free once the barrier is durable; 0: none.
  uint64_t freed_barrier_ = 0;  // The last record when that was found out.
  // Set by every change that can raise LowestSegmentInUse(), which walks all partitions.
  bool lowest_segment_stale_ = true;

  mutable std::map<uint64_t, std::unique_ptr<File>> readers_;
};

}  // namespace storage
