#include "server/shard/replicas/shard_log.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <string_view>
#include <utility>

#include "server/platform/io/process_scheduling.h"
#include "server/platform/logging/logging.h"
#include "server/shard/replicas/partition_settings.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr uint64_t kRecreateEveryMs = 3000;
// A failed log is kept for inspection, because it may hold entries that no peer has.
constexpr std::string_view kAside = ".failed";

storage::Status PutAside(storage::Disk& disk, const std::string& directory) {
  const auto names = disk.List(directory);
  const bool is_aside = names ? names->empty() : names.error().code == storage::Code::kNotFound;
  if (is_aside) return {};  // An earlier attempt got this far.
  const std::string aside = directory + std::string(kAside);
  if (storage::Status status = disk.MakeDirectory(aside); !status) return status;
  if (storage::Status status = storage::RemoveFiles(disk, aside); !status) return status;
  return disk.Rename(directory, aside);
}

storage::Result<std::unique_ptr<storage::SharedLog>> ReplaceLog(const ShardLog::Options& options) {
  if (storage::Status status = PutAside(*options.disk, options.log.directory); !status)
    return std::unexpected(status.error());
  return storage::SharedLog::Open(*options.disk, options.log, [](uint64_t, uint64_t) {});
}

}  // namespace

// See LogWriter::Executors.
struct ShardLog::Threads {
  explicit Threads(ShardLoop& loop)
      : workers{Worker("log-" + std::to_string(loop.index())), Worker("log-write"),
                Worker("log-prepare")},
        writer(workers[0], loop.mailbox()),
        beside(workers[1], loop.mailbox()),
        preparer(workers[2], loop.mailbox()) {
    for (Worker& worker : workers) PinThread(worker.native_handle(), loop.settings().bio_cpulist);
  }

  std::array<Worker, 3> workers;
  ShardExecutor writer;
  ShardExecutor beside;
  ShardExecutor preparer;
};

ShardLog::ShardLog(ShardLoop& loop, HostTable& hosts, ShardOwner& node, Events events)
    : loop_(loop),
      hosts_(hosts),
      node_(node),
      events_(std::move(events)),
      writer_({.on_safe = events_.on_safe,
               .on_failed = [this](const std::string& what) { OnFailed(what); },
               .on_full = [this](bool full) { OnFull(full); },
               .on_written = [this] { loop_.stats().log_writes.Add(); },
               .on_synced = [this] { sync_times_.Add(threads_->writer.last_job_ns()); }}) {}

ShardLog::~ShardLog() = default;

void ShardLog::Open(std::unique_ptr<storage::SharedLog> log, const Options& options,
                    std::set<uint32_t> partitions) {
  options_ = options;
  log_ = std::move(log);
  if (!log_) {
    recovery_ = Recovery{.wipes = {}, .awaits_wipe = !partitions.empty()};
    return;
  }
  partitions_ = std::move(partitions);
  base_bytes_ = bytes();
  StartWriter();
}

void ShardLog::SetClusterId(const std::string& id) {
  options_.log.cluster_id = id;
  if (log_) log_->SetClusterId(id);
}

storage::SharedLog* ShardLog::Join(uint32_t partition) {
  if (log_) partitions_.insert(partition);
  return log_.get();
}

uint64_t ShardLog::bytes() const {
  uint64_t sum = 0;
  for (const uint32_t partition : partitions_) sum += log_ ? log_->bytes_since(partition) : 0;
  return sum;
}

void ShardLog::StartWriter() {
  if (!threads_) threads_ = std::make_unique<Threads>(loop_);
  writer_.Open(
      log_.get(), options_.disk, SyncModeOf(loop_.settings()),
      {.writer = threads_->writer, .beside = threads_->beside, .preparer = threads_->preparer});
}

void ShardLog::Tick() {
  writer_.set_shard_is_busy(loop_.stats().io_threads.get() != 0);
  writer_.Tick(loop_.monotonic_ms());
  if (recovery_ && MayRecreate()) Recreate();
  // A quiet partition's own tick would come too late for a small disk.
  const uint64_t bytes_max = loop_.shared().limits.log_bytes_max;
  if (!log_ || recovery_ || log_->segments() * log_->segment_bytes() <= bytes_max) return;
  for (const auto& host : hosts_.all()) host->checkpoints().ShortenLog(bytes_max);
}

