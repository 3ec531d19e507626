// The cluster duties of a simulated node. As the server does, it connects cluster formation and the
// registry, and opens and wipes replicas for the ReplicaKeeper.
#include <algorithm>
#include <cassert>

#include "base/little_endian.h"
#include "server/cluster/membership/control_access.h"
#include "tests/simulation/cluster/sim_node.h"

namespace sim {
namespace {

class ReplicaTransport final : public raft::Transport {
 public:
  using Sender = std::function<void(raft::NodeId to, const raft::Message& message)>;
  explicit ReplicaTransport(Sender send) : send_(std::move(send)) {}
  void Send(raft::NodeId to, raft::Message message) override { send_(to, message); }

 private:
  const Sender send_;
};

}  // namespace

void SimNode::StartServer() {
  const auto deliver = [this](SimShard& shard) {
    const auto delay = static_cast<Time>(random_.Below(random_.Percent(5) ? 5000 : 100));
    At(world_.queue().now() + delay, true, [&shard] { shard.Deliver(); });
  };
  SimServer::Options options{
      .mode = ServerMode::kCluster,
      .shards = world_.plan().shards,
      .partitions = world_.plan().partitions,
      .on_posted = deliver,
      .on_bug = [this](const std::string& what) { world_.Violation(seat_, what); },
      .id = process_id(),
      .on_step = std::bind_front(&World::OnStep, &world_, std::ref(*this))};
  const bool forwards = world_.plan().transaction_clients > 0;
  if (forwards) {
    options.mode = ServerMode::kForwarding;
    options.transactions = true;
  }
  if (forwards || world_.plan().moves_slots) {
    // A reply travels on the link of its call, which is up even if announcements are missing.
    options.send_call = [this](raft::NodeId to, CallFrame frame) {
      if (dying_ || (!frame.is_response() && !IsConnected(to))) return false;
      world_.SendCall(*this, SeatOf(to), std::move(frame));
      return true;
    };
  }
  server_ = std::make_unique<SimServer>(std::move(options));
  // The workload's values are small. Most nodes take some or all of them for large, so that they
  // send operations and fetch pieces.
  constexpr size_t kSmallBytes[] = {0, 100, server::WorkspaceOptions().small_bytes_max};
  for (SimShard& shard : server_->shards()) {
    server::WorkspaceOptions& workspace = shard.coordinator().workspace_options();
    workspace.small_bytes_max = kSmallBytes[seat_ % std::size(kSmallBytes)];
    workspace.piece_bytes = workspace.small_bytes_max + 1;
  }
}

bool SimNode::IsConnected(raft::NodeId node) const {
  const auto found = heard_.find(node);
  return found != heard_.end() && world_.queue().now() - found->second.at < kConnectedFor;
}

void SimNode::StartCluster() {
  const Plan& plan = world_.plan();
  settings_ = {};
  settings_.cluster_enabled = true;
  settings_.port = static_cast<int64_t>(kPortBase + seat_);
  settings_.cluster_port = 17000 + static_cast<int64_t>(seat_);
  settings_.cluster_announce_hostname = "seat-" + std::to_string(seat_);
  // Another address at every start, as on Kubernetes.
  settings_.cluster_announce_ip =
      "10.0." + std::to_string(incarnation_ % 250) + "." + std::to_string(seat_);
  settings_.bootstrap_expect = static_cast<int64_t>(plan.nodes);
  settings_.partitions = plan.partitions;
  settings_.replication_factor = plan.replicas;

  settings_.rebalance_max_moves = 2;

  StartWatch();
  keeper_ = std::make_unique<server::ReplicaKeeper>(self(), records_, KeeperEvents());
  keeper_->LoseAtStart(lost_at_start_,
                       [this](uint32_t partition) { return LastOnDisk(partition); });
  if (may_have_lost_) records_ = keeper_->records();
  may_have_lost_ = false;
  reads_by_round_ = plan.reads_by_round;
  std::optional<server::Registry> known;
  if (!registry_.empty()) known = server::DecodeRegistry(registry_);
  cluster_ = std::make_unique<server::Cluster>(
      settings_, NameOf(self()), NameOf(random_.Next() << 16), std::move(known), ClusterEvents());
  fitness_ = {};
  keeper_->Start();
  cluster_->Tick(clock_.monotonic_ms(), clock_.wall_ms());
}

// As server/node/peer_liveness.cc does it, with production's defaults.
void SimNode::StartWatch() {
  server::Settings settings;
  settings.election_timeout_ms = static_cast<int64_t>(world_.plan().election_timeout_ms);
  settings.heartbeat_interval_ms = static_cast<int64_t>(world_.plan().heartbeat_interval_ms);
  settings.phi_threshold = 8;
  settings.phi_window = 200;
  settings.phi_min_std_deviation_ms = 20;
  settings.phi_acceptable_pause_ms = 150;
  server::PeerWatch::Events events;
  events.suspected = [this](raft::NodeId node) {
    Note("suspects seat " + std::to_string(SeatOf(node)));
    SuspectLeader(SeatOf(node));
  };
  events.trusted = [this](raft::NodeId node) {
    Note("hears seat " + std::to_string(SeatOf(node)) + " again");
  };
  watch_ = std::make_unique<server::PeerWatch>(server::PeerWatch::OptionsOf(settings),
                                               std::move(events));
}

server::Cluster::Events SimNode::ClusterEvents() {
  server::Cluster::Events events;
  events.send = [this](raft::NodeId to, server::PeerFrame kind, std::string_view payload) {
    std::string& packet = PacketTo(SeatOf(to));
    base::PutInteger(static_cast<uint8_t>(kind), packet);
    base::PutInteger(static_cast<uint32_t>(payload.size()), packet);
    packet.append(payload);
  };
  events.save = [this](const server::Registry& registry) {
    registry_ = server::Encode(registry);
    return true;
  };
  events.adopted = [this](const server::Registry& registry) { Adopt(registry); };
  events.publish = [this](const server::TopologyPtr& topology) { server_->SetTopology(topology); };
  events.announce = [this](const server::Announcement& announcement) {
    SendToAll(server::PeerFrame::kAnnouncement, server::Encode(announcement));
  };
  events.connected = [this](raft::NodeId node) { return IsConnected(node); };
  events.suspected = [this](raft::NodeId node) { return watch_->Suspects(node); };
  events.transfer = [this](uint32_t partition, raft::NodeId to) {
    deferred_tasks_.emplace_back([this, partition, to] { TransferLeadership(partition, to); });
  };
  events.lost = [this] { return keeper_->lost(); };
  events.stranded = [this] { return keeper_->stranded(); };
  events.settled = [this](uint32_t partition, uint64_t revision) {
    keeper_->OnSettled(partition, revision);
  };
  events.control_leader = [this] {
    SimReplica* control = replica(server::kControlGroup);
    return control != nullptr && control->host->partition().serving();
  };
  events.read_registry = [this](std::function<void(std::optional<std::string>)> done) {
    SimReplica* control = replica(server::kControlGroup);
    if (control != nullptr) control->host->Submit(server::ReadRegistry(std::move(done)));
  };
  events.edit_registry = [this](uint64_t expected, std::string text,
                                std::function<void(bool ok)> done) {
    SimReplica* control = replica(server::kControlGroup);
    if (control == nullptr) return;
    control->host->Submit(server::EditRegistry(expected, std::move(text), std::move(done)));
  };
  return events;
}

server::ReplicaKeeper::Events SimNode::KeeperEvents() {
  server::ReplicaKeeper::Events events;
  events.save = [this](const std::vector<server::ReplicaKeeper::Record>& records) {
    records_ = records;
    return true;
  };
  events.open = [this](uint32_t partition, raft::NodeId own,
                       const std::vector<raft::NodeId>& founders) {
    deferred_tasks_.emplace_back([this, group = GroupOf(partition), own, founders] {
      AddPartition(group, own, founders, /*recreated=*/false);
    });
  };
  events.recreate = [this](uint32_t partition, raft::NodeId own) {
    deferred_tasks_.emplace_back([this, group = GroupOf(partition), own] {
      RemovePartition(group.first);
      AddPartition(group, own, {own}, /*recreated=*/true);
    });
  };
  events.wipe = [this](uint32_t partition, std::function<void(bool)> done) {
    deferred_tasks_.emplace_back([this, partition, done = std::move(done)] {
      LogOf(partition).recovered.erase(partition);
      RemovePartition(partition);
      WipePartition(partition, done);
    });
  };
  events.want = [this](uint32_t partition, const std::vector<raft::NodeId>& voters,
                       uint64_t revision) {
    deferred_tasks_.emplace_back([this, partition, voters, revision] {
      if (SimReplica* own = replica(partition)) own->host->membership().SetWanted(voters, revision);
    });
  };
  return events;
}

void SimNode::Adopt(const server::Registry& registry) {
  foundings_.clear();
  for (const server::GroupPlacement& place : registry.placements) {
    foundings_.push_back(place.founding.revision);
    const bool is_founder = place.founding.revision != 0 &&
                            server::GenerationOf(place.recreated) == place.founding.generation;
    if (place.recreated == raft::kNobody || is_founder) continue;
    world_.Violation(seat_, "a group is given up, of which a majority is sound");
  }
  Note("knows the registry of revision " + std::to_string(registry.revision));
  keeper_->SetRegistry(registry);
}

// Mirrors the server's fitness check. Event loop iterations take no time here.
void SimNode::JudgeFitness() {
  server::Fitness::Measured measured;
  for (const Log& log : logs_) {
    measured.disk_full = measured.disk_full || log.full;
    measured.write_ms = std::max(measured.write_ms, log.writer->write_ms());
  }
  for (const auto& [id, replica] : replicas_) {
    measured.disk_full = measured.disk_full || replica.host->checkpoints().failed();
    measured.to_apply = std::max(measured.to_apply, replica.host->entries_to_apply());
  }
  cluster_->SetUnfit(fitness_.Update(time_.monotonic_ms, measured));
}

void SimNode::Measure() {
  constexpr uint64_t kMeasureEveryMs = 100;
  measure_at_ms_ = time_.monotonic_ms + kMeasureEveryMs;
  server::NodeMeasures measures{.threads = 1};
  for (const auto& [id, replica] : replicas_) {
    const server::PartitionHost& host = *replica.host;
    if (!server::HasSlots(host) || !host.state().serving() || keeper_->HoldsRetired(id)) continue;
    measures.partitions.push_back({.partition = id,
                                   .epoch = host.state().map().EpochOf(id),
                                   .idle = host.slots().idle(),
                                   .vacant = host.slots().vacant(),
                                   .bytes = host.keyspace().database(0).item_bytes()});
  }
  cluster_->SetMeasures(std::move(measures));
}

GroupId SimNode::GroupOf(uint32_t partition) const {
  return {partition, partition < foundings_.size() ? foundings_[partition] : 0};
}

void SimNode::AddPartition(GroupId group, raft::NodeId own,
                           const std::vector<raft::NodeId>& founders, bool recreated) {
  const uint32_t partition = group.first;
  const Plan& plan = world_.plan();
  assert(!replicas_.contains(partition));
  SimReplica& added = replicas_[partition];
  assert(partition < plan.groups_max() || partition == server::kControlGroup);
  added.group = group;
  added.transport = std::make_unique<ReplicaTransport>(
      [this, partition, own](raft::NodeId to, const raft::Message& message) {
        SendRaft(partition, own, to, message);
      });
  server::PartitionHost::Options options;
  options.partition.id = partition;
  options.partition.clustered = true;
  options.partition.raft = {.id = own,
                            .seed = random_.Next(),
                            .election_timeout_ms = plan.election_timeout_ms,
                            .heartbeat_interval_ms = plan.heartbeat_interval_ms,
                            .append_bytes_max = plan.append_bytes,
                            .catch_up_bytes_max = plan.catch_up_bytes,
                            .window_bytes_max = plan.window_bytes};
  options.initial.voters = founders;
  options.recreated = recreated;
  options.partition.raft.campaigns_first = !founders.empty() && founders.front() == own;
  options.partition.hash_seed = random_.Next();
  options.partition.random_seed = random_.Next();
  options.partition.reads_by_round = reads_by_round_;
  options.checkpoint_log_bytes = plan.checkpoint_log_bytes;
  options.kept_log_bytes = plan.kept_log_bytes;
  options.held_log_bytes_max = plan.held_log_bytes;
  options.snapshot_chunk_bytes = plan.snapshot_chunk_bytes;
  options.slot_slice_bytes = plan.slot_slice_bytes;
  const auto& recovered = LogOf(partition).recovered;
  std::string log = "nothing";
  if (const auto found = recovered.find(partition); found != recovered.end()) {
    added.recovered_last = found->second.last.index;
    options.recovered = found->second;
    log = std::to_string(found->second.first) + " to " + std::to_string(found->second.last.term) +
          "/" + std::to_string(found->second.last.index) + " term " +
          std::to_string(found->second.hard_state.term) + " vote for seat " +
          std::to_string(SeatOf(found->second.hard_state.voted_for));
  }
  Note("partition " + std::to_string(partition) + " opens, generation " +
       std::to_string(server::GenerationOf(own)) + ", its log: " + log);
  server::NodeLimits* const limits = partition == server::kControlGroup ? nullptr : &limits_;
  added.host = &server_->AddHost(std::make_unique<server::PartitionHost>(
      options, server::PartitionHost::Environment{
                   .owner = *this,
                   .executor = *checkpoints_,
                   .store = store_.get(),
                   .log = IsLogged(partition) ? LogOf(partition).log.get() : nullptr,
                   .transport = *added.transport,
                   .limits = limits}));
  limits_.Resize(plan.log_memory_bytes);
  limits_.has_process_limit = plan.seed % 2 == 1;
  added.host->checkpoints().on_ended = [this](auto&, const auto&) { RefuseWrites(); };
  by_partition_[IndexOf(partition)] = &added;
  host_ticks_.Add(*added.host);
  added.host->Load();
}

void SimNode::RemovePartition(uint32_t partition) {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end()) return;
  server::PartitionHost* host = found->second.host;
  if (host->partition().started() && host->state().IsLeader() &&
      !keeper_->HoldsRetired(partition)) {
    cluster_->OnLeader(partition, raft::kNobody, host->core().term() + 1);
  }
  host_ticks_.Remove(*host);
  server_->RemoveHost(*host);
  by_partition_[IndexOf(partition)] = nullptr;
  replicas_.erase(found);
  Note("partition " + std::to_string(partition) + " closed");
}

