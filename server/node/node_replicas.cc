// The replicas of this node: what the keeper decides of them is carried out on their shards.
#include <utility>

#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {
namespace {

constexpr uint64_t kWatchEveryMs = 100;

using Record = ReplicaKeeper::Record;

}  // namespace

bool Node::SaveMeta(const storage::NodeMeta& meta) {
  const storage::Status status = data_directory_->Save(meta);
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

bool Node::SaveReplicas(const std::vector<Record>& records) {
  storage::NodeMeta changed = data_directory_->meta();
  changed.replicas = records;
  return SaveMeta(changed);
}

bool Node::MakeKeeper() {
  ReplicaKeeper::Events events;
  events.save = [this](const std::vector<Record>& records) { return SaveReplicas(records); };
  events.open = [this](uint32_t partition, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders) {
    OpenReplica(partition, replica, founders);
  };
  events.wipe = [this](uint32_t partition, std::function<void(bool)> done) {
    WipeReplica(partition, std::move(done));
  };
  events.want = [this](uint32_t partition, std::vector<raft::NodeId> voters, uint64_t revision) {
    OnShard(*ShardOf(partition), [partition, voters = std::move(voters), revision](Shard& owner) {
      owner.replicas().SetWanted(partition, voters, revision);
    });
  };
  events.recreate = [this](uint32_t partition, raft::NodeId replica) {
    // The lost one may still be handing over.
    OnShard(*ShardOf(partition), [partition](Shard& owner) { owner.replicas().Close(partition); });
    OpenReplica(partition, replica, {replica}, /*recreated=*/true);
  };
  events.conclude = [this](uint32_t partition) {
    OnShard(*ShardOf(partition),
            [partition](Shard& owner) { owner.replicas().Conclude(partition); });
  };
  keeper_ =
      std::make_unique<ReplicaKeeper>(self(), data_directory_->meta().replicas, std::move(events));
  keeper_->LoseAtStart(lost_at_start_,
                       [this](uint32_t partition) { return LastOnDisk(partition); });
  // Which replicas forgot something is written down now, so that the mark of it may go.
  if (!data_directory_->meta().may_have_lost) return true;
  if (!SaveReplicas(keeper_->records())) return false;
  const storage::Status status = data_directory_->MarkComplete();
  if (!status) logging::Error("{}", status.error().what);
  return status.has_value();
}

raft::Position Node::LastOnDisk(uint32_t partition) const {
  const auto& log = recovered_[LogOf(partition)];
  const auto found = log.find(partition);
  const bool sound = found != log.end() && !found->second.corrupt;
  raft::Position last = sound ? found->second.last : raft::Position();
  const auto checkpoint = store_->Info(partition);
  if (checkpoint && *checkpoint) last = std::max(last, (*checkpoint)->snapshot.last);
  return last;
}

void Node::OpenReplica(uint32_t partition, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders, bool recreated) {
  const Replicas::Files files{.store = store_.get(),
                              .logged = settings_->appendonly || partition == kControlGroup};
  PartitionHost::Options options = OptionsOf(partition, replica, founders);
  options.recreated = recreated;
  OnShard(*ShardOf(partition),
          [files, options](Shard& owner) { owner.replicas().Open(options, files); });
}

void Node::WipeReplica(uint32_t partition, std::function<void(bool ok)> done) {
  recovered_[LogOf(partition)].erase(partition);
  OnShard(*ShardOf(partition), [this, partition, done = std::move(done)](Shard& owner) {
    owner.replicas().Wipe({partition, store_.get(), [this, done](bool ok) {
                             OnShard(shards_[0], [done, ok](Shard&) { done(ok); });
                           }});
  });
}

// By letter, also from the home shard: whoever reports is in the middle of something.
void Node::OnLost(uint32_t partition, const std::string& reason, raft::Position last) {
  shards_[0].loop().mailbox().Post([this, partition, reason, last] {
    if (keeper_) return keeper_->OnLost(partition, reason, last);
    // Alone there is nobody to restore it.
    OnFatal("partition " + std::to_string(partition) + " " + reason);
  });
}

void Node::OnSettled(uint32_t partition, raft::Term term, uint64_t revision) {
  shards_[0].loop().mailbox().Post([this, partition, term, revision] {
    if (cluster_) cluster_->OnOwnSettled(partition, term, revision);
  });
}

void Node::OnRecreated(uint32_t partition) {
  shards_[0].loop().mailbox().Post([this, partition] {
    if (keeper_) keeper_->OnRecreated(partition);
  });
}

void Node::OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) {
  shards_[0].loop().mailbox().Post([this, partition, stranded] {
    if (keeper_) keeper_->OnStranded(partition, stranded);
  });
}

void Node::OnConcluded(uint32_t partition, const raft::Position& last) {
  shards_[0].loop().mailbox().Post([this, partition, last] {
    // What the log held at the start says nothing any more: its successor begins with the
    // checkpoint alone.
    storage::SharedLog::Recovered& log = recovered_[LogOf(partition)][partition];
    log = {};
    log.corrupt = true;
    if (keeper_) keeper_->OnConcluded(partition, last);
  });
}

// For those who ask how the cluster is.
void Node::WatchReplicas(uint64_t monotonic_ms) {
  if (monotonic_ms - last_watch_ms_ < kWatchEveryMs) return;
  last_watch_ms_ = monotonic_ms;
  lost_replicas_ = keeper_->lost().size();
  unsettled_groups_ = cluster_->UnsettledPartitions();
}

std::string Node::Forget(const std::string& name) { return cluster_->Forget(name).value_or(""); }

}  // namespace server
