#include "server/node/saves.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

#include "base/clock.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {
namespace {

constexpr std::string_view kNoReplica = "this node has no replica";

// A line with the file's size and checksum.
std::string FingerprintOf(const storage::File& file) {
  const uint64_t size = file.Size().value_or(0);
  uint64_t checksum = 0;
  if (size >= sizeof checksum)
    (void)file.ReadAt(size - sizeof checksum, reinterpret_cast<char*>(&checksum), sizeof checksum);
  return fmt::format("{:016x} {}\n", checksum, size);
}

std::string RecordPathOf(const DumpLocation& location) {
  return location.data_directory + "/saved";
}

storage::Status KeepOtherDump(const std::string& path) {
  storage::Disk& disk = storage::SystemDisk();
  const auto facts = disk.Describe(path);
  if (!facts || facts->kind != storage::PathFacts::Kind::kRegular) return {};
  const auto file = disk.Open(path);
  const std::string stem = path + (file && IsOwnRdb(**file) ? ".old" : ".redis");
  std::string kept = stem;
  for (int number = 2; const auto other = disk.Describe(kept); ++number) {
    if (other->identity == facts->identity) return {};
    kept = stem + std::to_string(number);
  }
  logging::Info("the RDB file that was here is kept as {}; remove it when it is no longer needed",
                kept);
  // With a link, `path` exists at all times. Some file systems have no links.
  return disk.Link(path, kept) ? storage::Status() : disk.Rename(path, kept);
}

constexpr uint64_t kSaveAgainMs = 5000;  // Redis's CONFIG_BGSAVE_RETRY_DELAY.

std::string BeingRestored(uint32_t partition) {
  return fmt::format("partition {} is being restored on this node", partition);
}

// A replica that rebuilds its keys has executed more than it now shows.
raft::Index IndexToSave(const PartitionHost& host) {
  if (!host.partition().started()) return 0;
  const raft::Index commit = host.core().commit();
  return host.state().replica().rebuilding() ? commit : std::min(commit, host.state().executed());
}

uint64_t CountFlushes(Shard& shard) {
  uint64_t count = 0;
  const auto add = [&count](const CommandStat& stat) {
    if (stat.command->verb() == Verb::kFlushAll) count += stat.times.total();
  };
  for (const auto& stat : shard.command_stats().observations().command_times.all()) add(*stat);
  for (const CommandStat& stat : shard.command_stats().before_reset()) add(stat);
  return count;
}

bool WritesFile(RdbSave mode, Saves::Cause cause, bool clustered) {
  if (cause == Saves::Cause::kCommand) return mode != RdbSave::kNo;
  // A node of a cluster must stop quickly, and its file would be outdated at once.
  return mode == RdbSave::kYes &&
         (cause == Saves::Cause::kSavePoint || (cause == Saves::Cause::kShutdown && !clustered));
}

}  // namespace

std::string FingerprintOfDump(const std::string& path) {
  const auto file = storage::SystemDisk().Open(path);
  return file ? FingerprintOf(**file) : "";
}

bool IsLastDump(const DumpLocation& location) {
  const std::string fingerprint = FingerprintOfDump(location.path);
  return !fingerprint.empty() &&
         storage::ReadSmallFile(RecordPathOf(location)).find(fingerprint) != std::string::npos;
}

storage::Result<uint64_t> WriteDump(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::TemporaryFile& file, const DumpLocation& location,
                                    ExportProgress& progress) {
  storage::Result<uint64_t> size = ExportRdb(std::move(checkpoints), options, file, progress);
  if (!size) return size;
  if (progress.missing_keys != 0) {  // The last whole file may have those keys.
    const std::string path = location.path + ".incomplete";
    if (const storage::Status status = file.RenameTo(path); !status)
      return std::unexpected(status.error());
    return std::unexpected(storage::Error{
        storage::Code::kCorrupt,
        "the file is kept as " + path + ", because " + DescribeMissingKeys(progress)});
  }
  storage::Status status = IsLastDump(location) ? storage::Status() : KeepOtherDump(location.path);
  // A crash may leave either file, so the record names both during the rename.
  const std::string record = RecordPathOf(location);
  const std::string fingerprint = FingerprintOf(file);
  if (status)
    status = storage::WriteSmallFile(record, storage::ReadSmallFile(record) + fingerprint);
  if (status) status = file.RenameTo(location.path);
  if (status) status = storage::WriteSmallFile(record, fingerprint);
  if (!status) return std::unexpected(status.error());
  return size;
}

void Saves::Start(size_t caller, Cause cause, const Done& done) {
  if (running_.exchange(true)) return done(kAlreadyRunning);
  began_s_ = base::ReadUnixSeconds();
  shards_.On(0, [this, caller, cause, done](Shard&) {
    Run(cause, [this, caller, done](const std::string& error) {
      shards_.On(caller, [done, error](Shard&) { done(error); });
    });
  });
}

