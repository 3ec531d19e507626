#include "server/node/node_storage.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/cluster/healing/lost_replicas.h"
#include "server/cluster/membership/registry.h"
#include "server/node/instance_directory.h"
#include "server/node/log_conversion.h"
#include "server/node/log_redistribution.h"
#include "server/node/start_check.h"
#include "server/platform/config/growth_mode.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"
#include "server/transfer/backup/rdb_worker.h"
#include "storage/checkpoint/unwritable_store.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"
#include "storage/disk/volatile_disk.h"
#include "storage/wal/open_log.h"

namespace server {
namespace {

storage::Keeps KeepsOf(const Settings& settings) {
  if (!settings.appendonly) return storage::Keeps::kNothing;
  return settings.appendfsync == AppendFsync::kAlways ? storage::Keeps::kAlways
                                                      : storage::Keeps::kLater;
}

// With `appendonly no`, the last process's value stays until ConvertLogs is done with its logs.
storage::Keeps KeepsAtStart(const Settings& settings, const std::string& dir) {
  if (settings.appendonly || MayOnlyRead(settings)) return KeepsOf(settings);
  const auto before = storage::DecodeNodeMeta(storage::ReadSmallFile(dir + "/node.meta"));
  return before ? before->keeps : KeepsOf(settings);
}

bool CheckAndLog(const storage::Status& status) {
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

}  // namespace

bool NodeStorage::Open() {
  const std::string dir = InstanceDirectory(settings_);
  if (MayOnlyRead(settings_)) {
    if (settings_.tiering != TieringMode::kNo) {
      logging::Error("{} cannot be written, which 'tiering' needs", dir);
      return false;
    }
    logging::Warn("{} cannot be written: SAVE and BGSAVE will fail", dir);
    overlay_ = storage::MakeVolatileDisk();
    disk_ = overlay_.get();
  }
  const uint32_t logs = settings_.cluster_enabled ? static_cast<uint32_t>(settings_.threads) : 1;
  auto opened = storage::DataDirectory::Open(*disk_, {.path = dir,
                                                      .logs = logs,
                                                      .boot_id = storage::CurrentBootId(),
                                                      .keeps = KeepsAtStart(settings_, dir)});
  if (!opened) {
    logging::Error("{}", opened.error().what);
    return false;
  }
  directory_ = std::move(*opened);
  if (storage::Status claimed = ClaimDirectory(settings_, dir, *disk_); !claimed) {
    logging::Warn("another instance may take this one's data for its own: {}",
                  claimed.error().what);
  }
  LogOtherData(dir);
  const storage::NodeMeta& meta = directory_->meta();
  self_ = *NodeIdOf(meta.node_id);
  node_id_ = meta.node_id;
  const bool was_cluster = !meta.cluster.empty();
  if (!directory_->is_new() && was_cluster != settings_.cluster_enabled &&
      (was_cluster || !meta.cluster_id.empty())) {
    logging::Error("{} belongs to a node of a cluster; cluster-enabled must be yes", dir);
    return false;
  }
  // A single server continues with the data that it has, as Redis does.
  if (meta.may_have_lost && meta.replicas.empty() && !MarkComplete()) return false;
  if (!OpenStore()) return false;
  MarkUnsyncedLost();
  return FollowThreads();
}

// FoundCluster raises the number for a first node, together with its other changes.
bool NodeStorage::FollowThreads() {
  if (!settings_.cluster_enabled) return true;
  const auto threads = static_cast<uint32_t>(settings_.threads);
  const uint32_t wanted = may_found() ? std::min(threads, meta().logs) : threads;
  return CheckAndLog(RedistributeLogs(*directory_, *disk_, LogOptions(0), wanted));
}

// Warns about data that the operator may expect this instance to load.
void NodeStorage::LogOtherData(const std::string& dir) const {
  if (dir != settings_.dir) {
    logging::Info("this instance has its data in {}", dir);
    // Redis with an append-only file would find its data whatever `dbfilename` is.
    const bool are_others = storage::SystemDisk().Exists(settings_.dir + "/node.meta");
    if (are_others && directory_->is_new()) {
      logging::Warn("it has none yet: what is in {} belongs to an instance with another dbfilename",
                    settings_.dir);
    }
  }
}

bool NodeStorage::OpenStore() {
  const std::string directory = directory_->CheckpointDirectory();
  // In a cluster, a damaged store is replaced. Replicas whose logs are not complete detect that,
  // and their peers restore them. A single server has no other copy, so its store stays.
  const bool has_peers = !directory_->meta().cluster.empty();
  const auto open_store = [&]() -> storage::Result<storage::CheckpointStore::Opened> {
    if (MayOnlyRead(settings_)) {
      auto store = storage::OpenUnwritableStore(directory, "the data directory cannot be written");
      if (!store) return std::unexpected(store.error());
      return storage::CheckpointStore::Opened{.store = std::move(*store), .replaced = {}};
    }
    const storage::CheckpointStore::Options options{.memory = shards_.shared().memory.pool};
    if (has_peers) return storage::CheckpointStore::OpenOrReplace(directory, options);
    auto store = storage::CheckpointStore::Open(directory, options);
    if (!store) return std::unexpected(store.error());
    return storage::CheckpointStore::Opened{.store = std::move(*store), .replaced = {}};
  };
  auto opened = open_store();
  if (!opened && opened.error().code == storage::Code::kNoSpace) {
    directory_->ReleaseReserve();
    opened = open_store();
  }
  directory_->KeepReserve();
  if (!opened) {
    logging::Error("{}", opened.error().what);
    return false;
  }
  if (opened->replaced) {
    logging::Error("{}; it is put aside as {}.damaged", opened->replaced->what, directory);
  }
  auto tiered = storage::TieredStore::Open(std::move(opened->store), storage::SystemDisk(),
                                           directory, !MayOnlyRead(settings_));
  if (!tiered) {
    logging::Error("{}", tiered.error().what);
    return false;
  }
  store_ = std::move(*tiered);
  shards_.shared().memory.value_disk = store_->disk();
  return true;
}

void NodeStorage::MarkLost(uint32_t partition, const std::string& reason) {
  const auto& replicas = directory_->meta().replicas;
  const bool lives = std::any_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
    return replica.partition == partition && replica.state == storage::ReplicaRecord::State::kLive;
  });
  if (lives) lost_at_start_.emplace(partition, reason);
}

