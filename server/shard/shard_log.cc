// A shard's log, and what follows when it fails: its partitions are given up and restored by their
// peers, into a log that is begun anew. Other shards' partitions serve on.
#include <algorithm>
#include <utility>

#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kReopenEveryMs = 3000;

// The old one is put aside, for a person to look at: it may hold what no peer has.
constexpr std::string_view kAside = ".failed";

storage::Status RemoveFiles(storage::Disk& disk, const std::string& directory) {
  const storage::Result<std::vector<std::string>> names = disk.List(directory);
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) {
    if (storage::Status status = disk.Remove(directory + "/" + name); !status) return status;
  }
  return {};
}

storage::Status PutAside(storage::Disk& disk, const std::string& directory) {
  const auto names = disk.List(directory);
  const bool is_aside = names ? names->empty() : names.error().code == storage::Code::kNotFound;
  if (is_aside) return {};  // By an earlier try.
  const std::string aside = directory + std::string(kAside);
  if (storage::Status status = disk.MakeDirectory(aside); !status) return status;
  if (storage::Status status = RemoveFiles(disk, aside); !status) return status;
  return disk.Rename(directory, aside);
}

}  // namespace

void Shard::OpenLog(std::unique_ptr<storage::SharedLog> log, const LogOptions& options,
                    std::set<uint32_t> present) {
  log_options_ = options;
  in_log_ = std::move(present);
  if (log == nullptr) {
    log_recovery_ = std::make_unique<LogRecovery>();
    return;
  }
  log_ = std::move(log);
  history_.log_bytes_before = LogBytes(log_.get(), in_log_);
  StartLogWriter();
}

void Shard::StartLogWriter() {
  if (!log_threads_) {
    log_threads_ = std::make_unique<LogThreads>(index_, *mailbox_, settings_->bio_cpulist);
  }
  log_writer_.Open(log_.get(), log_options_.disk, log_options_.mode,
                   {.writer = log_threads_->write,
                    .beside = log_threads_->write_beside,
                    .preparer = log_threads_->prepare});
}

LogThreads::LogThreads(int shard, Mailbox& home, const std::string& cpus)
    : writer("log-" + std::to_string(shard)),
      beside("log-write"),
      preparer("log-prepare"),
      write(writer, home),
      write_beside(beside, home),
      prepare(preparer, home) {
  for (Worker* worker : {&writer, &beside, &preparer}) PinThread(worker->native_handle(), cpus);
}

bool Shard::StopLog() {
  if (!log_threads_) return true;
  log_threads_->writer.Stop();
  log_threads_->beside.Stop();
  log_threads_->preparer.Stop();
  return log_writer_.Finish();
}

void Shard::OnLogSafe(uint64_t sequence) {
  for (const auto& host : hosts_) {
    host->OnLogSafe(HasSlots(*host) ? sequence : log_->durable_sequence());
  }
}

// Nobody knows what is on disk now: what this node has promised in this log it may have forgotten
// after its next start (fsyncgate). Where a peer can restore it, it is given up.
void Shard::OnLogFailed(const std::string& what) {
  const bool alone = std::any_of(hosts_.begin(), hosts_.end(), [](const auto& host) {
    return host->membership().alone() ||
           (host->partition().started() && host->membership().IsOnlyVoter());
  });
  if (alone || !node_.formed()) {
    logging::Error("log of shard {} failed: {}; this node acknowledges nothing any more and stops",
                   index_, what);
    return node_.OnFatal("the log cannot be written: " + what);
  }
  logging::Error(
      "log of shard {} failed: {}; its partitions are given up, their peers restore them", index_,
      what);
  node_.MarkLog(static_cast<uint32_t>(index_), /*failed=*/true);
  log_recovery_ = std::make_unique<LogRecovery>();
  for (const auto& host : hosts_) {
    if (!host->logged() || host->lost()) continue;
    Retire(*host, "the log of its shard has failed");
  }
}

void Shard::StartWipe(Wipe wipe) {
  if (log_recovery_) return log_recovery_->wipes.push_back(std::move(wipe));
  const auto drop = [this, wipe](bool log_is_empty) {
    if (!log_is_empty) return StartWipe(wipe);  // The log failed meanwhile.
    in_log_.erase(wipe.partition);
    auto error = std::make_shared<std::string>();
    executor_.Run(
        [wipe, error] {
          const storage::Status status = wipe.store->DropPartition(wipe.partition);
          if (!status) *error = status.error().what;
        },
        [wipe, error] {
          if (!error->empty()) {
            logging::Error("partition {}: its checkpoint cannot be removed: {}", wipe.partition,
                           *error);
          }
          wipe.done(error->empty());
        });
  };
  if (log_ == nullptr) return drop(true);
  // Also if there is nothing of it: then that is known.
  log_->Reset(wipe.partition, {}, raft::HardState());
  log_writer_.SyncNow([this, drop] { drop(!log_recovery_); });
}

void Shard::ContinueLogRecovery() {
  LogRecovery& recovery = *log_recovery_;
  const bool closed =
      std::none_of(hosts_.begin(), hosts_.end(), [](const auto& host) { return host->logged(); });
  if (recovery.reopening || !closed || !log_writer_.idle()) return;
  if (time_.monotonic_ms < recovery.next_try_ms) return;
  // Begun anew, the log forgets all partitions in it. Each must be known to live elsewhere.
  const bool all = std::all_of(in_log_.begin(), in_log_.end(), [&](uint32_t partition) {
    return std::any_of(recovery.wipes.begin(), recovery.wipes.end(),
                       [&](const Wipe& wipe) { return wipe.partition == partition; });
  });
  if (all && !recovery.wipes.empty()) ReopenLog();
}

void Shard::ReopenLog() {
  log_recovery_->reopening = true;
  log_writer_.Abandon();
  log_.reset();
  struct Outcome {
    std::unique_ptr<storage::SharedLog> log;
    std::string error;
  };
  auto outcome = std::make_shared<Outcome>();
  executor_.Run(
      [outcome, options = log_options_] {
        if (storage::Status status = PutAside(*options.disk, options.log.directory); !status) {
          outcome->error = status.error().what;
          return;
        }
        auto log = storage::SharedLog::Open(*options.disk, options.log, [](uint64_t, uint64_t) {});
        if (log) {
          outcome->log = std::move(*log);
        } else {
          outcome->error = log.error().what;
        }
      },
      [this, outcome] { LogReopened(std::move(outcome->log), outcome->error); });
}

void Shard::LogReopened(std::unique_ptr<storage::SharedLog> log, const std::string& error) {
  if (log == nullptr) {
    logging::Error("log of shard {} cannot be begun anew: {}", index_, error);
    log_recovery_->reopening = false;
    log_recovery_->next_try_ms = time_.monotonic_ms + kReopenEveryMs;
    return;
  }
  logging::Warn("log of shard {} begins anew; what it held is in {}{}", index_,
                log_options_.log.directory, kAside);
  // Before any replica is known to live in it.
  node_.MarkLog(static_cast<uint32_t>(index_), /*failed=*/false);
  const auto recovery = std::exchange(log_recovery_, nullptr);
  in_log_.clear();
  log_is_full_ = false;
  log_ = std::move(log);
  log_->SetClusterId(log_options_.log.cluster_id);
  StartLogWriter();
  RefuseWrites();
  for (Wipe& wipe : recovery->wipes) StartWipe(std::move(wipe));
}

}  // namespace server
