#include "server/transfer/backup/rdb_worker.h"

#include <algorithm>
#include <cassert>
#include <string_view>

#include "base/parse_number.h"
#include "base/text.h"
#include "server/cluster/membership/announcement.h"
#include "server/platform/logging/logging.h"
#include "server/transfer/redis/defining_commands.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {
namespace {

using storage::kTemporaryPrefix;

Maintenance::OnCheckpointed WithFirstError(const std::function<void(const std::string&)>& done) {
  return [done](const Maintenance::CheckpointErrors& errors) {
    done(errors.failed.empty() ? errors.aborted : errors.failed);
  };
}

// This file says that a cache runs on checkpoints that a store or a save has left, and whether it
// has loaded them yet. After that they lack its deletions, so only a start with persistence keeps
// them.
constexpr const char* kStoreMarker = "/unfinished-rdb-store";
// It lists partitions, one in each line. The start removes it, so their checkpoints count once.
constexpr const char* kWarmMarker = "/unfinished-rdb-warm";
constexpr const char* kStoreToLoad = "store, to load";
constexpr const char* kStoreLoaded = "store, loaded";

bool IsVolatileCache(const Settings& settings) {
  return settings.profile == Profile::kCache && !settings.appendonly && settings.save.empty();
}

std::set<uint32_t> TakeWarmMarker(const std::string& path) {
  const std::string text = storage::ReadSmallFile(path);
  std::set<uint32_t> partitions;
  if (!storage::SystemDisk().Remove(path)) return partitions;
  for (std::string_view rest = text; !rest.empty();) {
    if (const auto partition = base::ParseNumber<uint32_t>(base::TakePart(rest, '\n')))
      partitions.insert(*partition);
  }
  return partitions;
}

// A start that fails while it loads must not make the next one drop the store's data.
void MarkOnceLoaded(Shard& home, const std::string& marker) {
  home.loop().After(1, [&home, marker] {
    const Topology& topology = *home.state().topology;
    const bool is_led =
        !topology.cluster_enabled ||
        std::ranges::any_of(topology.partitions, [](const PartitionPlacement& each) {
          return each.leader != raft::kNobody;
        });
    if (home.state().loading() || !is_led) return MarkOnceLoaded(home, marker);
    if (storage::ReadSmallFile(marker) != kStoreToLoad) return;  // A save has removed it.
    if (const storage::Status status = storage::WriteSmallFile(marker, kStoreLoaded); !status)
      logging::Error("{}", status.error().what);
  });
}

}  // namespace

RdbWorker::RdbWorker(Shard& home, storage::CheckpointStore& store, std::string directory)
    : home_(home),
      loop_(home.loop()),
      hosts_(home.hosts()),
      store_(store),
      directory_(std::move(directory)),
      executor_(loop_.shared().rdb_worker, loop_.mailbox()) {}

bool RdbWorker::RemoveLeftovers() {
  storage::Disk& disk = storage::SystemDisk();
  const std::string store_marker = directory_ + kStoreMarker;
  const std::string mark =
      IsVolatileCache(loop_.settings()) ? storage::ReadSmallFile(store_marker) : "";
  const std::set<uint32_t> warm = TakeWarmMarker(directory_ + kWarmMarker);
  for (const std::string& name : disk.List(directory_).value_or(std::vector<std::string>())) {
    const std::string path = directory_ + "/" + name;
    const bool is_needed = path == disposable_marker() || (path == store_marker && !mark.empty());
    if (name.starts_with(kTemporaryPrefix) && !is_needed) (void)disk.Remove(path);
  }
  std::vector<storage::PartitionId> partitions = store_.Partitions();
  // A cluster's control group has a log that depends on its checkpoint.
  if (loop_.settings().cluster_enabled) std::erase(partitions, kControlGroup);
  storage::Status status;
  const Settings& settings = loop_.settings();
  const bool has_marker = disk.Exists(disposable_marker());
  const bool is_outdated = mark == kStoreLoaded || (has_marker && mark.empty());
  if (is_outdated && !warm.empty() && !settings.appendonly && settings.save.empty()) {
    disposable_ = true;
    saved_ = !has_marker;
    warm_ = warm;
    for (const storage::PartitionId partition : partitions) {
      if (status && !warm.contains(partition)) status = store_.DropPartition(partition);
    }
  } else if (is_outdated) {
    if (!has_marker && !partitions.empty())
      logging::Warn(
          "this cache starts empty: its files lack the last changes, so deleted keys would return");
    for (const storage::PartitionId partition : partitions) {
      if (status) status = store_.DropPartition(partition);
    }
    if (status && has_marker) status = disk.Remove(disposable_marker());
    if (status && !mark.empty()) status = disk.Remove(store_marker);
  } else if (mark == kStoreToLoad ||
             (IsVolatileCache(settings) && !partitions.empty() && disk.IsWritable(directory_))) {
    if (!mark.empty())
      logging::Warn(
          "this store is now a cache: its next start as a cache will drop the data on disk");
    disposable_ = true;
    saved_ = mark.empty();
    status = MarkLeftByStore(settings, directory_);
    MarkOnceLoaded(home_, store_marker);
  } else {
    saved_ = !partitions.empty();
  }
  if (!status) logging::Error("{}", status.error().what);
  if (status && loop_.settings().cluster_enabled) MarkDisposable();
  return status.has_value();
}

