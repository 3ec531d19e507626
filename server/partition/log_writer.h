// Drives the shard's log: who writes and syncs when, as `appendfsync` asks.
//
//   always         a worker writes and syncs; while it does, appends gather for its next round
//                  (group commit)
//   everysec, no   the shard writes at the end of the turn, before the replies leave; everysec has
//                  a worker sync each second, and another one write while it does
//
// Knows no thread: what would stall the shard goes to executors, so that the simulator runs it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/partition/executor.h"
#include "storage/wal/shared_log.h"

namespace server {

class LogWriter {
 public:
  struct Events {
    std::function<void(uint64_t sequence)> on_safe;  // As safe as appendfsync asks, up to here.
    std::function<void(const std::string& what)> on_failed;
    std::function<void(bool full)> on_full;  // There is no space for the next segment, or again.
    std::function<void()> on_written;        // One write job has ended well.
    // A job of the writer that ended in a sync is back, as it was told to `done`. May be empty.
    std::function<void()> on_synced = {};
  };
  struct Executors {
    Executor& writer;    // Writes, syncs, and removes old segments, in order.
    Executor& beside;    // Writes while the writer syncs (everysec).
    Executor& preparer;  // Creates the next segment, beside the writer.
  };

  explicit LogWriter(Events events) : events_(std::move(events)) {}

  // Without it there is no log, and nothing to do. All must outlive this.
  void Open(storage::SharedLog* log, storage::Disk* disk, storage::SyncMode mode,
            const Executors& executors);
  // A stronger mode holds for what was written before, too: it is synced at once.
  void SetMode(storage::SyncMode mode);
  // At the end of a turn. Returns true if the log became safe further in this call (OnSafe was
  // called).
  bool Write();
  void Tick(uint64_t monotonic_ms);
  void SyncNow(
      std::function<void()> done);  // What was appended so far, whatever the mode; then `done`.
  bool failed() const { return failed_; }
  // How long a write takes, with its sync where replies wait for that: the median of the last ones,
  // or, if that is more, how long the present one has taken so far. 0 if there was none of late. To
  // the precision of Tick's calls.
  uint64_t write_ms() const;
  bool syncs() const { return syncing_ != nullptr; }                   // Beside further writes.
  bool idle() const { return !writing_ && !preparing_ && !syncing_; }  // No executor has the log.
  // After a failure, once idle: lets go of the log; Open may be given another.
  void Abandon();
  // The last call, after the executors have done what they were given, whose outcomes will not come
  // back. Writes and syncs the rest, and marks it as whole. False if that is not all on the disk.
  bool Finish();

 private:
  // Functions are copyable, so a job travels in a box.
  using Job = std::shared_ptr<std::unique_ptr<storage::SharedLog::WriteJob>>;

  uint64_t job_age_ms() const { return job_began_ms_ == 0 ? 0 : now_ms_ - job_began_ms_; }

  bool WriteNow();
  void StartJob(Executor& executor, bool sync);
  void PrepareNext();
  void TellFull();
  void OnJobDone(const Job& job);
  void SyncWritten();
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
  Job writing_;  // What is out with the executors.
  Job preparing_;
  Job syncing_;
  bool failed_ = false;
  bool segment_lacks_space_ = false;  // The next one cannot be created.
  bool write_lacks_space_ = false;    // On a file system that copies on write, say.
  bool full_ = false;                 // As on_full was told.
  uint64_t last_try_ms_ = 0;
  uint64_t last_sync_ms_ = 0;
  uint64_t quiet_since_ms_ = 0;
  uint64_t quiet_sequence_ = 0;  // The last that was appended when it became quiet.
  uint64_t announced_ = 0;
  uint64_t announced_durable_ = 0;

  struct Waiting {
    uint64_t sequence;
    std::function<void()> done;
  };
  std::vector<Waiting> waiting_;

  static constexpr size_t kTimed = 9;
  std::array<uint64_t, kTimed> timed_ms_{};  // The last writes, in a ring.
  size_t timed_ = 0;                         // How many there were.
  uint64_t now_ms_ = 0;                      // As Tick was told.
  uint64_t job_began_ms_ = 0;                // 0: before Tick was first called.
  uint64_t job_ended_ms_ = 0;
};

}  // namespace server