bool ShardLog::Stop() {
  if (!threads_) return true;
  for (Worker& worker : threads_->workers) worker.Stop();
  return writer_.Finish();
}

void ShardLog::OnFull(bool full) {
  full_ = full;
  if (full) {
    logging::Error(
        "log of shard {}: no space for its next segment; writes are refused until there is",
        loop_.index());
  } else {
    logging::Info("log of shard {}: there is space again; writes go on", loop_.index());
  }
  events_.on_full_changed();
}

// The contents of the disk are unknown now, so a restart could forget promises (fsyncgate).
void ShardLog::OnFailed(const std::string& what) {
  const bool has_only_copy = std::ranges::any_of(hosts_.all(), [](const auto& host) {
    return host->membership().alone() ||
           (host->partition().started() && host->membership().IsOnlyVoter());
  });
  if (has_only_copy || !node_.formed()) {
    logging::Error("log of shard {} failed: {}; this node acknowledges nothing any more and stops",
                   loop_.index(), what);
    return node_.OnFatal("the log cannot be written: " + what);
  }
  logging::Error("log of shard {} failed: {}; its partitions are closed, their peers restore them",
                 loop_.index(), what);
  node_.MarkLog(loop_.index(), /*failed=*/true);
  recovery_ = Recovery();
  events_.on_failed();
}

void ShardLog::StartWipe(const Wipe& wipe) {
  if (recovery_) return recovery_->wipes.push_back(wipe);
  if (!log_) return DropCheckpoint(wipe);
  // The reset is logged even if the partition has no entries, so that a restart knows that.
  log_->Reset(wipe.partition, {}, raft::HardState());
  writer_.SyncNow([this, wipe] { recovery_ ? StartWipe(wipe) : DropCheckpoint(wipe); });
}

void ShardLog::DropCheckpoint(const Wipe& wipe) {
  assert(!recovery_);  // A failed log may still hold the partition's entries.
  partitions_.erase(wipe.partition);
  auto status = std::make_shared<storage::Status>();
  loop_.executor().Run([wipe, status] { *status = wipe.store->DropPartition(wipe.partition); },
                       [wipe, status] {
                         if (!*status)
                           logging::Error("partition {}: its checkpoint cannot be removed: {}",
                                          wipe.partition, status->error().what);
                         wipe.done(status->has_value());
                       });
}

bool ShardLog::MayRecreate() const {
  const std::vector<Wipe>& wipes = recovery_->wipes;
  if (recovery_->reopening || !writer_.idle()) return false;
  if (recovery_->awaits_wipe && wipes.empty()) return false;
  if (loop_.monotonic_ms() < recovery_->next_try_ms) return false;
  if (std::ranges::any_of(hosts_.all(), [](const auto& host) { return host->logged(); }))
    return false;
  return std::ranges::all_of(partitions_, [&](uint32_t partition) {
    return std::ranges::find(wipes, partition, &Wipe::partition) != wipes.end();
  });
}

void ShardLog::Recreate() {
  assert(writer_.idle());  // Its threads would use the log that is freed here.
  recovery_->reopening = true;
  writer_.Abandon();
  log_.reset();
  auto result = std::make_shared<storage::Result<std::unique_ptr<storage::SharedLog>>>();
  loop_.executor().Run([result, options = options_] { *result = ReplaceLog(options); },
                       [this, result] { OnRecreated(std::move(*result)); });
}

void ShardLog::OnRecreated(storage::Result<std::unique_ptr<storage::SharedLog>> log) {
  assert(recovery_);  // Only this function ends a recovery.
  assert(!log_);
  if (!log) {
    logging::Error("log of shard {} cannot be re-created: {}", loop_.index(), log.error().what);
    recovery_->reopening = false;
    recovery_->next_try_ms = loop_.monotonic_ms() + kRecreateEveryMs;
    return;
  }
  logging::Warn("log of shard {} begins anew; what it held is in {}{}", loop_.index(),
                options_.log.directory, kAside);
  node_.MarkLog(loop_.index(), /*failed=*/false);  // Before any replica is recorded as using it.
  const std::vector<Wipe> wipes = std::move(recovery_->wipes);
  recovery_.reset();
  partitions_.clear();
  full_ = false;
  log_ = std::move(*log);
  log_->SetClusterId(options_.log.cluster_id);
  StartWriter();
  events_.on_full_changed();
  for (const Wipe& wipe : wipes) StartWipe(wipe);
}

}  // namespace server
