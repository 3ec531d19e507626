// Partitions that come to a shard and leave it while it runs, and commands for those that are not
// here.
#include <algorithm>
#include <cassert>
#include <tuple>
#include <utility>

#include "server/call/replies.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/partition/errors.h"
#include "server/partition/replica_id.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// A replica that is to be closed gives away what it leads first, if that goes quickly.
constexpr uint64_t kRetirePatienceMs = 1000;
constexpr size_t kElsewhereMax = 10'000;
constexpr size_t kElsewhereBytesMax = 64 << 20;

using commands::ErrorReply;

}  // namespace

// At the end of a turn nothing that is on the stack refers to a partition.
void Shard::RunErrands() {
  for (const auto& errand : std::exchange(errands_, {})) errand();
}

void Shard::OpenPartition(const PartitionHost::Options& options, const PartitionFiles& files) {
  // At the start the node answers LOADING until all are there; later, other partitions serve on.
  const bool counts = !node_.running();
  if (counts) node_.PartitionLoads();
  errands_.push_back([this, options, files, counts] { AddPartition(options, files, counts); });
}

void Shard::SetWanted(uint32_t partition, const std::vector<raft::NodeId>& voters,
                      uint64_t revision) {
  errands_.push_back([this, partition, voters, revision] {
    if (PartitionHost* local = host(partition)) local->membership().SetWanted(voters, revision);
  });
}

void Shard::ClosePartition(uint32_t partition) {
  errands_.push_back([this, partition] { RemovePartition(partition); });
}

void Shard::ConcludePartition(uint32_t partition) {
  errands_.push_back([this, partition] {
    if (PartitionHost* local = host(partition)) local->checkpoints().Conclude();
  });
}

void Shard::WipePartition(uint32_t partition, storage::CheckpointStore* store,
                          std::function<void(bool ok)> done) {
  errands_.push_back([this, wipe = Wipe{partition, store, std::move(done)}] {
    RemovePartition(wipe.partition);
    StartWipe(wipe);
  });
}

void Shard::AddPartition(const PartitionHost::Options& options, const PartitionFiles& files,
                         bool counts) {
  const storage::PartitionId id = options.partition.id;
  assert(host(id) == nullptr);
  const raft::NodeId self = options.partition.raft.id;
  if (files.logged && log_recovery_) {
    // The log failed just before this replica was to be opened.
    if (counts) node_.PartitionReady();
    return node_.OnLost(id, "the log of its shard has failed");
  }
  if (files.logged && log_) in_log_.insert(id);
  hosts_.push_back(std::make_unique<PartitionHost>(
      options, PartitionHost::Environment{.owner = *this,
                                          .executor = executor_,
                                          .store = files.store,
                                          .log = files.logged ? log_.get() : nullptr,
                                          .transport = peers_->TransportFor(id, self)}));
  PartitionHost& host = *hosts_.back();
  if (hosts_by_partition_.size() <= id) hosts_by_partition_.resize(id + 1);
  hosts_by_partition_[id] = &host;
  if (HasSlots(host)) {
    host.partition().notifier().set_tracked_keys(&tracked_keys_);
    host.partition().applier().set_receipt_sender(forwarder_.sender());
    host.partition().set_paused(paused());
    host.partition().notifier().set_event_classes(EventClasses());
    host.partition().admission().set_replicas_min(settings_->min_replicas_to_write);
  }
  host.checkpoints().on_ended = [this](PartitionHost& ended, const Checkpointer::Result& result) {
    OnCheckpointEnded(ended, result);
  };
  host.partition().FollowTime(time_);
  host.partition().keyspace().set_access_clock(&access_clock_);
  host.SetLive(LiveNow());
  host_ticks_.Add(host);
  host.load_began_ms = time_.monotonic_ms;
  host.ready_mark = !counts;
  RefuseWrites();
  ShareMemory();
  host.Load();
}

void Shard::RemovePartition(uint32_t partition) {
  PartitionHost* host = this->host(partition);
  if (host == nullptr) return;
  if (host->partition().started() && host->partition().IsLeader()) {
    // Whoever leads it next does so in a later term.
    node_.OnLeader(partition, raft::kNobody, host->partition().replica().core().term() + 1);
  }
  PublishStats();  // What it has counted stays.
  std::vector<Deferred> waiting = host->Close();
  const std::string error = ErrorReply(kUncertainError);
  connections_.ForEach(
      [&](Connection& connection) { connection.Forget(&host->partition(), error); });
  if (!host->ready_mark) node_.PartitionReady();
  std::erase(active_, host);
  std::erase(gates_opened_, host);
  host_ticks_.Remove(*host);
  std::erase_if(retiring_, [&](const Retiring& one) { return one.partition == partition; });
  hosts_by_partition_[partition] = nullptr;
  const auto found = std::find_if(hosts_.begin(), hosts_.end(),
                                  [host](const auto& held) { return held.get() == host; });
  const auto index = static_cast<size_t>(found - hosts_.begin());
  hosts_.erase(found);
  if (checkpoint_round_ && index < checkpoint_round_->next) {
    --checkpoint_round_->next;
    // The round waits for one at a time.
    if (index == checkpoint_round_->next) NextCheckpoint();
  }
  logging::Info("partition {} closed", partition);
  for (Deferred& command : waiting) AskElsewhere(partition, std::move(command));
}

void Shard::OnLost(PartitionHost& host, const std::string& reason) { Retire(host, reason); }

void Shard::OnSettled(PartitionHost& host) {
  node_.OnSettled(host.id(), host.partition().replica().core().term(),
                  host.membership().settled_revision());
}