// A replica that may have forgotten a vote or an entry must not vote again.
void NodeStorage::MarkUnsyncedLost() {
  const storage::NodeMeta& meta = directory_->meta();
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    if (replica.partition == kControlGroup) continue;  // Its log is always synced.
    if (!settings_.appendonly) {
      MarkLost(replica.partition, "");  // Logged once, below.
    } else if (meta.may_have_lost) {
      MarkLost(replica.partition, "this node may have forgotten what was not synced in time");
    }
  }
  if (!settings_.appendonly && !lost_at_start_.empty()) {
    logging::Warn(
        "no log was kept of the {} replicas that were here (appendonly no): they wait for new ones",
        lost_at_start_.size());
  }
}

bool NodeStorage::may_found() const { return IsFirstNode(settings_) && meta().cluster.empty(); }

// A single server has one log. Its two groups stay in that one, however many are added.
uint32_t NodeStorage::logs() const {
  if (!settings_.cluster_enabled) return 1;
  return std::max(may_found() ? static_cast<uint32_t>(settings_.threads) : 1, meta().logs);
}

bool NodeStorage::HasDataOfSingleServer() const {
  return FindRecovered(0) != nullptr || store_->Info(0).value_or(std::nullopt);
}

// Removes the files that a single server would not load, but a node of a cluster would.
bool NodeStorage::DropIgnoredData() {
  if (const std::string marker = path() + "/disposable"; disk_->Open(marker)) {
    for (const storage::PartitionId partition : store_->Partitions()) {
      if (!CheckAndLog(store_->DropPartition(partition))) return false;
    }
    if (!CheckAndLog(disk_->Remove(marker))) return false;
  }
  return settings_.appendonly || DropLog();  // It is from an earlier time with `appendonly yes`.
}

// Only for a single server.
bool NodeStorage::DropLog() {
  storage::NodeMeta changed = meta();
  changed.made_logs.clear();
  changed.failed_logs.clear();
  if (!SaveMeta(changed)) return false;
  const std::string log = directory_->WalDirectory(0);
  return std::ranges::all_of(
      disk_->List(log).value_or(std::vector<std::string>()),
      [&](const std::string& name) { return CheckAndLog(disk_->Remove(log + "/" + name)); });
}

