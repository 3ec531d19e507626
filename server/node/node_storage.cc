// What a node finds on its disk when it starts: its name, its logs, its checkpoints, and which of
// its replicas must not go on from them.
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <filesystem>

#include "server/cluster/lost_replicas.h"
#include "server/logging/logging.h"
#include "server/node/instance_directory.h"
#include "server/node/node.h"
#include "server/node/start_check.h"
#include "server/partition/replica_id.h"
#include "storage/checkpoint/unwritable_store.h"
#include "storage/disk/volatile_disk.h"
#include "storage/wal/open_log.h"

namespace server {
namespace {

// As Redis, a server that is asked to keep nothing needs no directory that it can write.
bool MayOnlyRead(const Settings& settings) {
  return !KeepsData(settings) &&
         access(settings.dir.empty() ? "." : settings.dir.c_str(), W_OK) != 0;
}

}  // namespace

bool Node::OpenData() {
  const std::string dir = InstanceDirectory(*settings_);
  if (MayOnlyRead(*settings_)) {
    logging::Warn("{} cannot be written: SAVE and BGSAVE will fail", dir);
    disk_ = storage::MakeVolatileDisk();
  }
  const uint32_t logs = cluster_enabled_ ? static_cast<uint32_t>(settings_->threads) : 1;
  auto opened = storage::DataDirectory::Open(*disk_, {.path = dir,
                                                      .logs = logs,
                                                      .boot_id = storage::CurrentBootId(),
                                                      .keeps = KeepsOf(*settings_)});
  if (!opened) {
    logging::Error("{}", opened.error().what);
    return false;
  }
  data_directory_ = std::move(*opened);
  if (storage::Status claimed = ClaimDirectory(*settings_, dir, *disk_); !claimed) {
    logging::Warn("another instance may take this one's data for its own: {}",
                  claimed.error().what);
  }
  if (dir != settings_->dir) {
    logging::Info("this instance has its data in {}", dir);
    // Redis with an append-only file would find its data whatever `dbfilename` is.
    const bool are_others = access((settings_->dir + "/node.meta").c_str(), F_OK) == 0;
    if (are_others && data_directory_->is_new()) {
      logging::Warn("it has none yet: what is in {} belongs to an instance with another dbfilename",
                    settings_->dir);
    }
  }
  if (data_directory_->is_new()) {
    for (const std::string& path : FilesOfRedis(*settings_)) {
      logging::Warn(
          "{} is Redis's and is not read: to have its data here, start redis-server with it and "
          "run loomcache-copy-from-redis (tools/copy-from-redis in the sources)",
          path);
    }
  }
  const storage::NodeMeta& meta = data_directory_->meta();
  logs_ = meta.logs;
  node_id_ = meta.node_id;
  if (static_cast<int64_t>(meta.logs) > settings_->threads) {
    logging::Error("threads {} is less than the {} logs with which {} was created",
                   settings_->threads, meta.logs, dir);
    return false;
  }
  const bool was_cluster = !meta.cluster.empty();
  if (!data_directory_->is_new() && was_cluster != cluster_enabled_ &&
      (was_cluster || !meta.cluster_id.empty())) {
    logging::Error("{} belongs to a node of a cluster; cluster-enabled must be yes", dir);
    return false;
  }
  // Alone it goes on with what is there, as Redis does; in a cluster the peers know better.
  if (meta.may_have_lost && meta.replicas.empty()) {
    if (storage::Status status = data_directory_->MarkComplete(); !status) {
      logging::Error("{}", status.error().what);
      return false;
    }
  }
  if (!OpenStore()) return false;
  LoseWhatWasNotKept();
  return true;
}

bool Node::OpenStore() {
  const std::string directory = data_directory_->CheckpointDirectory();
  // In a cluster the replicas whose logs do not reach back to their beginning find out, and come
  // back from their peers. Alone there is nobody to ask, so nothing is put aside unasked.
  const bool has_peers = !data_directory_->meta().replicas.empty();
  const auto open = [&]() -> storage::Result<storage::CheckpointStore::Opened> {
    if (MayOnlyRead(*settings_)) {
      auto store = storage::OpenUnwritableStore(directory, "the data directory cannot be written");
      if (!store) return tl::unexpected(store.error());
      return storage::CheckpointStore::Opened{.store = std::move(*store), .replaced = {}};
    }
    if (has_peers) return storage::CheckpointStore::OpenOrReplace(directory, {});
    auto store = storage::CheckpointStore::Open(directory);
    if (!store) return tl::unexpected(store.error());
    return storage::CheckpointStore::Opened{.store = std::move(*store), .replaced = {}};
  };
  auto opened = open();
  if (!opened && opened.error().code == storage::Code::kNoSpace) {
    data_directory_->ReleaseReserve();
    opened = open();
  }
  data_directory_->KeepReserve();
  if (!opened) {
    logging::Error("{}", opened.error().what);
    return false;
  }
  if (opened->replaced) {
    logging::Error("{}; it is put aside as {}.damaged", opened->replaced->what, directory);
  }
  store_ = std::move(opened->store);
  return true;
}

void Node::Lose(uint32_t partition, const std::string& reason) {
  const auto& replicas = data_directory_->meta().replicas;
  const bool lives = std::any_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
    return replica.partition == partition && replica.state == storage::ReplicaRecord::State::kLive;
  });
  if (lives) lost_at_start_.emplace(partition, reason);
}

// Voters never forget: what may have must not vote as if it had not.
void Node::LoseWhatWasNotKept() {
  const storage::NodeMeta& meta = data_directory_->meta();
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    if (replica.partition == kControlGroup) continue;  // Always on disk before it counts.
    if (!settings_->appendonly) {
      Lose(replica.partition, "");  // Told once, below.
    } else if (meta.may_have_lost) {
      Lose(replica.partition, "this node may have forgotten what was not synced in time");
    }
  }
  if (!settings_->appendonly && !lost_at_start_.empty()) {
    logging::Warn(
        "no log was kept of the {} replicas that were here (appendonly no): they wait for new ones",
        lost_at_start_.size());
  }
}

