// Inputs for the pure parts of a cluster. Whole clusters run in tests/simulation/scenarios.
#pragma once

#include <doctest/doctest.h>

#include "server/cluster/cluster.h"

namespace server {

// From 1; the lower number comes first.
inline std::string NameOf(int node) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string name;
  for (int i = 0; i < 8; ++i) name += {kDigits[node / 16], kDigits[node % 16]};
  return name + std::string(24, 'a');
}

inline raft::NodeId IdOf(int node) { return *NodeIdOf(NameOf(node)); }

inline Registry RegistryOf(int nodes, uint32_t partitions = 16) {
  std::vector<RegistryNode> members;
  for (int i = 1; i <= nodes; ++i) members.push_back({NameOf(i), "", ""});
  return FirstRegistry(std::string(40, 'c'), members, partitions, 3);
}

// The Cluster of node 1. The test speaks for its peers.
struct LoneNode {
  explicit LoneNode(const std::optional<Registry>& known)
      : cluster(settings, NameOf(1), std::string(40, 'c'), known, Events()) {
    settings.bootstrap_expect = settings.partitions = settings.replication_factor = 3;
    for (const int peer : {2, 3}) {
      peers[peer].node = NameOf(peer);
      peers[peer].port = 7000;
      peers[peer].registry = known ? known->revision : 0;
    }
  }

  void Run(uint64_t ms) {
    for (const uint64_t until_ms = now_ms + ms; now_ms < until_ms; now_ms += 50) {
      for (const auto& [number, peer] : peers)
        cluster.OnAnnouncement(peer, 0, "host-" + std::to_string(number));
      cluster.Tick(now_ms, 0);
    }
  }

  Cluster::Events Events() {
    Cluster::Events events;
    events.send = [](auto&&...) {};
    events.adopted = [](auto&&...) {};
    events.settled = [](auto&&...) {};
    events.read_registry = [](auto&&...) {};
    events.lost = [] { return std::vector<LostReplica>(); };
    events.control_leader = [] { return false; };
    events.save = [this](const Registry&) { return disk_works; };
    events.publish = [this](TopologyPtr next) { topology = std::move(next); };
    events.announce = [this](const Announcement& next) { announced = next; };
    events.connected = [this](raft::NodeId id) { return peers.contains(id == IdOf(2) ? 2 : 3); };
    events.transfer = [this](uint32_t, raft::NodeId to) { transfers.push_back(to); };
    return events;
  }

  std::map<int, Announcement> peers;  // The connected ones.
  bool disk_works = true;
  uint64_t now_ms = 1000;
  TopologyPtr topology;
  Announcement announced;
  std::vector<raft::NodeId> transfers;  // The targets of its handovers, none of which succeeds.
  Settings settings;
  Cluster cluster;
};

}  // namespace server
