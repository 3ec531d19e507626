#include "server/node/node_replicas.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/system_random.h"
#include "server/cluster/peer/send_queue.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/replicas/partition_settings.h"
#include "server/shard/shard.h"
#include "storage/checkpoint/counted_reader.h"
#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/disk/temporary_file.h"

namespace server {
namespace {

// Reads the whole checkpoint. It must reach `log_start`, after which the log continues.
bool IsCheckpointCorrupt(storage::CheckpointStore& store, uint32_t partition,
                         raft::Index log_start) {
  storage::ValueFiles files;  // A damaged value costs only its key.
  auto opened =
      store.tiered() ? store.tiered()->NewReader(partition, files) : store.NewReader(partition);
  if (!opened && opened.error().code == storage::Code::kNotFound) return log_start != 0;
  if (!opened) return opened.error().code == storage::Code::kCorrupt;
  const auto reader = storage::CountRows(std::move(*opened), partition);
  if (reader->info().snapshot.last.index < log_start) return true;
  while (true) {
    const auto row = reader->Next();
    if (!row) return row.error().code == storage::Code::kCorrupt;
    if (!*row) return false;
  }
}

}  // namespace

void NodeReplicas::OpenSingleServer() {
  const raft::NodeId self = storage_.self();
  Open(0, self, {self});
  Open(kControlGroup, self, {self});
}

bool NodeReplicas::MakeKeeper() {
  keeper_ =
      std::make_unique<ReplicaKeeper>(storage_.self(), storage_.meta().replicas, KeeperEvents());
  keeper_->LoseAtStart(storage_.lost_at_start(),
                       [this](uint32_t partition) { return storage_.LastOnDisk(partition); });
  for (const uint32_t partition : std::exchange(concluded_, {})) {
    if (const auto checkpoint = storage_.store().Info(partition).value_or(std::nullopt)) {
      keeper_->SetWarm(partition, checkpoint->snapshot.configuration);
      warm_[partition] = checkpoint->snapshot;
    }
  }
  // The node-wide mark may be cleared only after the lost replicas are recorded.
  return !storage_.meta().may_have_lost || (Save(keeper_->records()) && storage_.MarkComplete());
}

void NodeReplicas::SetRegistry(const Registry& registry) {
  partitions_ = static_cast<uint32_t>(registry.placements.size());
  if (Instruments* instruments = shards_.shared().instruments) instruments->OnRegistry(registry);
  keeper_->SetRegistry(registry);
}

// Without its log, nothing shows what the replica has acknowledged.
void NodeReplicas::OnUnloadable(uint32_t partition, const std::string& reason) {
  const auto* log = storage_.FindRecovered(partition);
  const bool is_log_gone =
      HasLog(partition) && (log == nullptr || (!log->corrupt && log->hard_state.term == 0));
  const raft::Position last = storage_.LastOnDisk(partition);
  keeper_->OnLost(partition, reason, last, is_log_gone ? kUnknownPosition : last);
  const auto has_failed_recovery = [&](const LostReplica& lost) {
    return lost.partition == partition && lost.is_unloadable;
  };
  if (std::ranges::none_of(keeper_->lost(), has_failed_recovery)) return;
  // Giving the files up may lose writes, so a second read has to show that they are damaged.
  const raft::Index log_start = log != nullptr && !log->corrupt ? log->start.index : 0;
  const auto is_corrupt = std::make_shared<bool>(false);
  shards_[0].loop().executor().Run(
      [is_corrupt, &store = storage_.store(), partition, log_start] {
        *is_corrupt = IsCheckpointCorrupt(store, partition, log_start);
      },
      [this, is_corrupt, partition] {
        if (*is_corrupt && keeper_) keeper_->OnCorrupt(partition);
      });
}

void NodeReplicas::OnConcluded(uint32_t partition, const raft::Position& last) {
  storage_.OnConcluded(partition);
  concluded_.insert(partition);
  if (keeper_) keeper_->OnConcluded(partition, last);
}

ReplicaKeeper::Events NodeReplicas::KeeperEvents() {
  ReplicaKeeper::Events events;
  events.save = [this](const std::vector<ReplicaKeeper::Record>& records) { return Save(records); };
  events.open = [this](uint32_t partition, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders) {
    Open(partition, replica, founders);
  };
  events.wipe = [this](uint32_t partition, std::function<void(bool)> done) {
    Wipe(partition, std::move(done));
  };
  events.want = [this](uint32_t partition, std::vector<raft::NodeId> voters, uint64_t revision) {
    shards_.On(shards_.IndexOf(partition),
               [partition, voters = std::move(voters), revision](Shard& owner) {
                 owner.replicas().SetWanted(partition, voters, revision);
               });
  };
  events.inherit = [this](uint32_t partition, raft::Term term) {
    shards_.On(shards_.IndexOf(partition),
               [partition, term](Shard& owner) { owner.replicas().Inherit(partition, term); });
  };
  events.close = [this](uint32_t partition) {
    shards_.On(shards_.IndexOf(partition),
               [partition](Shard& owner) { owner.replicas().Close(partition); });
  };
  events.recreate = [this, close = events.close](uint32_t partition, raft::NodeId replica) {
    close(partition);  // The lost replica may still be handing over its leadership.
    Open(partition, replica, {replica}, /*recreated=*/true);
  };
  events.conclude = [this](uint32_t partition) {
    shards_.On(shards_.IndexOf(partition),
               [partition](Shard& owner) { owner.replicas().Conclude(partition); });
  };
  if (settings_.tiering == TieringMode::kNo) return events;
  events.keep = [this](uint32_t partition) {
    storage_.OnWiped(partition);
    offers_.insert(partition);
  };
  return events;
}

bool NodeReplicas::Save(const std::vector<ReplicaKeeper::Record>& records) {
  assert(shards_.IsCurrent(0));  // Concurrent edits of node.meta would undo each other.
  storage::NodeMeta changed = storage_.meta();
  changed.replicas = records;
  return storage_.SaveMeta(changed);
}

void NodeReplicas::Open(uint32_t partition, raft::NodeId replica,
                        const std::vector<raft::NodeId>& founders, bool recreated) {
  assert(shards_.IsCurrent(0));  // It must not overtake an earlier wipe.
  concluded_.erase(partition);
  const Replicas::Files files{.store = &storage_.store(), .logged = HasLog(partition)};
  PartitionHost::Options options = OptionsOf(partition, replica, founders);
  options.recreated = recreated;
  if (offers_.contains(partition)) options.kept = warm_.at(partition);
  offers_.erase(partition);
  if (Instruments* instruments = shards_.shared().instruments) instruments->Adjust(options);
  shards_.On(shards_.IndexOf(partition),
             [files, options](Shard& owner) { owner.replicas().Open(options, files); });
}

void NodeReplicas::Wipe(uint32_t partition, std::function<void(bool ok)> done) {
  assert(shards_.IsCurrent(0));
  storage_.OnWiped(partition);
  concluded_.erase(partition);
  shards_.On(shards_.IndexOf(partition), [this, partition, done = std::move(done)](Shard& owner) {
    owner.replicas().Wipe({partition, &storage_.store(), [this, partition, done](bool ok) {
                             shards_.On(0, [this, partition, done, ok](Shard&) {
                               storage_.OnWiped(partition);  // Undoes a late OnConcluded.
                               concluded_.erase(partition);
                               done(ok);
                             });
                           }});
  });
}

PartitionHost::Options NodeReplicas::OptionsOf(storage::PartitionId id, raft::NodeId replica,
                                               std::vector<raft::NodeId> founders) const {
  const auto partitions = static_cast<uint64_t>(partitions_);
  // The control group is exempt, because CONFIG SET needs it.
  PartitionHost::Options options{.partition = {.memory = id == kControlGroup
                                                             ? base::kUnlimitedMemory
                                                             : shards_.shared().memory.pool}};
  options.partition.id = id;
  options.partition.raft.id = replica;
  options.partition.raft.seed = random_seed_ ^ (uint64_t{id} * 0x9e3779b97f4a7c15);
  options.partition.raft.election_timeout_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  options.partition.raft.heartbeat_interval_ms =
      static_cast<uint64_t>(settings_.heartbeat_interval_ms);
  options.partition.raft.spare_interval_ms =
      id == kControlGroup ? 0 : static_cast<uint64_t>(settings_.spare_replica_interval_ms);
  options.partition.raft.campaigns_first =
      !founders.empty() && founders.front() == options.partition.raft.id;
  options.partition.hash_seed = random_seed_ * (2 * uint64_t{id} + 1);
  // Ids are drawn from it, which a replica that is opened again must not repeat.
  options.partition.random_seed = base::RandomBits();
  static_assert(kDatabasesMax <= storage::kDatabases);
  options.partition.databases = static_cast<int>(settings_.databases);
  options.partition.clustered = settings_.cluster_enabled;
  options.partition.clock = &shards_[0].state().counters.clock;
  options.partition.log_effects = settings_.appendonly || settings_.cluster_enabled;
  options.initial.voters = std::move(founders);
  const PartitionHost::Live live = LiveOptionsOf(settings_, partitions_);
  options.partition.reads_by_round = live.reads_by_round;
  options.partition.thresholds = live.thresholds;
  options.election_wait_ms = live.election_wait_ms;
  options.checkpoint_log_bytes = live.checkpoint_log_bytes;
  options.spool_path = storage_.path() + "/" + std::string(storage::kTemporaryPrefix) + "log-" +
                       std::to_string(id) + "-" + std::to_string(GenerationOf(replica));
  options.kept_log_bytes = std::max<uint64_t>((64 << 20) / partitions, 4 << 20);
  // Entries are held on disk for followers that receive a snapshot. All logs share this budget.
  options.held_log_bytes_max = (uint64_t{8} << 30) / storage_.meta().logs;
  // Appends to a follower that is catching up or has stopped reading wait in the link's queue.
  // Both nodes may handle them in one event loop iteration.
  raft::Core::Options& core = options.partition.raft;
  core.catch_up_bytes_max =
      std::clamp<size_t>(LogMemoryOf(settings_) / 8 / partitions, 4 << 10, 256 << 10);
  // A larger append would be cut into parts, and joined again.
  core.append_bytes_max = std::min(SendQueue::kChunkBytes, core.catch_up_bytes_max);
  // Without a log on disk, a partition may need all of wal-memory-size during a snapshot.
  if (!settings_.appendonly && id != kControlGroup) core.window_bytes_max = SIZE_MAX / 2;
  if (const auto* recovered = storage_.FindRecovered(id)) options.recovered = *recovered;
  return options;
}

}  // namespace server