void SimNode::WipePartition(uint32_t partition, std::function<void(bool ok)> done) {
  Log& log = LogOf(partition);
  const auto drop = [this, partition, done = std::move(done)] {
    auto ok = std::make_shared<bool>(false);
    checkpoints_->Run(
        [this, partition, ok] {
          auto writer = store_->NewWriter(partition, storage::CheckpointStore::Kind::kFull);
          *ok = writer && (*writer)->Finish({}) && (*writer)->Ingest();
        },
        [done, ok] { done(*ok); });
  };
  log.log->AppendHardState(partition, {});
  log.log->Reset(partition, {});
  log.writer->SyncNow(drop);
}

void SimNode::SendToAll(server::PeerFrame kind, std::string_view payload) {
  for (Seat seat = 1; seat <= world_.plan().nodes; ++seat) {
    if (seat == seat_) continue;
    std::string& packet = PacketTo(seat);
    base::PutInteger(static_cast<uint8_t>(kind), packet);
    base::PutInteger(static_cast<uint32_t>(payload.size()), packet);
    packet.append(payload);
  }
}

void SimNode::OnControlFrame(raft::NodeId from, server::PeerFrame kind, std::string_view payload) {
  if (kind == server::PeerFrame::kAnnouncement) return OnAnnouncement(from, payload);
  cluster_->OnFrame(NameOf(from), kind, payload);
}

