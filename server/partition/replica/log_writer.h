// Schedules the writes and syncs of a shard's log according to `appendfsync`.
//
//   always         A worker writes and syncs. Appends that arrive meanwhile form its next job
//                  (group commit).
//   everysec, no   The shard writes at the end of the event loop iteration, before it replies. With
//                  everysec one worker syncs each second, and another writes during the sync. That
//                  one also takes large writes, and all writes of a busy shard.
//
// Syncs never run on the event loop. That would save wake-ups, but a hanging disk would then stop
// the whole shard.
//
// It owns no threads. Blocking work goes to executors, so the simulator can run it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/partition/replica/executor.h"
#include "storage/wal/shared_log.h"

namespace server {

class LogWriter {
 public:
  struct Events {
    // The log is as durable as appendfsync requires up to `sequence`.
    std::function<void(uint64_t sequence)> on_safe;
    std::function<void(const std::string& what)> on_failed;
    std::function<void(bool full)> on_full;  // The disk has become full, or has space again.
    std::function<void()> on_written;        // A write job has succeeded.
    // Called from the writer's `done` callback after a job that synced. May be empty.
    std::function<void()> on_synced = {};
  };
  struct Executors {
    Executor& writer;    // Writes and syncs, in order.
    Executor& beside;    // Writes while the writer syncs (everysec).
    Executor& preparer;  // Creates the next segment and removes old ones, in the background.
  };

  explicit LogWriter(Events events) : events_(std::move(events)) {}

  // The writer does nothing before Open. The log, disk and executors must outlive it.
  void Open(storage::SharedLog* log, storage::Disk* disk, storage::SyncMode mode,
            const Executors& executors);
  // Switching to a stronger mode syncs earlier writes at once.
  void SetMode(storage::SyncMode mode);
  void set_shard_is_busy(bool is_busy) { shard_is_busy_ = is_busy; }
  // Call it at the end of an event loop iteration. Returns true if it wrote synchronously, which
  // calls on_safe.
  bool Write();
  void Tick(uint64_t monotonic_ms);
  // Syncs all appended records in any mode, then calls `done`.
  void SyncNow(std::function<void()> done);
  // Syncs them too, but lets later writes continue meanwhile.
  void SyncSoon();
  bool failed() const { return failed_; }
  // Returns the median duration of recent writes, or the age of the current one if that is larger.
  // It includes the sync if replies wait for it. It is 0 without recent writes, and only as precise
  // as the interval between ticks.
  uint64_t write_ms() const;
  bool syncs() const { return syncing_ != nullptr; }  // A background sync is running.
  // No job is running.
  bool idle() const { return !writing_ && !preparing_ && !syncing_ && removals_ == 0; }
  // Detaches a failed log, so that Open can be called again. Requires idle().
  void Abandon();
  // Writes and syncs the remaining records and appends a sync marker. Call it last, after the
  // executors have finished their work and will run no callbacks. Returns false unless all records
  // are durable.
  bool Finish();

 private:
  // How long the recent writes have taken.
  class WriteTimes {
   public:
    void Begin(uint64_t now_ms) { began_ms_ = now_ms; }
    void End(uint64_t now_ms);
    uint64_t Running(uint64_t now_ms) const { return began_ms_ == 0 ? 0 : now_ms - began_ms_; }
    uint64_t Median(uint64_t now_ms) const;  // 0 if they are too few or too old.

   private:
    static constexpr size_t kKept = 9;
    std::array<uint64_t, kKept> ring_{};
    size_t count_ = 0;
    uint64_t began_ms_ = 0;  // 0: before Tick was first called.
    uint64_t ended_ms_ = 0;
  };

  // std::function needs copyable captures, hence the shared_ptr.
  using Job = std::shared_ptr<std::unique_ptr<storage::SharedLog::WriteJob>>;

  bool WriteNow();
  void StartJob(Executor& executor, bool sync);
  void PrepareNext();
  void ReportFull();
  void OnJobDone(const Job& job);
  void SyncWritten();
  void SyncIfWanted();
  void Announce();
  void RemoveObsolete();
  void MarkWhenQuiet(uint64_t monotonic_ms);
  void Fail(const std::string& what);

  const Events events_;
  storage::SharedLog* log_ = nullptr;
  storage::Disk* disk_ = nullptr;
  storage::SyncMode mode_ = storage::SyncMode::kAlways;
  Executor* writer_ = nullptr;
  Executor* beside_ = nullptr;
  Executor* preparer_ = nullptr;
  Job writing_;  // These three are set while an executor has the job.
  Job preparing_;
  Job syncing_;
  size_t removals_ = 0;  // Running or queued.
  bool shard_is_busy_ = false;
  bool failed_ = false;
  bool segment_lacks_space_ = false;  // The next segment cannot be created.
  bool write_lacks_space_ = false;    // Possible on copy-on-write file systems.
  bool full_ = false;                 // The last value passed to on_full.
  uint64_t last_try_ms_ = 0;
  uint64_t last_sync_ms_ = 0;
  uint64_t quiet_since_ms_ = 0;
  uint64_t quiet_sequence_ = 0;   // The last sequence appended before writes paused.
  uint64_t wanted_sequence_ = 0;  // By SyncSoon.
  uint64_t announced_ = 0;
  uint64_t announced_durable_ = 0;

  struct Waiting {
    uint64_t sequence;
    std::function<void()> done;
  };
  std::vector<Waiting> waiting_;

  uint64_t now_ms_ = 0;  // The time of the last Tick.
  WriteTimes times_;
};

}  // namespace server
