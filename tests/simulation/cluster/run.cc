#include "tests/simulation/cluster/run.h"

#include <map>

#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/cluster/traffic_watch.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

void AwaitCluster(SimCluster& cluster) {
  cluster.Await(Stage::kSettlesWithin, "the cluster does not form",
                [&] { return cluster.WhatDiffers(/*under_load=*/true); });
}

// A single server restarts as the first node. Without a log it would lose its keys, and in a
// planned run its clients, so there it begins as that node.
void StartFirstNode(SimCluster& cluster) {
  NodeMachine& first = cluster.node(1);
  if (cluster.plan.logged && !cluster.plan.Has("planned")) first.settings["cluster-enabled"] = "no";
  first.Start();
  Client(cluster, 1).Insist({"GET", "probe"});
}

void Grow(SimCluster& cluster) {
  NodeMachine& first = cluster.node(1);
  cluster.Think(3 * kSecond);
  if (first.settings.erase("cluster-enabled") != 0) first.Shutdown();
  cluster.Await(Stage::kServesWithin, "the first node",
                [&] { return first.registry() ? "" : "it founds no cluster"; });
  for (Seat seat = 2; seat <= cluster.plan.nodes; ++seat) {
    cluster.Think(kSecond);
    cluster.node(seat).Start();
  }
}

// Writes and reads a key of each partition.
void AwaitService(SimCluster& cluster) {
  std::map<uint32_t, std::string> keys;
  for (int number = 0; number < 200; ++number) {
    const std::string key = "probe:" + std::to_string(number);
    keys.try_emplace(cluster.PartitionOf(key), key);
  }
  Client client(cluster);
  client.timeout = 3 * kSecond;
  for (const auto& [partition, key] : keys) {
    client.Insist({"SET", key, "written"});
    if (client.Insist({"GET", key}).text != "written" && cluster.plan.keeps_data &&
        !cluster.evictions.MayInclude(key))
      cluster.Violation("a write of " + key + " that was just acknowledged is not read");
  }
}

void AwaitNoReservations(SimCluster& cluster) {
  for (const auto& node : cluster.nodes()) {
    cluster.Await(Stage::kSettlesWithin, "left behind on node " + std::to_string(node->seat()),
                  [&] {
                    const uint64_t bytes = node->ReservedBytes();
                    return bytes == 0 ? "" : std::to_string(bytes) + " reserved bytes";
                  });
  }
}

// A node survives these by closing a connection, which no client may notice.
void CheckLogs(SimCluster& cluster) {
  for (const auto& node : cluster.nodes()) {
    const std::string& log = node->log();
    for (const char* words : {"because of a bug", "has sent a damaged frame"}) {
      if (const size_t at = log.find(words); at != std::string::npos)
        cluster.Violation("logs: " + log.substr(at, log.find('\n', at) - at), node->seat());
    }
  }
}

}  // namespace

void Run(SimCluster& cluster) {
  const Plan& plan = cluster.plan;
  Nemesis nemesis(cluster);
  TrafficWatch traffic(cluster);
  plan.Has("growth") ? StartFirstNode(cluster) : cluster.Start();
  // In the other runs, faults may strike while the cluster forms.
  if (!plan.Has("growth") &&
      (plan.faults.empty() || plan.Has("planned") || cluster.random.Percent(70)))
    AwaitCluster(cluster);

  std::map<std::string_view, const Thread*> workloads;
  for (const Workload* workload : kWorkloads) {
    if (plan.Has(std::string(workload->name)))
      workloads[workload->name] = &cluster.Spawn([&cluster, workload] { workload->run(cluster); });
  }
  if (plan.Has("growth")) Grow(cluster);
  nemesis.Start();
  cluster.Sleep(plan.duration);

  nemesis.Stop();
  cluster.phase = Stage::Phase::kRecovery;
  AwaitService(cluster);
  cluster.phase = Stage::Phase::kCalm;
  traffic.Check();  // Before the idle time adds to the allowance.
  for (const auto& [name, thread] : workloads) {
    cluster.Await(3 * Stage::kSettlesWithin, std::string(name),
                  [own = thread] { return own->ended() ? "" : "the workload does not finish"; });
  }
  cluster.Settle();
  AwaitNoReservations(cluster);
  CheckLogs(cluster);
  traffic.Check();

  for (const std::string& trait : plan.traits) cluster.Count("runs with: " + trait);
  for (const auto& node : cluster.nodes()) {
    for (const auto& [name, count] : node->disk().counts().ByName())
      cluster.Count("disks: " + std::string(name), count);
    if (node->incarnation() == 0) continue;
    cluster.Peak("processes: kB", node->peak_bytes() / 1000);
    cluster.Peak("processes: kB in the end", node->used_bytes() / 1000);
  }
  cluster.Count("simulated: seconds", static_cast<uint64_t>(cluster.now() / kSecond));
  cluster.Count("simulated: events", cluster.queue.done());
}

}  // namespace sim
