#include "tests/simulation/scenarios/fleet.h"

#include <algorithm>

#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/sizing.h"

namespace sim {
namespace {

constexpr int kFleetKeys = 24;

std::string FleetKey(int number) { return "key:" + std::to_string(number); }

}  // namespace

void Fleet::Form(size_t spare) {
  const size_t founders = cluster.plan.nodes - spare;
  for (Seat seat = 1; seat <= founders; ++seat) {
    node(seat).settings["bootstrap-expect"] = std::to_string(founders);
    node(seat).Start();
  }
  AwaitWhole();
  Write("first");
  Run(kSecond);
}

void Fleet::Start(const Seats& seats) {
  for (const Seat seat : seats) node(seat).Start();
}

void Fleet::StartStopped() {
  for (const auto& each : cluster.nodes()) {
    if (!each->running()) each->Start();
  }
}

void Fleet::Kill(const Seats& seats) {
  for (const Seat seat : seats) node(seat).Kill();
}

void Fleet::Shutdown(Seat seat) {
  node(seat).Shutdown();
  REQUIRE(Until([&] { return !node(seat).running(); }));
}

void Fleet::Replace(Seat seat) {
  node(seat).Kill();
  node(seat).ReplaceDisk();
  node(seat).Start();
}

void Fleet::LoseLog(Seat seat, int log) {
  node(seat).Kill();
  node(seat).disk_damaged = true;
  while (node(seat).disk().LoseFile("/wal/shard-00" + std::to_string(log) + "/")) continue;
  node(seat).Start();
}

bool Fleet::Until(const std::function<bool()>& done, Time limit) {
  for (const Time until = cluster.now() + limit; !done(); Run(20 * kMillisecond)) {
    if (cluster.now() >= until || !cluster.violation().empty()) return false;
  }
  return true;
}

void Fleet::AwaitWhole() {
  const bool is_whole =
      cluster.Await(Stage::kSettlesWithin, "not whole", [this] { return WhyNotWhole(); });
  REQUIRE_MESSAGE(is_whole, server::Encode(newest_));
}

void Fleet::AwaitState(Seat seat, State state) {
  REQUIRE(Until([&] { return newest_.Find(node(seat).self()) && StateOf(seat) == state; }));
  AwaitWhole();
}

bool Fleet::HasItsVoters(uint32_t group) const {
  const NodeMachine* leader = cluster.LeaderOf(group);
  return leader != nullptr && server::IsSettled(leader->replica(group)->host->core(),
                                                newest_.PlacementOf(group)->replicas);
}

std::string Fleet::WhyNotWhole() {
  if (newest_.nodes.empty()) return "no cluster has formed";
  const uint32_t partitions = server::WantedPartitions(newest_);
  if (newest_.map.groups() != partitions || newest_.map.partitions() != partitions ||
      server::WantsCensus(newest_))
    return "slots have yet to move";
  for (uint32_t id = 0; id <= partitions; ++id) {
    const uint32_t group = id < partitions ? id : server::kControlGroup;
    const auto runs = [&](raft::NodeId voter) {
      const WatchedReplica* own = SeatOf(voter) != 0 ? node(SeatOf(voter)).replica(group) : nullptr;
      return own != nullptr && ReplicaIdOf(*own->host) == voter && !own->host->lost();
    };
    if (!HasItsVoters(group) || !std::ranges::all_of(newest_.PlacementOf(group)->replicas, runs))
      return "group " + std::to_string(group) + " lacks a leader or a voter";
  }
  for (Seat seat = 1; seat <= cluster.plan.nodes; ++seat) {
    if (!node(seat).running() || node(seat).paused() || newest_.IsRemoved(node(seat).self()))
      continue;
    const std::string name = "node " + std::to_string(seat);
    if (node(seat).registry() != newest_ || !cluster.network.Accepts(cluster.AddressOf(seat)))
      return name + " is behind";
    for (const storage::ReplicaRecord& record : Meta(seat).replicas) {
      if (ReplicaOn(seat, record.partition) == raft::kNobody) return name + " has yet to wipe";
    }
  }
  if (newest_.control.replicas.size() != server::ControlVoters(server::RingOf(newest_).size()))
    return "the control group has yet to change";
  server::TargetCache target;
  const server::RebalanceProgress progress = server::ProgressOf(newest_, {}, target);
  return progress.to_move + progress.to_drop == 0 ? "" : "replicas have yet to move";
}

std::string Fleet::Ask(Seat seat, const Words& command) {
  Client client(cluster, seat);
  client.timeout = 60 * kSecond;
  return TextOf(client.Pipeline({command})[0]);
}

std::string Fleet::Tell(Seat seat, const std::string& verb, Seat whom) {
  return Ask(seat, {"CLUSTER", verb, Name(whom)});
}

std::string Fleet::Info(Seat seat, const std::string& field) {
  const std::string text =
      "\n" + Ask(seat, field.starts_with("cluster_") ? Words{"CLUSTER", "INFO"}
                                                     : Words{"CLUSTER", "REBALANCE", "STATUS"});
  const size_t line = text.find("\n" + field + ":");
  REQUIRE_MESSAGE(line != std::string::npos, text);
  const size_t value = line + field.size() + 2;
  return text.substr(value, text.find('\r', value) - value);
}

void Fleet::Write(const std::string& value) {
  Client client(cluster);
  for (int key = 0; key < kFleetKeys; ++key) client.Insist({"SET", FleetKey(key), value});
}

std::string Fleet::Read() {
  Client client(cluster);
  std::set<std::string> values;
  for (int key = 0; key < kFleetKeys; ++key)
    values.insert(TextOf(client.Insist({"GET", FleetKey(key)})));
  return TextOf(Words(values.begin(), values.end()));
}

std::string Fleet::KeyOf(uint32_t partition) const {
  int key = 0;
  while (key < kFleetKeys && cluster.PartitionOf(FleetKey(key)) != partition) ++key;
  REQUIRE(key < kFleetKeys);
  return FleetKey(key);
}

storage::NodeMeta Fleet::Meta(Seat seat) {
  return storage::DecodeNodeMeta(node(seat).disk().Bytes("/data/node.meta")).value();
}

bool Fleet::Logged(Seat seat, const std::string& words) {
  return node(seat).log().find(words) != std::string::npos;
}

raft::NodeId Fleet::ReplicaOn(Seat seat, uint32_t group) {
  const server::GroupPlacement* placement = newest_.PlacementOf(group);
  return placement == nullptr ? raft::kNobody : placement->ReplicaOn(node(seat).self());
}

size_t Fleet::PartitionsOn(Seat seat) {
  size_t count = 0;
  for (uint32_t id = 0; id < newest_.placements.size(); ++id)
    count += ReplicaOn(seat, id) != raft::kNobody;
  return count;
}

Seat Fleet::SeatOf(raft::NodeId replica) const {
  const auto found =
      std::ranges::find(cluster.nodes(), server::NodeOf(replica), &NodeMachine::self);
  return found == cluster.nodes().end() ? 0 : (*found)->seat();
}

Seat Fleet::Leader(uint32_t group) const {
  const NodeMachine* leader = cluster.LeaderOf(group);
  return leader == nullptr ? 0 : leader->seat();
}

void Fleet::OnRegistry(NodeMachine& node) {
  const server::Registry& own = *node.registry();
  if (revisions_.try_emplace({own.cluster_id, own.revision}, own).first->second != own)
    cluster.Violation("two registries have revision " + std::to_string(own.revision));
  if (!newest_.nodes.empty() && own.revision <= newest_.revision) return;
  newest_ = own;
  size_t moving = 0;
  for (uint32_t id = 0; id < own.placements.size(); ++id)
    moving += Leader(id) != 0 && !HasItsVoters(id);
  moving_max = std::max(moving_max, moving);
}

void Fleet::OnFlushed(NodeMachine& /*node*/, WatchedReplica& replica) {
  const std::vector<raft::NodeId>& voters = replica.host->core().configuration().voters;
  for (size_t one = 0; one < voters.size(); ++one) {
    for (size_t other = 0; other < one; ++other) {
      if (server::NodeOf(voters[one]) == server::NodeOf(voters[other]))
        cluster.Violation("a node has two votes in group " + std::to_string(replica.host->id()));
    }
  }
}

}  // namespace sim
