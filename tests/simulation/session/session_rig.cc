#include "tests/simulation/session/session_rig.h"

#include <algorithm>

#include "tests/simulation/queued_executor.h"

namespace sim {
namespace {

constexpr raft::NodeId kRigLeader = 1 << 16;
constexpr raft::NodeId kRigFollower = 2 << 16;

}  // namespace

class SessionRig::Replica final : private server::HostOwner, private raft::Transport {
 public:
  Replica(SessionRig& rig, uint32_t partition, raft::NodeId id,
          const std::vector<raft::NodeId>& voters)
      : rig_(rig), shard_(rig.server_.ShardOf(partition)) {
    server::HostOptions options;
    options.partition.id = partition;
    options.partition.raft.id = id;
    options.partition.raft.election_timeout_ms = 500;
    options.partition.raft.campaigns_first = id == kRigLeader;
    options.partition.clustered = voters.size() > 1;
    options.initial.voters = voters;
    follower_ = std::make_unique<server::PartitionHost>(
        options, server::HostEnvironment{*this, executor_, nullptr, nullptr, *this});
    host_ = follower_.get();
    host_->SetMap(shard_.state().partition_map);
    host_->state().FollowTime(rig.time_);
    if (id == kRigLeader) rig.server_.AddHost(std::move(follower_));
    host_->Load();
    executor_.RunAll();
  }

  server::PartitionHost& host() { return *host_; }

 private:
  using Host = server::PartitionHost;

  void Send(raft::NodeId to, raft::Message message) override {
    if (follower_ && std::holds_alternative<raft::PreVoteRequest>(message)) return;
    if (!rig_.link_cut) rig_.packets_.push_back({host_->id(), to, std::move(message)});
  }
  void OnActive(Host& host) override { shard_.hosts().Activate(host); }
  void OnGatesOpened(Host& host) override { shard_.hosts().OnGatesOpened(host); }
  void OnGatesFailed(Host& host, raft::Index above, server::GateFailure failure) override {
    rig_.server_.OnGatesFailed(host, above, failure);
  }
  void OnRoleChanged(Host&) override {}
  void OnOverdue(Host& host, const server::Overdue& transaction) override {
    shard_.coordinator().Recover(host.id(), transaction);
  }
  void SubmitTo(Host&, uint32_t partition, server::Deferred command) override {
    shard_.coordinator().Submit(partition, std::move(command));
  }
  void OnSlotsMoved(Host&, discovery::SlotEpoch epoch) override {
    rig_.decided_moves.push_back(epoch);
  }
  void OnReady(const std::vector<uint64_t>& waiters) override {
    for (const uint64_t waiter : waiters) shard_.OnReady(waiter);
  }
  void OnNotifications(Host&, const std::vector<server::KeyNotification>& all) override {
    for (const server::KeyNotification& each : all) shard_.Invalidate(each);
  }
  std::string MovedError(uint16_t, raft::NodeId, bool) const override { return {}; }
  void Report(Host&, bool error, const std::string& event) override {
    if (error) rig_.server_.options().on_bug("a partition " + event);
  }
  int64_t Publish(server::ChannelKind kind, std::string_view channel,
                  std::string_view message) override {
    return shard_.Publish(kind, channel, message);
  }
  server::scripting::Engine* scripts() override { return &shard_.scripts().engine(); }

  SessionRig& rig_;
  SimShard& shard_;
  QueuedExecutor executor_;
  std::unique_ptr<Host> follower_;  // Null if the server owns the host.
  Host* host_;
};

SessionRig::SessionRig(SimServer::Options options) : server_(Completed(std::move(options))) {
  auto topology = std::make_shared<server::Topology>(*server_.ShardOf(0).state().topology);
  std::vector<raft::NodeId> voters{kRigLeader};
  if (topology->cluster_enabled) voters.push_back(kRigFollower);
  const uint32_t partitions = server_.options().partitions;
  topology->formed = true;
  topology->self = topology->nodes.emplace_back().id = kRigLeader;
  topology->partitions.assign(partitions, {.leader = kRigLeader, .replicas = voters});
  server_.SetTopology(topology);
  server_.SetTime(time_);
  for (const raft::NodeId id : voters) {
    for (uint32_t partition = 0; partition < partitions; ++partition)
      replicas_.push_back(std::make_unique<Replica>(*this, partition, id, voters));
  }
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    while (!replicas_[partition]->host().partition().serving()) Run(100);
  }
}

SessionRig::~SessionRig() = default;

SimServer::Options SessionRig::Completed(SimServer::Options options) {
  options.on_bug = [this](const std::string& text) {
    if (bug_.empty()) bug_ = text;
  };
  return options;
}

SimConnection& SessionRig::Connect(uint32_t shard, server::ClientOrigin origin) {
  server_.Accept(connections_.emplace_back(std::make_shared<SimConnection>()), shard,
                 std::move(origin));
  return *connections_.back();
}

void SessionRig::EndIteration() {
  for (SimShard& shard : server_.shards()) {
    shard.hosts().ForEachActive([](server::PartitionHost& host) { host.Flush(); });
    shard.hosts().ServeWaiters();
    shard.Flush();
  }
}

bool SessionRig::Replicate() {
  const std::vector<Packet> packets = std::exchange(packets_, {});
  for (const Packet& packet : packets) {
    const bool to_leader = packet.to == kRigLeader;
    Replica& to = *replicas_[packet.partition + (to_leader ? 0 : server_.options().partitions)];
    to.host().OnMessage(to_leader ? kRigFollower : kRigLeader, packet.message);
  }
  return !packets.empty();
}

void SessionRig::Tick(uint64_t passed_ms) {
  time_.monotonic_ms += passed_ms;
  time_.wall_ms += static_cast<int64_t>(passed_ms);
  server_.SetTime(time_);
  for (const auto& replica : replicas_) replica->host().Tick(time_.monotonic_ms);
  for (SimShard& shard : server_.shards()) shard.Tick();
}

void SessionRig::SetMap(uint32_t shard, const discovery::PartitionMap& map) {
  SimShard& its = server_.shards()[shard];
  its.state().partition_map = map;
  for (const auto& replica : replicas_) {
    if (&server_.ShardOf(replica->host().id()) == &its) replica->host().SetMap(map);
  }
}

void SessionRig::Settle() {
  for (bool more = true; more;) {
    EndIteration();
    more = Replicate();
    for (SimShard& shard : server_.shards()) {
      while (shard.Deliver()) more = true;
    }
    for (; !services_slow && !server_.services().pending().empty(); more = true)
      server_.services().Complete(0);
    more = more || server_.has_work();
  }
}

void SessionRig::Run(uint64_t ms) {
  constexpr uint64_t kStepMs = 100;
  Settle();
  for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += kStepMs) {
    Tick(std::min(kStepMs, ms - passed_ms));
    Settle();
  }
}

}  // namespace sim
