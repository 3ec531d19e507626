#include "server/partition/replica/log_writer.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {
namespace {

constexpr uint64_t kSyncEveryMs = 1000;  // appendfsync everysec
constexpr uint64_t kQuietMs = 200;
constexpr uint64_t kTryAgainMs = 250;          // The retry interval while the disk is full.
constexpr uint64_t kTimingsMaxAgeMs = 5000;    // Older write timings are ignored.
constexpr size_t kOwnWriteBytesMax = 4 << 20;  // The shard needs a few milliseconds for that.

std::shared_ptr<std::unique_ptr<storage::SharedLog::WriteJob>> Box(
    std::unique_ptr<storage::SharedLog::WriteJob> job) {
  if (!job) return nullptr;
  return std::make_shared<std::unique_ptr<storage::SharedLog::WriteJob>>(std::move(job));
}

}  // namespace

void LogWriter::Open(storage::SharedLog* log, storage::Disk* disk, storage::SyncMode mode,
                     const Executors& executors) {
  log_ = log;
  disk_ = disk;
  mode_ = mode;
  log_->SetSyncMode(mode);
  writer_ = &executors.writer;
  beside_ = &executors.beside;
  preparer_ = &executors.preparer;
  announced_ = announced_durable_ = log_->durable_sequence();
}

void LogWriter::SetMode(storage::SyncMode mode) {
  const bool stronger = mode < mode_;  // The strongest comes first.
  mode_ = mode;
  if (log_ != nullptr) log_->SetSyncMode(mode);
  if (stronger) SyncNow([] {});
}

bool LogWriter::Write() {
  if (log_ == nullptr || failed_) return false;
  if (!log_->HasPending()) return false;
  if (!segment_lacks_space_) PrepareNext();
  return !write_lacks_space_ && WriteNow();
}

bool LogWriter::WriteNow() {
  if (writing_) return false;
  if (mode_ == storage::SyncMode::kAlways || !waiting_.empty()) {
    StartJob(*writer_, /*sync=*/true);
    return false;
  }
  // A vote, or the end of a segment. Its sync must follow a running one, because the kernel reports
  // an error to only one of two concurrent syncs.
  if (log_->PendingMustSync()) {
    StartJob(*writer_, /*sync=*/false);
    return false;
  }
  // The file system may block a write during a sync, even a sync of another file.
  const bool may_block = syncing_ || preparing_ || removals_ != 0;
  if (may_block || shard_is_busy_ || log_->PendingBytes() > kOwnWriteBytesMax) {
    StartJob(*beside_, /*sync=*/false);
    return false;
  }
  // Write to the page cache before replying, so that a killed process loses no acknowledged data.
  const Job job = Box(log_->TakeJob(/*sync=*/false));
  if (!job) return false;
  (*job)->Run();
  OnJobDone(job);
  return true;
}

void LogWriter::StartJob(Executor& executor, bool sync) {
  const Job job = Box(log_->TakeJob(sync));
  if (!job) return;
  writing_ = job;
  times_.Begin(now_ms_);
  executor.Run([job] { (*job)->Run(); },
               [this, job, sync] {
                 if (sync && events_.on_synced) events_.on_synced();
                 times_.End(now_ms_);
                 OnJobDone(job);
               });
}

// Creates the next segment in the background, so that no write waits for it.
void LogWriter::PrepareNext() {
  if (preparing_) return;
  const Job job = Box(log_->TakePrepareJob());
  if (!job) return;
  preparing_ = job;
  preparer_->Run([job] { (*job)->Run(); },
                 [this, job] {
                   preparing_.reset();
                   // A failure is retried. Writes that need the segment wait for it.
                   const storage::Status status = log_->CompletePrepare(std::move(*job));
                   segment_lacks_space_ = !status && status.error().code == storage::Code::kNoSpace;
                   ReportFull();
                 });
}

void LogWriter::OnJobDone(const Job& job) {
  writing_.reset();
  const storage::Status status = log_->Complete(std::move(*job));
  write_lacks_space_ = !status && status.error().code == storage::Code::kNoSpace;
  ReportFull();
  if (write_lacks_space_) return;  // The data is pending again.
  if (!status) {
    return Fail(status.error().what);
  }
  events_.on_written();
  RemoveObsolete();
  if (log_->ShouldSyncAhead()) SyncWritten();
  SyncIfWanted();
  Announce();
  // SyncNow was called during an unsynced write, and there may be no further write to sync with.
  if (log_ != nullptr && !waiting_.empty() && !failed_ && !writing_ && !log_->HasPending()) {
    StartJob(*writer_, /*sync=*/true);
  }
}

void LogWriter::ReportFull() {
  const bool full = segment_lacks_space_ || write_lacks_space_;
  if (full == full_) return;
  full_ = full;
  events_.on_full(full);
}

void LogWriter::Announce() {
  const uint64_t safe =
      mode_ == storage::SyncMode::kAlways ? log_->durable_sequence() : log_->written_sequence();
  std::vector<std::function<void()>> done;
  std::erase_if(waiting_, [&](Waiting& waiting) {
    if (waiting.sequence > log_->durable_sequence()) return false;
    done.push_back(std::move(waiting.done));
    return true;
  });
  if (safe > announced_ || log_->durable_sequence() > announced_durable_) {
    announced_ = safe;
    announced_durable_ = log_->durable_sequence();
    events_.on_safe(safe);
  }
  for (const auto& call : done) call();
}