// Call it once log 0 is open. Up to there the rules of a single server apply, which refuse damage.
bool NodeStorage::FoundCluster(const Growth& growth) {
  storage::NodeMeta changed = meta();
  changed.logs = logs();
  const bool has_data = HasDataOfSingleServer();
  // An empty pod may have lost its volume, so it looks for its cluster first.
  if (!has_data && settings_.discovery == DiscoveryKind::kDns) return SaveMeta(changed);
  if (!growth.Save(path()) || !SaveMeta(AsFirstNode(changed, settings_))) return false;
  logging::Info("{} the first node of cluster {}",
                has_data ? "this single server is now, with its data," : "this is",
                meta().cluster_id);
  return true;
}

// A single server loads Redis's data into a checkpoint, past its log. A follower that got the log
// from the beginning would lack those keys. The release precedes any entry that adds a follower.
void NodeStorage::ReleaseEntriesOfSingleServer(storage::SharedLog& log) {
  const std::optional<Registry> registry = DecodeRegistry(meta().cluster);
  if (!may_found() && !(registry && registry->nodes.size() == 1)) return;
  const Recovered* recovered = FindRecovered(0);
  const auto checkpoint = store_->Info(0).value_or(std::nullopt);
  if (recovered == nullptr || recovered->corrupt || !checkpoint) return;
  log.Release(0, std::min(checkpoint->snapshot.last.index, recovered->last.index));
}

// Ignoring the logs would lose every write since the last checkpoint, and a return to
// `appendonly yes` would apply their entries to newer data.
bool NodeStorage::ConvertLogs() {
  storage::NodeMeta changed = meta();
  changed.may_have_lost = !changed.replicas.empty();
  if (!SaveMeta(changed)) return false;
  for (const uint32_t index : changed.made_logs) {
    const auto log =
        storage::OpenLog(*directory_, *disk_, index, LogOptions(index), [](uint64_t, uint64_t) {});
    if (log) DropStrays(**log, index, changed.logs);
    const storage::Status status =
        log ? ConvertLog(settings_, self_, *disk_, **log, *store_, shards_.shared().memory.pool)
            : storage::Status(std::unexpected(log.error()));
    if (!status) {
      logging::Error("cannot change to 'appendonly no' without losing log {}: {}", index,
                     status.error().what);
      return false;
    }
    for (const storage::Error& damage : (*log)->damage())
      logging::Error("log {}: {}", index, damage.what);
  }
  return CheckAndLog(RdbWorker::MarkLeftByStore(settings_, path())) && SaveDurability();
}

bool NodeStorage::OpenLogs(const Growth& growth) {
  if (disk_->Exists(begun_log_marker()) &&
      !(DropLog() && CheckAndLog(disk_->Remove(begun_log_marker()))))
    return false;
  const bool had_log = meta().keeps != storage::Keeps::kNothing;
  if (!settings_.appendonly && had_log && !ConvertLogs()) return false;
  if (may_found() && !DropIgnoredData()) return false;
  recovered_.resize(logs());
  std::set<uint32_t> made;
  for (uint32_t i = 0; i < recovered_.size(); ++i) {
    // Without an append-only file only the control group keeps a log.
    const bool used =
        settings_.appendonly || (settings_.cluster_enabled && i == shards_.IndexOf(kControlGroup));
    if (!used) continue;
    if (!OpenLog(i)) return false;
    if (i == 0 && may_found() && !FoundCluster(growth)) return false;
    made.insert(i);
  }
  return CheckAndLog(directory_->MarkLogsMade(made));
}

bool NodeStorage::BeginLog() {
  return CheckAndLog(storage::WriteSmallFile(begun_log_marker(), "")) && DropLog() && OpenLog(0);
}

bool NodeStorage::CompleteLog() {
  storage::NodeMeta changed = meta();
  changed.made_logs = {0};
  changed.keeps = storage::Keeps::kLater;  // It holds for any `appendfsync`.
  return SaveMeta(changed) && CheckAndLog(disk_->Remove(begun_log_marker()));
}