void SimNode::OnAnnouncement(raft::NodeId from, std::string_view text) {
  const auto [heard, first] = heard_.try_emplace(from);
  heard->second.at = world_.queue().now();
  if (first || heard->second.text != text) {
    std::optional<server::Announcement> said = server::DecodeAnnouncement(text);
    if (!said || server::NodeIdOf(said->node) != from) {
      return world_.Violation(seat_, "an announcement does not decode");
    }
    heard->second.text = text;
    heard->second.said = std::move(*said);
  }
  // Real nodes send heartbeats to all peers, and these only to those with a group in common.
  if (watch_->Suspects(from)) watch_->Forget(from);
  const server::Announcement& said = heard->second.said;
  if (first) {
    // Forget the previous node at this seat.
    std::erase_if(heard_, [&](const auto& entry) {
      return entry.first != from && SeatOf(entry.first) == SeatOf(from);
    });
    cluster_->OnReached(said, said.ip, clock_.wall_ms());
  }
  cluster_->OnAnnouncement(said, clock_.wall_ms());
}

std::string SimNode::MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const {
  return server_->ShardOf(0).state().MovedError(slot, leader, encrypted);
}

void SimNode::OnSettled(server::PartitionHost& host) {
  Soon([this, partition = host.id(), term = host.core().term(),
        revision = host.membership().settled_revision()] {
    if (!keeper_->HoldsRetired(partition)) cluster_->OnOwnSettled(partition, term, revision);
  });
}