void RdbWorker::MarkDisposable() {
  const Settings& settings = loop_.settings();
  if (saved_ && !disposable_ && IsVolatileCache(settings))
    (void)MarkSaved();  // The next call tries again.
  if (saved_ || disposable_ || settings.appendonly || !settings.save.empty()) return;
  disposable_ = true;
  (void)storage::WriteSmallFile(disposable_marker(), "");  // Else checkpoints fail too.
}

bool RdbWorker::MayStopWarm() const {
  const Settings& settings = loop_.settings();
  const bool is_wanted =
      settings.tiering != TieringMode::kNo || (saved_ && IsVolatileCache(settings));
  return is_wanted && !settings.appendonly && settings.save.empty();
}

void RdbWorker::CheckpointToStopWarm(const std::function<void()>& done) {
  CheckpointShards([done](const Maintenance::CheckpointErrors&) { done(); });
}

void RdbWorker::MarkWarm(const std::set<uint32_t>& concluded) {
  if (!disposable_) return;  // Each start loads the checkpoints.
  std::set<uint32_t> partitions = concluded;
  if (!loop_.settings().cluster_enabled) {
    PartitionHost* host = hosts_.FindStarted(0);
    if (host == nullptr || host->checkpoints().has_changes() || !host->partition().entry().empty())
      return logging::Warn("the next start will be empty: the last checkpoint is not current");
    partitions = {0, kControlGroup};
  }
  std::string text;
  for (const uint32_t partition : partitions) text += std::to_string(partition) + "\n";
  if (const storage::Status status = storage::WriteSmallFile(directory_ + kWarmMarker, text);
      !status)
    logging::Error("{}", status.error().what);
}

storage::Status RdbWorker::MarkLeftByStore(const Settings& settings, const std::string& directory) {
  if (!IsVolatileCache(settings)) return {};
  return storage::WriteSmallFile(directory + kStoreMarker, kStoreToLoad);
}

// Stored directories have both names.
std::string RdbWorker::disposable_marker() const {
  return directory_ +
         (loop_.settings().cluster_enabled ? "/unfinished-rdb-unsaved" : "/disposable");
}

storage::Status RdbWorker::MarkSaved() {
  const std::string store_marker = directory_ + kStoreMarker;
  const bool is_cache = IsVolatileCache(loop_.settings());
  if (is_cache && storage::ReadSmallFile(store_marker) != kStoreLoaded) {
    if (storage::Status status = storage::WriteSmallFile(store_marker, kStoreLoaded); !status)
      return status;
  }
  for (const std::string& marker : {disposable_marker(), store_marker}) {
    if (!disposable_ || (is_cache && marker == store_marker)) continue;
    storage::Status removed = storage::SystemDisk().Remove(marker);
    if (!removed && removed.error().code != storage::Code::kNotFound) return removed;
  }
  disposable_ = is_cache;
  saved_ = true;
  return {};
}

void RdbWorker::Save(const Maintenance::OnCheckpointed& done) {
  if (const storage::Status marked = MarkSaved(); !marked)
    return loop_.Defer([done, marked] { done({.failed = marked.error().what, .aborted = ""}); });
  CheckpointShards(done);
}

