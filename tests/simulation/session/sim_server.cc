#include "tests/simulation/session/sim_server.h"

#include <algorithm>

#include "server/partition/execution/errors.h"

namespace sim {
namespace {

std::string FailureReply(server::GateFailure failure) {
  const bool unknown = failure == server::GateFailure::kUnknown;
  return "-" + std::string(unknown ? server::kUncertainError : server::kNotExecutedError) + "\r\n";
}

}  // namespace

SimServer::SimServer(Options options)
    : options_(std::move(options)),
      services_({.on_settings = [this](const auto& settings) { SetSettings(settings); },
                 .on_users = [this](const auto& users) { SetUsers(users); }}) {
  auto topology = std::make_shared<server::Topology>();
  topology->cluster_enabled = options_.mode != ServerMode::kSingle;
  topology->map = discovery::PartitionMap(options_.partitions);
  server::ShardState state{.counters = counters_,
                           .command_names = names_,
                           .settings = WithMode(services_.settings()),
                           .topology = topology,
                           .users = services_.users(),
                           .shards = options_.shards,
                           .partition_map = topology->map};
  if (options_.transactions) state.features = server::FeatureSet::All();
  for (; state.index < options_.shards; ++state.index) shards_.emplace_back(*this, state);
}

std::shared_ptr<const server::Settings> SimServer::WithMode(server::Settings settings) const {
  settings.cluster_enabled = options_.mode != ServerMode::kSingle;
  if (options_.mode == ServerMode::kForwarding)
    settings.cluster_view = server::ClusterView::kForwarding;
  if (options_.mode == ServerMode::kOneRedis)
    settings.cluster_view = server::ClusterView::kOneRedis;
  return std::make_shared<server::Settings>(std::move(settings));
}

void SimServer::SetSettings(const server::Settings& settings) {
  for (SimShard& shard : shards_) {
    shard.state().settings = WithMode(settings);
    shard.stats().OnSettings();
  }
}

void SimServer::SetUsers(const server::acl::UsersPtr& users) {
  for (SimShard& shard : shards_) {
    const server::acl::UsersPtr before = std::exchange(shard.state().users, users);
    shard.ForEach([&](server::ClientSession& session) { session.OnUsersChanged(*before, false); });
  }
}

void SimServer::SetTime(const server::IterationTime& time) {
  for (SimShard& shard : shards_) {
    shard.state().time = time;
    shard.state().monotonic_ns = time.monotonic_ms * 1'000'000;
  }
}

void SimServer::SetTopology(const server::TopologyPtr& topology) {
  for (SimShard& shard : shards_) {
    shard.state().topology = topology;
    if (std::exchange(shard.state().partition_map, topology->map) == topology->map) continue;
    for (const auto& host : shard.hosts().all()) {
      if (server::HasSlots(*host)) host->SetMap(topology->map);
    }
  }
}

void SimServer::Accept(const std::shared_ptr<SimConnection>& connection, uint32_t shard,
                       server::ClientOrigin origin) {
  shards_[shard].Accept(connection, ++last_client_, std::move(origin));
}

server::PartitionHost& SimServer::AddHost(std::unique_ptr<server::PartitionHost> host) {
  SimShard& shard = ShardOf(host->id());
  host->state().FollowTime(shard.state().time);
  if (server::HasSlots(*host)) host->SetMap(shard.state().partition_map);
  host->partition().notifier().set_tracked_keys(&shard.tracked_keys());
  host->partition().applier().set_receipt_sender(shard.router().forwarder().sender());
  return shard.hosts().Add(std::move(host));
}

void SimServer::RemoveHost(server::PartitionHost& host) {
  const uint32_t partition = host.id();
  SimShard& shard = ShardOf(partition);
  serving_ = &shard;
  std::vector<server::Deferred> waiting = host.Close();
  shard.FailReplies(
      {&host.partition(), 0, FailureReply(server::GateFailure::kUnknown), /*closing=*/true});
  shard.hosts().Remove(host);
  for (server::Deferred& command : waiting) shard.Submit(partition, std::move(command));
}

void SimServer::ServeWaiters() {
  for (SimShard& shard : shards_) {
    serving_ = &shard;
    shard.hosts().ServeWaiters();
  }
}

void SimServer::OnReady(const std::vector<uint64_t>& waiters) {
  for (const uint64_t waiter : waiters) serving_->OnReady(waiter);
}

void SimServer::OnGatesFailed(server::PartitionHost& host, raft::Index above,
                              server::GateFailure failure) {
  ShardOf(host.id()).FailReplies({&host.partition(), above, FailureReply(failure)});
}

bool SimServer::has_work() const { return std::ranges::any_of(shards_, &SimShard::has_work); }

bool SimServer::idle() const {
  return services_.pending().empty() && std::ranges::all_of(shards_, &SimShard::idle);
}

void SimServer::Check(const server::ClientSession& session) const {
  const std::string_view broken = session.BrokenInvariant();
  if (!broken.empty()) ReportBug(session.id, broken);
}

void SimServer::ReportBug(uint64_t client, std::string_view text) const {
  options_.on_bug("session " + std::to_string(client) + ": " + std::string(text));
}

}  // namespace sim