void SimNode::OnRecreated(server::PartitionHost& host) {
  Soon([this, partition = host.id()] { keeper_->OnRecreated(partition); });
}

void SimNode::OnSlotsMoved(server::PartitionHost& host, discovery::SlotEpoch epoch) {
  Note("partition " + std::to_string(host.id()) + " reports move " + std::to_string(epoch));
  if (dying_) return;
  world_.OnSlotsMoved(*this, host, epoch);
  Soon([this, epoch] { cluster_->OnSlotsMoved(epoch); });
}

void SimNode::OnLost(server::PartitionHost& host, const std::string& reason) {
  Note("partition " + std::to_string(host.id()) + " is lost: " + reason);
  // Without a log, a deposed leader cannot undo its writes.
  if (!disk_damaged && host.logged())
    world_.Violation(seat_, "a sound disk lost a replica: " + reason);
  Soon([this, partition = host.id(), reason] { keeper_->OnLost(partition, reason); });
  At(world_.queue().now() + 50 * kMillisecond, true, [this, partition = host.id()] {
    const SimReplica* own = replica(partition);
    if (own != nullptr && own->host->lost()) RemovePartition(partition);
  });
}

void SimNode::OnStranded(server::PartitionHost& host,
                         const std::optional<server::Stranded>& stranded) {
  Soon([this, partition = host.id(), stranded] { keeper_->OnStranded(partition, stranded); });
}

bool SimNode::Forget(raft::NodeId node) {
  return running_ && !paused() && !cluster_->Forget(NameOf(node)).has_value();
}

}  // namespace sim