void Saves::Run(Cause cause, const Done& done) {
  assert(running_);  // Start admits one save at a time.
  const RdbSave mode = settings_.dbfilename.empty() ? RdbSave::kNo : settings_.rdb_save;
  const bool writes_file = WritesFile(mode, cause, settings_.cluster_enabled);
  // A backup job that sees LASTSAVE advance must find a new file.
  const bool counts = writes_file || mode == RdbSave::kNo;
  const auto on_written = [this, cause, done](const std::string& error) {
    file_failed_ = !error.empty() && !progress_.cancelled && error != kNoReplica;
    if (file_failed_) logging::Error("{} was not written: {}", settings_.dbfilename, error);
    OnEnded(error.empty(), /*counts=*/true);
    done(cause == Cause::kShutdown ? "" : error);  // The next start needs only the checkpoint.
  };
  const auto end = [this, done, counts, cause,
                    changes = shards_.Sum(&ShardStats::keys_changed)](const std::string& error) {
    if (error.empty() && cause == Cause::kSavePoint) RestartSavePoints(changes);
    OnEnded(error.empty(), counts);
    done(error);
  };
  if (shards_[0].state().loading()) return end("the data is still being loaded");
  progress_.cancelled = false;
  flushes_at_start_ = CountFlushes(shards_[0]);
  const discovery::PartitionMap before = shards_[0].state().partition_map;
  shards_.Gather<Contents>(0, BeginOn, [=, this](const std::vector<Contents>& contents) {
    TakeCheckpoints(contents, [=, this](const Maintenance::CheckpointErrors& errors) {
      if (!errors.failed.empty()) return end(errors.failed);
      if (!errors.aborted.empty()) {
        logging::Warn(
            "some partitions were not saved, and keep their previous checkpoint, if any: {}",
            errors.aborted);
        if (counts) file_failed_ = true;
        // The last node of a cluster has no majority, and must still stop.
        return end(cause == Cause::kShutdown && settings_.cluster_enabled ? "" : errors.aborted);
      }
      if (!writes_file) return end("");
      WriteFile([=, this] { return PartitionsToSave(contents, before); }, on_written);
    });
  });
}

Saves::Contents Saves::BeginOn(Shard& shard) {
  Contents contents;
  for (const auto& host : shard.hosts().all()) {
    if (!HasSlots(*host)) continue;
    host->keyspace().BeginSave();
    if (shard.state().partition_map.SlotsOf(host->id()).empty()) continue;
    contents.partitions[host->id()] = IndexToSave(*host);
    if (host->lost() || !host->checkpoints().CanStart() || host->state().executed() == 0)
      contents.error = BeingRestored(host->id());
  }
  return contents;
}

// Partitions take turns. Until its turn, a replica may have closed or begun to receive a snapshot,
// and then it takes no checkpoint. So the checkpoints themselves must show that they are current.
void Saves::TakeCheckpoints(const std::vector<Contents>& contents,
                            const Maintenance::OnCheckpointed& done) {
  worker_->Save([this, contents, done](const Maintenance::CheckpointErrors& errors) {
    if (!errors.failed.empty() || !errors.aborted.empty()) return done(errors);
    shards_.Gather<std::string>(
        0, [contents](Shard& shard) { return FindOutdated(shard, contents[shard.index()]); },
        [done](const std::vector<std::string>& outdated) {
          done({.failed = "", .aborted = std::ranges::max(outdated)});  // Any that is not empty.
        });
  });
}

// Returns an error, or an empty string.
std::string Saves::FindOutdated(Shard& shard, const Contents& contents) {
  for (const auto& [id, index] : contents.partitions) {
    if (shard.state().partition_map.SlotsOf(id).empty()) continue;  // It was merged.
    const PartitionHost* host = shard.hosts().Find(id);
    if (host == nullptr)
      return fmt::format("the replica of partition {} was closed on this node", id);
    if (host->checkpoints().newest().index < index) return BeingRestored(id);
  }
  return "";
}

// An incomplete file must not replace the last backup of a node that has lost replicas.
std::expected<std::vector<uint32_t>, std::string> Saves::PartitionsToSave(
    const std::vector<Contents>& contents, const discovery::PartitionMap& before) const {
  if (progress_.cancelled)
    return std::unexpected(std::string("writing the RDB file was cancelled"));
  std::set<uint32_t> begun;
  for (const Contents& shard : contents) {
    if (!shard.error.empty()) return std::unexpected(shard.error);
    for (const auto& [id, index] : shard.partitions) begun.insert(id);
  }
  const ShardState& state = shards_[0].state();
  std::vector<uint32_t> partitions;
  for (uint32_t id = 0; id < state.partitions(); ++id) {
    if (state.partition_map.SlotsOf(id).empty()) continue;
    const PartitionPlacement* placement = state.PlacementOf(id);
    const bool is_placed =
        placement != nullptr && std::ranges::count(placement->replicas, state.topology->self) != 0;
    // A partition that has got its first slots meanwhile is checked by its checkpoint's epoch.
    if (is_placed && !begun.contains(id) && before.EpochOf(id) == state.partition_map.EpochOf(id))
      return std::unexpected(BeingRestored(id));
    if (is_placed || begun.contains(id)) partitions.push_back(id);
  }
  if (partitions.empty() && settings_.one_redis()) return std::unexpected(std::string(kNoReplica));
  return partitions;
}