uint64_t RdbWorker::TemporaryBytes() const {
  storage::Disk& disk = storage::SystemDisk();
  uint64_t bytes = 0;
  for (const std::string& name : disk.List(directory_).value_or(std::vector<std::string>())) {
    if (!name.starts_with(kTemporaryPrefix)) continue;
    if (const auto file = disk.Open(directory_ + "/" + name)) bytes += (*file)->Size().value_or(0);
  }
  return bytes;
}

void RdbWorker::Checkpoint(const std::function<void(const std::string&)>& done) {
  Save(WithFirstError(done));
}

void RdbWorker::CheckpointForTransfer(const std::function<void(const std::string&)>& done) {
  const PartitionHost* host = hosts_.Find(0);
  // A single server that has loaded Redis's data may have a checkpoint that no save wrote.
  if (host != nullptr && host->checkpoints().newest().index == 0) MarkDisposable();
  CheckpointShards(WithFirstError(done));
}

void RdbWorker::CheckpointAgain(const std::vector<uint32_t>& partitions,
                                const std::function<void(const std::string&)>& done) {
  CheckpointShards(WithFirstError(done), partitions);
}

void RdbWorker::CheckpointShards(const Maintenance::OnCheckpointed& done,
                                 const std::optional<std::vector<uint32_t>>& only) {
  assert(loop_.group().IsCurrent(0));  // `done` runs there.
  struct Progress {
    size_t missing;
    Maintenance::CheckpointErrors errors;
  };
  ShardGroup& shards = loop_.group();
  const auto progress = std::make_shared<Progress>(Progress{shards.size(), {}});
  const auto on_shard_done = [this, progress, done](const Maintenance::CheckpointErrors& errors) {
    home_.Post([progress, done, errors] {
      Maintenance::CheckpointErrors& first = progress->errors;
      if (first.failed.empty()) first.failed = errors.failed;
      if (first.aborted.empty()) first.aborted = errors.aborted;
      if (--progress->missing == 0) done(first);
    });
  };
  shards.OnAll([on_shard_done, only](Shard& shard) {
    only ? shard.maintenance().Checkpoint(*only, on_shard_done)
         : shard.maintenance().CheckpointAll(on_shard_done);
  });
}

ExportOptions RdbWorker::CurrentExportOptions(bool for_replica) {
  // The event loop keeps a core. Beyond a container's CPU limit, the kernel would stop it too.
  constexpr int64_t kThreadsMax = 4;
  const auto threads = static_cast<size_t>(std::min(loop_.settings().cores - 1, kThreadsMax));
  ExportOptions options{.now_s = loop_.state().time.wall_ms / 1000,
                        .compresses = loop_.settings().rdbcompression,
                        .threads = threads,
                        .memory = loop_.state().memory,
                        .new_file = FileFactory()};
  const scripting::FunctionSetPtr functions = loop_.shared().scripts.functions.Get();
  for (const auto& [name, library] : functions->libraries) options.libraries[name] = library->code;
  options.definitions = ExportDefinitions(*loop_.state().counters.definitions.Get(), for_replica);
  return options;
}

std::function<std::unique_ptr<storage::TemporaryFile>()> RdbWorker::FileFactory() {
  // The log must always be able to create its next segment, and tiering its next files.
  const Settings& settings = loop_.settings();
  const auto spare_bytes =
      static_cast<uint64_t>(settings.appendonly ? settings.wal_segment_size : 0) +
      std::min<uint64_t>(loop_.shared().memory.value_disk->file_bytes / 16, 1 << 30);
  const std::string path =
      directory_ + "/" + std::string(kTemporaryPrefix) + std::to_string(++files_);
  return
      [path, spare_bytes] { return std::make_unique<storage::TemporaryFile>(path, spare_bytes); };
}

RdbWorker::FilePtr RdbWorker::NewFile() {
  FilePtr file = FileFactory()();
  // Removing a large file would stall the event loop.
  Worker& worker = loop_.shared().lazy_free.worker();
  return {file.get(), [&worker, file](storage::TemporaryFile*) mutable {
            worker.Submit([last = std::move(file)] {});
          }};
}

}  // namespace server