void Shard::OnRecreated(PartitionHost& host) { node_.OnRecreated(host.id()); }

void Shard::OnStranded(PartitionHost& host, const std::optional<Stranded>& stranded) {
  node_.OnStranded(host.id(), stranded);
}

void Shard::OnConcluded(PartitionHost& host, const raft::Position& last) {
  errands_.push_back([this, partition = host.id(), last] {
    RemovePartition(partition);
    node_.OnConcluded(partition, last);
  });
}

void Shard::Retire(PartitionHost& host, const std::string& reason) {
  // Without a log its checkpoint is all that is left, and else only a restart can tell.
  node_.OnLost(host.id(), reason, host.logged() ? kUnknownPosition : host.checkpoints().newest());
  retiring_.push_back({host.id(), time_.monotonic_ms + kRetirePatienceMs});
}

void Shard::ContinueRetiring() {
  std::erase_if(retiring_, [this](const Retiring& retiring) {
    PartitionHost* host = this->host(retiring.partition);
    if (host == nullptr) return true;
    const bool leads = host->partition().started() && host->partition().IsLeader();
    if (leads && time_.monotonic_ms < retiring.deadline_ms) {
      const raft::Core& core = host->partition().replica().core();
      const raft::Progress* best = core.transferring() ? nullptr : BestSuccessor(core);
      if (best != nullptr) TransferLeadership(retiring.partition, NodeOf(best->id));
      return false;
    }
    ClosePartition(retiring.partition);
    return true;
  });
}

// The one that takes over soonest: in step with the log, else fit to lead, else furthest. Null
// where all others stop as well: when a whole cluster is stopped, nobody passes on what nobody will
// keep.
const raft::Progress* Shard::BestSuccessor(const raft::Core& core, bool waits) const {
  const auto unfit = [&](const raft::Progress& follower) {
    const ClusterNode* node = topology_->Find(NodeOf(follower.id));
    return node == nullptr ? Unfit::kNo : node->unfit;
  };
  const auto rank = [&](const raft::Progress& follower) {
    const bool catches_up = !IsInStep(core, follower);
    return std::tuple(!waits && catches_up, unfit(follower), catches_up,
                      UINT64_MAX - follower.match);
  };
  const raft::Progress* best = nullptr;
  for (const raft::Progress& follower : core.followers()) {
    if (!core.configuration().IsVoter(follower.id)) continue;
    if (unfit(follower) == Unfit::kStopping) continue;
    if (best == nullptr || rank(follower) < rank(*best)) best = &follower;
  }
  return best;
}

// --- Commands for partitions without a replica here

// Null as well while a cluster's replica is loaded or opened: others may lead the partition.
PartitionHost* Shard::RunningHost(uint32_t partition) const {
  PartitionHost* const local = host(partition);
  const bool opens =
      local != nullptr && !local->partition().started() && topology_->cluster_enabled;
  return opens ? nullptr : local;
}

// Null: there is no such partition, as far as is known.
const PartitionPlacement* Shard::PlaceOf(uint32_t partition) const {
  if (partition == kControlGroup) return &topology_->control;
  return partition < topology_->partitions.size() ? &topology_->partitions[partition] : nullptr;
}

// Nobody is said to lead it, or only this node, which does not any more: kNobody.
raft::NodeId Shard::LeaderElsewhere(uint32_t partition) const {
  const PartitionHost* local = host(partition);
  const bool knows = local != nullptr && local->partition().started();
  const PartitionPlacement* place = PlaceOf(partition);
  const raft::NodeId known = place != nullptr ? place->leader : raft::kNobody;
  const raft::NodeId leader = knows ? NodeOf(local->partition().leader()) : known;
  return leader == topology_->self ? raft::kNobody : leader;
}

// False: for now nobody is known who would take it.
bool Shard::TryElsewhere(uint32_t partition, Deferred& command) {
  if (PlaceOf(partition) == nullptr) {
    command.answer(ErrorReply(kClusterDownError));
    return true;
  }
  const raft::NodeId leader = LeaderElsewhere(partition);
  // Without a leader as well: there it keeps its place among those that come later.
  if (Forward(partition, leader, command)) return true;
  if (leader == raft::kNobody) return false;
  const std::string error = MovedError(command.slot, leader, command.encrypted);
  if (error.empty()) return false;
  command.answer(ErrorReply(error));
  return true;
}

// Commands wait during a failover instead of failing, even if the local replica has been removed.
void Shard::AskElsewhere(uint32_t partition, Deferred command) {
  if (TryElsewhere(partition, command)) return;
  if (elsewhere_.size() >= kElsewhereMax || elsewhere_bytes_ + command.bytes > kElsewhereBytesMax) {
    return command.answer(ErrorReply(kClusterDownError));
  }
  elsewhere_bytes_ += command.bytes;
  const uint64_t deadline_ms =
      time_.monotonic_ms + static_cast<uint64_t>(settings_->cluster_election_wait);
  elsewhere_.push_back({partition, deadline_ms, std::move(command)});
}

void Shard::AskElsewhereAgain() {
  for (Elsewhere& waiting : std::exchange(elsewhere_, {})) {
    elsewhere_bytes_ -= waiting.command.bytes;
    if (PartitionHost* local = RunningHost(waiting.partition)) {
      local->Submit(std::move(waiting.command));
    } else if (TryElsewhere(waiting.partition, waiting.command)) {
      continue;
    } else if (time_.monotonic_ms >= waiting.deadline_ms) {
      waiting.command.answer(ErrorReply(kClusterDownError));
    } else {
      elsewhere_bytes_ += waiting.command.bytes;
      elsewhere_.push_back(std::move(waiting));
    }
  }
}

}  // namespace server