void Saves::WriteFile(const ChoosePartitions& choose, const Done& done) {
  const auto write = [this, done](const std::expected<CheckpointSet, std::string>& set) {
    if (!set) return done(set.error());
    progress_.keys = 0;
    for (const auto& reader : *set->readers) total_keys_ += reader->info().keys;
    ExportOptions options = worker_->CurrentExportOptions();
    options.slots = {};
    for (const uint32_t id : set->partitions)
      options.slots = options.slots.With(set->map.SlotsOf(id));
    worker_->Run(
        [this, checkpoints = set->readers, options, file = worker_->NewFile(),
         location =
             DumpLocation{settings_.dir + "/" + settings_.dbfilename, worker_->directory()}] {
          return WriteDump(std::move(*checkpoints), options, *file, location, progress_);
        },
        [this, done, slots = options.slots](const storage::Result<uint64_t>& size) {
          const uint64_t keys = total_keys_.exchange(0);
          if (!size) return done(size.error().what);
          logging::Info("{} saved keys={} bytes={}", settings_.dbfilename, keys, *size);
          if (slots != discovery::SlotSet::All()) {
            logging::Info("{} has only {} of {} slots; loomcache-admin backup saves all of them",
                          settings_.dbfilename, slots.size(), discovery::kSlots);
          }
          done("");
        });
  };
  OpenCheckpointSet(*worker_, choose, write);
}

void Saves::OnEnded(bool ok, bool counts) {
  assert(shards_.IsCurrent(0));
  assert(running_);  // A save ends once.
  const int64_t now_s = base::ReadUnixSeconds();
  const uint64_t now_ms = shards_[0].monotonic_ms();
  const int64_t took_s = std::max<int64_t>(now_s - began_s_.exchange(0), 0);
  if (counts) last_took_s_ = took_s;
  if (ok && counts) {
    last_s_ = now_s;
    ++count_;
    file_failed_ = false;
    RestartSavePoints(0);
    shards_.OnAll([](Shard& shard) {
      for (const auto& host : shard.hosts().all()) host->keyspace().EndSave();
      shard.health().PublishStats();
    });
  }
  // Back off in proportion to the cost, since the retry may fail too.
  retry_ms_ = ok ? 0 : now_ms + std::max(kSaveAgainMs, 4000 * static_cast<uint64_t>(took_s));
  running_ = false;
}

void Saves::RestartSavePoints(uint64_t changes) {
  saved_ms_ = shards_[0].monotonic_ms();
  saved_changes_ = changes;
}

void Saves::Tick(uint64_t now_ms) {
  if (now_ms - checked_ms_ < 1000) return;
  checked_ms_ = now_ms;
  // CONFIG SET may have changed `save`.
  if (settings_.cluster_enabled || worker_->has_saved()) worker_->MarkDisposable();
  if (settings_.save.empty() || running_ || shards_[0].state().loading() || now_ms < retry_ms_)
    return;

  // Save points count from the last successful save, including SAVE and BGSAVE.
  if (saved_ms_ == 0) saved_ms_ = now_ms;
  const uint64_t all_changes = shards_.Sum(&ShardStats::keys_changed);
  if (all_changes < saved_changes_) saved_changes_ = 0;  // A keyspace was replaced.
  const uint64_t changes = all_changes - saved_changes_;
  const uint64_t seconds = (now_ms - std::min(now_ms, saved_ms_)) / 1000;
  if (changes != 0 && HasUnsavedFlush())
    return Start(0, Cause::kSavePoint, [](const std::string&) {});
  for (const SavePoint& point : settings_.save) {
    if (seconds < static_cast<uint64_t>(point.seconds) ||
        changes < static_cast<uint64_t>(point.changes) || changes == 0)
      continue;
    return Start(0, Cause::kSavePoint, [](const std::string&) {});  // Failures are logged.
  }
}

// As in Redis, flushed keys must not return after a crash. In a cluster, the peers prevent that.
bool Saves::HasUnsavedFlush() const {
  if (settings_.appendonly || settings_.cluster_enabled) return false;
  return CountFlushes(shards_[0]) != flushes_at_start_;
}

SaveStatus Saves::status() const {
  const uint64_t total_keys = total_keys_;
  return {.running = running_,
          .file_failed = file_failed_,
          .count = count_,
          .began_s = began_s_,
          .last_s = last_s_,
          .last_took_s = last_took_s_,
          .written_keys = std::min(progress_.keys.load(), total_keys),
          .total_keys = total_keys};
}

}  // namespace server