void LogWriter::RemoveObsolete() {
  std::vector<std::string> paths = log_->TakeObsoleteSegments();
  if (paths.empty()) return;
  ++removals_;
  preparer_->Run(
      [&disk = *disk_, paths = std::move(paths)] {
        for (const std::string& path : paths) {
          // If the removal fails, the next start removes the released segment.
          const storage::Status removed = disk.Remove(path);
          if (!removed && removed.error().code != storage::Code::kNotFound) return;
        }
      },
      [this] { --removals_; });
}

void LogWriter::WriteTimes::End(uint64_t now_ms) {
  ended_ms_ = now_ms;
  ring_[count_++ % kKept] = Running(now_ms);
}

uint64_t LogWriter::WriteTimes::Median(uint64_t now_ms) const {
  if (count_ < kKept || now_ms - ended_ms_ >= kTimingsMaxAgeMs) return 0;
  std::array<uint64_t, kKept> sorted = ring_;
  std::ranges::sort(sorted);
  return sorted[kKept / 2];
}

uint64_t LogWriter::write_ms() const {
  return std::max(times_.Median(now_ms_), writing_ ? times_.Running(now_ms_) : 0);
}

void LogWriter::Tick(uint64_t monotonic_ms) {
  now_ms_ = monotonic_ms;
  if (log_ == nullptr || failed_) return;
  // Syncs follow whole seconds, as the ticks of a resting shard do, so that a rest never delays
  // one. A running job postpones the sync to a later tick.
  if (mode_ == storage::SyncMode::kEverySecond && !syncing_ && !writing_ &&
      monotonic_ms / kSyncEveryMs != last_sync_ms_ / kSyncEveryMs) {
    last_sync_ms_ = monotonic_ms;
    SyncWritten();
  }
  MarkWhenQuiet(monotonic_ms);
  RemoveObsolete();
  if (full_ && monotonic_ms - last_try_ms_ >= kTryAgainMs) {
    last_try_ms_ = monotonic_ms;
    PrepareNext();
    if (log_->HasPending()) WriteNow();
  }
}

// Appends a sync marker when writes pause. Recovery can then tell later damage from a torn write.
void LogWriter::MarkWhenQuiet(uint64_t monotonic_ms) {
  const bool idle = !writing_ && !syncing_ && !log_->HasPending() &&
                    log_->durable_sequence() == log_->last_sequence();
  if (!idle || log_->last_sequence() != quiet_sequence_) {
    quiet_sequence_ = log_->last_sequence();
    quiet_since_ms_ = monotonic_ms;
  } else if (monotonic_ms - quiet_since_ms_ >= kQuietMs) {
    log_->AppendSyncMarker();  // Repeated calls do nothing.
  }
}

// Syncs the written data while further writes continue.
void LogWriter::SyncWritten() {
  if (syncing_) return;
  const Job job = Box(log_->TakeSyncJob());
  if (!job) return;
  syncing_ = job;
  writer_->Run([job] { (*job)->Run(); },
               [this, job] {
                 if (events_.on_synced) events_.on_synced();
                 syncing_.reset();
                 const storage::Status status = log_->CompleteSync(std::move(*job));
                 if (!status) return Fail(status.error().what);
                 SyncIfWanted();
                 Announce();
               });
}

void LogWriter::SyncIfWanted() {
  if (log_->durable_sequence() < wanted_sequence_ && wanted_sequence_ <= log_->written_sequence())
    SyncWritten();
}

// The disk's contents are now unknown, so nothing more is acknowledged (fsyncgate).
void LogWriter::Fail(const std::string& what) {
  if (std::exchange(failed_, true)) return;
  events_.on_failed(what);
  for (const Waiting& waiting : std::exchange(waiting_, {})) waiting.done();
}

void LogWriter::Abandon() {
  assert(failed_ || log_ == nullptr);
  assert(idle());
  log_ = nullptr;
  failed_ = full_ = segment_lacks_space_ = write_lacks_space_ = false;
  announced_ = announced_durable_ = 0;
  times_ = {};
  quiet_sequence_ = wanted_sequence_ = 0;
}

bool LogWriter::Finish() {
  if (log_ == nullptr) return true;
  // Complete the jobs that the executors ran before they stopped.
  if (const Job job = std::exchange(preparing_, nullptr)) {
    (void)log_->CompletePrepare(std::move(*job));
  }
  if (const Job job = std::exchange(syncing_, nullptr)) (void)log_->CompleteSync(std::move(*job));
  if (const Job job = std::exchange(writing_, nullptr)) (void)log_->Complete(std::move(*job));
  while (const Job job = Box(log_->TakeJob(/*sync=*/true))) {
    (*job)->Run();
    if (!log_->Complete(std::move(*job))) return false;
  }
  if (log_->error() || log_->durable_sequence() != log_->last_sequence()) return false;
  log_->AppendSyncMarker();
  if (const Job job = Box(log_->TakeJob(/*sync=*/false))) {
    (*job)->Run();
    (void)log_->Complete(std::move(*job));  // The marker is optional.
  }
  return true;
}

void LogWriter::SyncNow(std::function<void()> done) {
  if (log_ == nullptr || failed_) return done();
  if (!log_->HasPending() && !writing_ && log_->durable_sequence() >= log_->written_sequence()) {
    return done();
  }
  waiting_.push_back({log_->last_sequence(), std::move(done)});
  if (!writing_) StartJob(*writer_, /*sync=*/true);
}

void LogWriter::SyncSoon() {
  if (log_ == nullptr || failed_) return;
  wanted_sequence_ = log_->last_sequence();
  SyncIfWanted();
}

}  // namespace server