bool Node::OpenLogs() {
  const uint32_t logs = data_directory_->meta().logs;
  recovered_.resize(logs);
  std::set<uint32_t> made;
  for (uint32_t i = 0; i < logs; ++i) {
    // Without an append-only file the control group alone keeps a log.
    const bool used = settings_->appendonly || (cluster_enabled_ && i == LogOf(kControlGroup));
    if (!used) continue;
    if (!OpenLog(i)) return false;
    made.insert(i);
  }
  const storage::Status status = data_directory_->MarkLogsMade(made);
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

void Node::MarkLog(uint32_t log, bool failed) {
  OnShard(shards_[0], [this, log, failed](Shard&) {
    const storage::Status status =
        failed ? data_directory_->MarkLogFailed(log) : data_directory_->MarkLogReplaced(log);
    if (!status) logging::Error("{}", status.error().what);
  });
}

bool Node::OpenLog(uint32_t i) {
  const storage::NodeMeta& meta = data_directory_->meta();
  const ShardLog::Options options{
      .disk = disk_.get(),
      .log = {.directory = data_directory_->WalDirectory(i),
              .segment_bytes = static_cast<uint64_t>(settings_->wal_segment_size),
              .cluster_id = meta.cluster_id,
              .node_id = meta.node_id,
              .shard = i,
              .epoch = meta.starts}};
  uint64_t shown = 0;
  const auto show = [&](uint64_t done, uint64_t total) {
    const uint64_t percent = total == 0 ? 100 : done * 100 / total;
    if (percent < shown + 10) return;
    shown = percent;
    logging::Info("log {} read {}% of {} bytes", i, percent, total);
  };
  auto log = storage::OpenLog(*data_directory_, *disk_, i, options.log, show);
  std::vector<uint32_t> replicas;  // That live in this log.
  for (const storage::ReplicaRecord& replica : meta.replicas) {
    if (LogOf(replica.partition) == i) replicas.push_back(replica.partition);
  }
  if (!log) {
    logging::Error("{}", log.error().what);
    if (meta.replicas.empty() || log.error().code == storage::Code::kInvalid) return false;
    for (const uint32_t partition : replicas) Lose(partition, "its log cannot be opened");
    shards_[i].log().Open(nullptr, options, {});
    return true;
  }
  for (const storage::Error& damage : (*log)->damage())
    logging::Error("log {}: {}", i, damage.what);
  recovered_[i] = (*log)->TakeRecovered();
  if (meta.replicas.empty() && (!(*log)->damage().empty() || (*log)->lost_partitions())) {
    logging::Error("log {} is damaged; it is not used as if nothing were missing", i);
    return false;
  }
  for (const auto& [partition, reason] : FindLost(**log, recovered_[i], replicas)) {
    Lose(partition, reason);
  }
  std::set<uint32_t> present;
  for (const auto& [partition, recovered] : recovered_[i]) present.insert(partition);
  shards_[i].log().Open(std::move(*log), options, std::move(present));
  return true;
}

PartitionHost::Options Node::OptionsOf(storage::PartitionId id, raft::NodeId replica,
                                       std::vector<raft::NodeId> founders) const {
  const auto partitions = static_cast<uint64_t>(partitions_);
  PartitionHost::Options options;
  options.partition.id = id;
  options.partition.raft.id = replica;
  options.partition.raft.seed = random_seed_ ^ (uint64_t{id} * 0x9e3779b97f4a7c15);
  options.partition.raft.election_timeout_ms =
      static_cast<uint64_t>(settings_->election_timeout_ms);
  options.partition.raft.heartbeat_interval_ms =
      static_cast<uint64_t>(settings_->heartbeat_interval_ms);
  options.partition.raft.campaigns_first =
      !founders.empty() && founders.front() == options.partition.raft.id;
  options.partition.hash_seed = random_seed_ * (2 * uint64_t{id} + 1);
  options.partition.random_seed = ~options.partition.raft.seed;
  options.partition.partitions = partitions_;
  static_assert(kDatabasesMax <= storage::kDatabases);
  options.partition.databases = static_cast<int>(settings_->databases);
  options.partition.clustered = cluster_enabled_;
  options.partition.log_effects = settings_->appendonly || cluster_enabled_;
  options.initial.voters = std::move(founders);
  const PartitionHost::Live live = LiveOptionsOf(*settings_, partitions_);
  options.partition.reads_by_round = live.reads_by_round;
  options.partition.thresholds = live.thresholds;
  options.election_wait_ms = live.election_wait_ms;
  options.checkpoint_log_bytes = live.checkpoint_log_bytes;
  options.kept_log_bytes = std::max<uint64_t>((64 << 20) / partitions, 4 << 20);
  // For followers that take a snapshot: on disk over all logs, in memory over all partitions, but
  // never so much there that the partition would have to refuse writes.
  constexpr uint64_t kHeldLogBytes = uint64_t{8} << 30;
  constexpr uint64_t kHeldMemoryBytes = 256 << 20;
  constexpr uint64_t kHeldMemoryBytesMax = 64 << 20;
  options.held_log_bytes_max = settings_->appendonly
                                   ? kHeldLogBytes / logs_
                                   : std::min(kHeldMemoryBytes / partitions, kHeldMemoryBytesMax);
  const auto& log = recovered_[LogOf(id)];
  if (const auto found = log.find(id); found != log.end()) options.recovered = found->second;
  return options;
}

}  // namespace server
