// The rolling faults, volleys and planned operations of Nemesis. Each begins when all replicas have
// returned, as under a patient operator. They run on a thread of their own.
#include <algorithm>

#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/operator_tools.h"

namespace sim {

void Nemesis::Roll() {
  for (Seat seat = cluster_.AnySeat(); AwaitReplicas(); seat = seat % plan_.nodes + 1) {
    cluster_.Sleep(Duration(kSecond));
    if (!AwaitReplicas()) return;
    if (plan_.Has("planned")) {
      Operate(cluster_.node(seat));
    } else if (plan_.Has("volleys")) {
      StrikeVolley();
    } else {
      StrikeOneNode(AnyNode());
    }
  }
}

// Clients keep writing meanwhile, so a replica must also return under load.
bool Nemesis::AwaitReplicas() {
  const auto lacks_copies = [this](const server::GroupPlacement& group) {
    return group.replicas.size() < std::min<size_t>({plan_.replicas, plan_.nodes, 3});
  };
  const auto is_ready = [this](const std::unique_ptr<NodeMachine>& node) {
    return FetchPage(cluster_, node->seat(), "/readyz").starts_with("HTTP/1.1 200");
  };
  const bool needs_copies = plan_.Has("growth") && (plan_.Has("planned") || !plan_.logged);
  const auto what_is_missing = [&]() -> std::string {
    if (stopped_) return "";
    std::string missing = cluster_.WhatDiffers(/*under_load=*/true);
    if (!missing.empty()) return missing;
    if (plan_.Has("planned") && !std::ranges::all_of(cluster_.nodes(), is_ready))
      return "a node is not ready";
    if (!needs_copies) return "";
    const server::Registry& registry = *cluster_.NewestRegistry();
    const bool has_grown = registry.PlacementOf(server::kControlGroup)->replicas.size() >= 3 &&
                           std::ranges::none_of(registry.placements, lacks_copies);
    return has_grown ? "" : "a group has too few";
  };
  return cluster_.Await(kReturnsWithin, "a replica does not return", what_is_missing) && !stopped_;
}

void Nemesis::StrikeOneNode(NodeMachine& node) {
  Count(Fault::kRolling);
  const bool has_three_logs = plan_.logged && std::min<size_t>(plan_.replicas, plan_.nodes) >= 3 &&
                              !plan_.Has("moves") && !plan_.Has("growth");
  if (has_three_logs && random_.Percent(25)) return FillDisk(node);
  const Time duration = kSecond + Duration(2 * kSecond);
  switch (random_.Below(6)) {
    case 0:
      node.Pause(duration);
      break;
    case 1:
      Isolate(node.seat());
      HealLater(duration);
      break;
    case 2:
    case 3:
      node.Kill();
      break;
    default:
      node.Shutdown();
  }
  // A deposed leader finds out only after the fault that it has lost its replica.
  cluster_.Sleep(duration + ElectionTimeouts(1));
}

// Two or three nodes of one partition fail in close succession. At most one of them crashes, and
// the others return before a cache would fence them. So no write may be lost.
void Nemesis::StrikeVolley() {
  const uint32_t partition = AnyPartition();
  std::vector<NodeMachine*> spared;
  for (const auto& node : cluster_.nodes()) {
    if (node->replica(partition) != nullptr) spared.push_back(node.get());
  }
  const uint64_t faults = std::min<uint64_t>(random_.Between(2, 3), spared.size());
  const uint64_t crash = random_.Below(faults + 1);
  cluster_.Count("volleys: of " + std::to_string(faults) + " faults");
  for (uint64_t fault = 0; fault < faults && !stopped_; ++fault) {
    const NodeMachine* leader = cluster_.LeaderOf(partition);
    auto victim = std::ranges::find(spared, leader);
    if (victim == spared.end() || random_.Percent(50))
      victim = spared.begin() + static_cast<ptrdiff_t>(random_.Below(spared.size()));
    NodeMachine& node = **victim;
    spared.erase(victim);
    if (!node.running()) continue;
    const Time duration = cluster_.Between(ElectionTimeouts(2), ElectionTimeouts(3));
    const Time until = cluster_.now() + duration;
    if (fault == crash) {
      node.Kill();
    } else {
      node.Pause(duration);
    }
    if (&node != leader && !plan_.logged && !plan_.settings.contains("maxmemory"))
      OverflowLog(partition, duration);
    // The next fault strikes around the end of this one, or earlier.
    const Time early = random_.Percent(50) ? Duration(duration) : Duration(kSecond / 10);
    cluster_.Sleep(std::max<Time>(until + kSecond / 50 - early - cluster_.now(), 1));
  }
  cluster_.Sleep(ElectionTimeouts(4));
}

// Writes more than the leader keeps in memory for an absent follower.
void Nemesis::OverflowLog(uint32_t partition, Time limit) {
  constexpr int kWrites = 40;
  std::string key;
  for (int number = 0; number < 200 && key.empty(); ++number) {
    const std::string name = "probe:ballast:" + std::to_string(number);
    if (cluster_.PartitionOf(name) == partition) key = name;
  }
  const NodeMachine* leader = cluster_.LeaderOf(partition);
  if (key.empty() || leader == nullptr) return;
  Client client(cluster_, leader->seat());
  client.timeout = limit;
  client.Pipeline(std::vector<Words>(kWrites, {"SET", key, std::string(10'000, '.')}));
}

// The node's partitions refuse writes only until other nodes lead them.
void Nemesis::FillDisk(NodeMachine& node) {
  constexpr Time kHandsOverWithin = 5 * kSecond;
  constexpr Time kFitAgainWithin = 11 * kSecond;  // A checkpoint's retry, then Fitness's delay.
  node.Note("its disk is full");
  node.disk().faults().no_space_to_create = true;
  Client(cluster_, node.seat()).Call({"SAVE"});
  Client client(cluster_);
  for (int number = 0; number < 20 && !stopped_; ++number) {
    cluster_.Await(kHandsOverWithin, "one full disk keeps refusing writes", [&] {
      const Reply reply = client.Call({"SET", "probe:full:" + std::to_string(number), "written"});
      return reply.text.starts_with("MISCONF") && !stopped_ ? reply.text : "";
    });
    cluster_.Count("rolling: writes beside a full disk");
  }
  node.disk().faults().no_space_to_create = false;
  cluster_.Sleep(kFitAgainWithin);
}

// The procedures of docs/operate/operations.md.
void Nemesis::Operate(NodeMachine& node) {
  const std::string id = Client(cluster_, node.seat()).Insist({"CLUSTER", "MYID"}).text;
  const bool suspends_healing = random_.Percent(20) && Order({"CLUSTER", "MAINTENANCE", "60"});
  if (random_.Percent(30)) Order({"CLUSTER", "HANDOVER", id, "HOLD", "2"});
  const bool drains = plan_.nodes > std::max(plan_.replicas, 3U) && random_.Percent(30) &&
                      Order({"CLUSTER", "DRAIN", id});
  cluster_.Await(kReturnsWithin, "a drain does not end", [&] {
    const bool has_data = node.replicas().size() > node.replicas().count(server::kControlGroup);
    return drains && has_data && !stopped_ ? "the node still has replicas" : "";
  });
  if (AwaitReplicas()) {
    cluster_.Count("planned: restarts");
    node.Shutdown();
    AwaitReplicas();
  }
  cluster_.Await(kReturnsWithin, "the work on a node does not end", [&] {
    if (drains && !Order({"CLUSTER", "UNDRAIN", id})) return "UNDRAIN fails";
    return !suspends_healing || Order({"CLUSTER", "MAINTENANCE", "OFF"}) ? "" : "MAINTENANCE fails";
  });
}

bool Nemesis::Order(const Words& command) {
  const Reply reply = Client(cluster_).Insist(command);
  Note(TextOf(command) + ": " + TextOf(reply));
  if (!IsError(reply)) cluster_.Count("planned: " + command[1]);
  return !IsError(reply);
}

}  // namespace sim