storage::SharedLog::Options NodeStorage::LogOptions(uint32_t index) const {
  return {.directory = directory_->WalDirectory(index),
          .segment_bytes = static_cast<uint64_t>(settings_.wal_segment_size),
          .cluster_id = meta().cluster_id,
          .node_id = meta().node_id,
          .shard = index,
          .epoch = meta().starts};
}

bool NodeStorage::OpenLog(uint32_t index) {
  const storage::NodeMeta& meta = directory_->meta();
  const ShardLog::Options options{.disk = disk_, .log = LogOptions(index)};
  uint64_t shown = 0;
  const auto show = [&](uint64_t done, uint64_t total) {
    const uint64_t percent = total == 0 ? 100 : done * 100 / total;
    if (percent < shown + 10) return;
    shown = percent;
    logging::Info("log {} read {}% of {} bytes", index, percent, total);
  };
  auto log = storage::OpenLog(*directory_, *disk_, index, options.log, show);
  std::vector<uint32_t> replicas;  // The partitions that use this log.
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    if (shards_.IndexOf(replica.partition) == index) replicas.push_back(replica.partition);
  }
  if (!log) {
    logging::Error("{}", log.error().what);
    if (meta.cluster.empty() || log.error().code == storage::Code::kInvalid) return false;
    for (const uint32_t partition : replicas) MarkLost(partition, "its log cannot be opened");
    shards_[index].log().Open(nullptr, options, {replicas.begin(), replicas.end()});
    return true;
  }
  for (const storage::Error& damage : (*log)->damage())
    logging::Error("log {}: {}", index, damage.what);
  recovered_[index] = DropStrays(**log, index, logs());
  if (meta.cluster.empty() && (!(*log)->damage().empty() || (*log)->lost_partitions())) {
    logging::Error("log {} is damaged; it is not used as if nothing were missing", index);
    return false;
  }
  for (const auto& [partition, reason] : FindLost(**log, recovered_[index], replicas)) {
    MarkLost(partition, reason);
  }
  if (index == 0) ReleaseEntriesOfSingleServer(**log);
  std::set<uint32_t> present;
  // A wiped replica leaves records too. A failed log must not wait for it to be wiped again.
  for (const auto& [partition, recovered] : recovered_[index]) {
    if (meta.cluster.empty() || std::ranges::count(replicas, partition) != 0)
      present.insert(partition);
  }
  shards_[index].log().Open(std::move(*log), options, std::move(present));
  return true;
}

bool NodeStorage::SaveMeta(const storage::NodeMeta& meta) {
  return CheckAndLog(directory_->Save(meta));
}

bool NodeStorage::SaveDurability() {
  const storage::Keeps keeps = KeepsOf(settings_);
  if (keeps <= directory_->meta().keeps) return true;
  storage::NodeMeta changed = directory_->meta();
  changed.keeps = keeps;
  return SaveMeta(changed);
}

bool NodeStorage::MarkComplete() { return CheckAndLog(directory_->MarkComplete()); }

void NodeStorage::MarkLog(uint32_t log, bool failed) {
  CheckAndLog(failed ? directory_->MarkLogFailed(log) : directory_->MarkLogReplaced(log));
}

void NodeStorage::MarkCleanShutdown() { CheckAndLog(directory_->MarkCleanShutdown()); }

const NodeStorage::Recovered* NodeStorage::FindRecovered(uint32_t partition) const {
  // Before 0.3.0, a change to `appendonly no` left entries behind, which no replica can read.
  if (!settings_.appendonly && partition != kControlGroup) return nullptr;
  const auto& log = recovered_[shards_.IndexOf(partition)];
  const auto found = log.find(partition);
  return found == log.end() ? nullptr : &found->second;
}

raft::Position NodeStorage::LastOnDisk(uint32_t partition) const {
  const Recovered* log = FindRecovered(partition);
  raft::Position last = log != nullptr && !log->corrupt ? log->last : raft::Position();
  const auto checkpoint = store_->Info(partition);
  if (checkpoint && *checkpoint) last = std::max(last, (*checkpoint)->snapshot.last);
  return last;
}

void NodeStorage::OnConcluded(uint32_t partition) {
  Recovered& log = recovered_[shards_.IndexOf(partition)][partition];
  log = {};
  log.corrupt = true;
}

}  // namespace server
