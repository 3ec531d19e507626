#include "tests/simulation/scale/large_world.h"

#include <fmt/core.h>

#include <algorithm>
#include <cassert>
#include <ctime>
#include <map>
#include <set>
#include <utility>

#include "base/random.h"
#include "raft/frame.h"
#include "server/cluster/peer/heartbeat_rows.h"

namespace scale {
namespace {

using server::kControlGroup;

constexpr size_t kFrameBytes = raft::kFramePrefixBytes + raft::kFrameHeaderBytes;
constexpr uint64_t kNumberMask = 0xfff;

// A node's id is random, except for the 12 bits above the generation, which hold its number.
std::string NameOfNumber(size_t number) {
  assert(number <= kNumberMask);
  return fmt::format("{:016x}{:024x}", base::MixBits(number + 1) << 28 | number << 16, number);
}

}  // namespace

size_t IdleHeartbeatBytes(size_t groups) {
  server::HeartbeatWriter writer;
  std::string payload;
  for (uint64_t round = 1; round <= 3; ++round) {  // The first frame lists all rows.
    std::vector<server::HeartbeatRow> rows;
    rows.reserve(groups);
    for (uint32_t id = 0; id < groups; ++id) rows.push_back({.partition = id, .round = round});
    payload.clear();
    writer.Write(rows, payload);
  }
  return kFrameBytes + payload.size();
}

LargeWorld::LargeWorld(const Options& options)
    : options_(options),
      groups_({.partition_bytes = options.partition_bytes,
               .bytes_per_second = static_cast<uint64_t>(options.settings.rebalance_bandwidth)},
              GroupEvents()) {
  for (size_t number = 0; number < options.nodes; ++number) Add();
}

void LargeWorld::Add() {
  const size_t number = nodes_.size();
  Node& node = *nodes_.emplace_back(std::make_unique<Node>());
  node.name = NameOfNumber(number);
  node.id = *server::NodeIdOf(node.name);
  node.settings = options_.settings;
  if (options_.zones != 0)
    node.settings.node_zone = fmt::format("zone-{}", number % options_.zones);
  node.settings.cluster_announce_hostname =
      fmt::format("loomcache-{}.loomcache.default.svc.cluster.local", number);
  node.keeper = std::make_unique<server::ReplicaKeeper>(
      node.id, std::vector<server::ReplicaKeeper::Record>(), KeeperEventsOf(node));
  node.cluster = std::make_unique<server::Cluster>(node.settings, node.name, std::string(40, 'c'),
                                                   std::nullopt, ClusterEventsOf(node));
  node.keeper->Start();
  running_.push_back(&node);
}

LargeWorld::Node& LargeWorld::NodeWith(raft::NodeId id) const {
  return *nodes_.at(id >> 16 & kNumberMask);
}

server::Cluster::Events LargeWorld::ClusterEventsOf(Node& node) {
  server::Cluster::Events events;
  events.send = [this, &node](raft::NodeId to, server::PeerFrame kind, std::string_view payload) {
    Send(node, to, kind, payload);
  };
  events.announce = [this, &node](const server::Announcement& next) { Announce(node, next); };
  events.connected = [this](raft::NodeId id) { return NodeWith(id).cluster != nullptr; };
  events.save = [&node](const server::Registry& registry) {
    ++node.costs.saves;
    return !Encode(registry).empty();  // A real node spends this time too.
  };
  events.adopted = [&node](const server::Registry& next) { node.keeper->SetRegistry(next); };
  events.publish = [](const server::TopologyPtr&) {};
  events.transfer = [this](uint32_t group, raft::NodeId to) { groups_.Transfer(group, to); };
  events.lost = [&node] { return node.keeper->lost(); };
  events.stranded = [&node] { return node.keeper->stranded(); };
  events.replicas = [&node] { return node.keeper->replica_count(); };
  events.settled = [&node](uint32_t group, uint64_t revision) {
    node.keeper->OnSettled(group, revision);
  };
  AddControlGroup(node, events);
  return events;
}

// An edit commits in the next step. The leader sends it to each other replica.
void LargeWorld::AddControlGroup(Node& node, server::Cluster::Events& events) {
  events.control_leader = [this, &node] { return groups_.LeaderOf(kControlGroup) == node.id; };
  events.control_index = [this] { return revision_; };
  events.read_registry = [this](const auto& done) { done(committed_); };
  events.edit_registry = [this, &node](uint64_t expected, std::string text, const auto& done) {
    node.inbox.emplace_back([this, &node, expected, text = std::move(text), done] {
      if (groups_.LeaderOf(kControlGroup) != node.id || expected != revision_) return done(false);
      const size_t followers = groups_.all().at(kControlGroup).hosts.size() - 1;
      node.costs.registry_bytes += followers * (kFrameBytes + text.size());
      committed_ = text;
      revision_ = server::RevisionOf(text);
      ++edits_;
      done(true);
    });
  };
}

server::ReplicaKeeper::Events LargeWorld::KeeperEventsOf(Node& node) {
  server::ReplicaKeeper::Events events;
  events.save = [&node](const std::vector<server::ReplicaKeeper::Record>&) {
    ++node.costs.saves;
    return true;
  };
  events.open = [this, &node](uint32_t group, raft::NodeId replica,
                              const std::vector<raft::NodeId>& founders) {
    groups_.Open(group, replica, founders);
    node.inbox.emplace_back([&node, group] { node.keeper->OnStranded(group, std::nullopt); });
  };
  events.wipe = [this, &node](uint32_t group, const std::function<void(bool)>& done) {
    groups_.Close(group, node.id);
    node.inbox.emplace_back([done] { done(true); });
  };
  events.want = [this, &node](uint32_t group, std::vector<raft::NodeId> voters, uint64_t revision) {
    groups_.Want(group, node.id, {std::move(voters), revision});
  };
  return events;
}

ModelGroups::Events LargeWorld::GroupEvents() {
  ModelGroups::Events events;
  events.leader = [this](raft::NodeId node, uint32_t group, raft::NodeId leader, raft::Term term) {
    NodeWith(node).cluster->OnLeader(group, leader, term);
  };
  events.settled = [this](raft::NodeId node, uint32_t group, raft::Term term, uint64_t revision) {
    NodeWith(node).cluster->OnOwnSettled(group, term, revision);
  };
  return events;
}

// Like PeerLink, it sends an empty kAnnouncementAgain frame unless the announcement has changed.
void LargeWorld::Announce(Node& node, const server::Announcement& announcement) {
  size_t bytes = kFrameBytes;
  if (announcement != node.announced) {
    node.announced = announcement;
    ++node.costs.announcement_changes;
    const std::string text = Encode(announcement);
    bytes += text.size();
    node.decoded = std::make_shared<server::Announcement>(server::DecodeAnnouncement(text).value());
  }
  const size_t peers = running_.size() - 1;
  node.costs.announcement_bytes += bytes * peers;
  node.costs.announcement_frames += peers;
  broadcasts_.push_back({&node, node.decoded});
}

void LargeWorld::Send(Node& node, raft::NodeId to, server::PeerFrame kind,
                      std::string_view payload) {
  Node& peer = NodeWith(to);
  if (!peer.cluster) return;
  node.costs.registry_bytes += kFrameBytes + payload.size();
  if (!last_payload_ || *last_payload_ != payload)
    last_payload_ = std::make_shared<const std::string>(payload);
  peer.inbox.emplace_back([&node, &peer, kind, text = last_payload_] {
    peer.cluster->OnFrame(node.name, kind, *text);
  });
}

void LargeWorld::Step(Node& node, const std::vector<Broadcast>& broadcasts) const {
  const std::clock_t began = std::clock();
  const auto wall_ms = static_cast<int64_t>(now_ms_);
  for (const auto& job : std::exchange(node.inbox, {})) job();
  for (const auto& [from, announcement] : broadcasts) {
    if (from == &node || !from->cluster) continue;
    node.cluster->OnAnnouncement(*announcement, wall_ms, from->settings.cluster_announce_hostname);
  }
  node.cluster->Tick(now_ms_, wall_ms);
  node.keeper->Tick(now_ms_);
  const auto cpu_us = static_cast<uint64_t>(std::clock() - began) * 1'000'000 / CLOCKS_PER_SEC;
  node.costs.cpu_us += cpu_us;
  node.costs.step_us_max = std::max(node.costs.step_us_max, cpu_us);
}

void LargeWorld::Run(uint64_t ms) {
  for (const uint64_t until_ms = now_ms_ + ms; now_ms_ < until_ms; now_ms_ += kStepMs) {
    const std::vector<Broadcast> broadcasts = std::exchange(broadcasts_, {});
    for (Node* node : running_) Step(*node, broadcasts);
    groups_.Step(now_ms_, kStepMs);
  }
}

bool LargeWorld::RunUntil(const std::function<bool()>& done, uint64_t ms_max) {
  const uint64_t until_ms = now_ms_ + ms_max;
  while (!done()) {
    if (now_ms_ >= until_ms) return false;
    Run(5 * kStepMs);
  }
  return true;
}

void LargeWorld::Lose(raft::NodeId node) {
  NodeWith(node).cluster.reset();
  groups_.CloseAll(node);
  std::erase(running_, &NodeWith(node));
}

size_t LargeWorld::LoseZoneOf(raft::NodeId node) {
  const std::vector<Node*> before = running_;
  for (const Node* each : before) {
    if (each->settings.node_zone == NodeWith(node).settings.node_zone) Lose(each->id);
  }
  return before.size() - running_.size();
}

void LargeWorld::ReportMemory() {
  const uint64_t bytes = options_.partition_bytes + now_ms_;
  for (Node* node : running_) {
    server::MemoryShares shares;
    for (const server::ReplicaKeeper::Record& record : node->keeper->records()) {
      if (record.partition == kControlGroup) continue;
      server::ReplicaMemory& replica = shares.replicas.emplace_back();
      replica.partition = record.partition;
      replica.leads = groups_.LeaderOf(record.partition) == node->id;
      replica.bytes = bytes;
      replica.layers.fill({.warmth = -static_cast<int64_t>(now_ms_), .bytes = bytes / 4});
      shares.budget += 2 * options_.partition_bytes;
    }
    node->cluster->SetMemory(shares);
  }
}

void LargeWorld::ForgetMemory() {
  for (Node* node : running_) node->cluster->SetMemory({});
}

size_t LargeWorld::registry_bytes() const {
  return Encode(running_.front()->cluster->registry().value()).size();
}

bool LargeWorld::IsAtRest() const {
  const raft::NodeId leader = groups_.LeaderOf(kControlGroup);
  const bool is_current = std::ranges::all_of(running_, [this](const Node* node) {
    return node->cluster->formed() && node->cluster->registry()->revision == revision_;
  });
  if (leader == raft::kNobody || !is_current) return false;
  const server::Cluster& cluster = *NodeWith(leader).cluster;
  if (cluster.UnsettledPartitions() != 0) return false;
  const std::vector<server::GroupPlacement>& placements = cluster.registry()->placements;
  for (uint32_t id = 0; id < placements.size(); ++id) {
    if (groups_.LeaderOf(id) != server::NodeOf(placements[id].replicas.front())) return false;
  }
  const server::RebalanceProgress progress = cluster.Progress();
  return progress.to_move == 0 && progress.to_drop == 0;
}

std::vector<Costs> LargeWorld::TakeCosts() {
  std::vector<Costs> costs;
  costs.reserve(running_.size());
  for (Node* node : running_) costs.push_back(std::exchange(node->costs, {}));
  return costs;
}

std::vector<size_t> LargeWorld::HeartbeatFrames() const {
  std::set<std::pair<raft::NodeId, raft::NodeId>> links;  // From a leader to a follower.
  for (const auto& [id, group] : groups_.all()) {
    for (const auto& [replica, host] : group.hosts) {
      if (group.leader != raft::kNobody && replica != group.leader)
        links.emplace(server::NodeOf(group.leader), server::NodeOf(replica));
    }
  }
  std::map<raft::NodeId, size_t> by_node;
  for (const auto& [leader, follower] : links) {
    ++by_node[leader];
    ++by_node[follower];
  }
  std::vector<size_t> frames;
  frames.reserve(running_.size());
  for (const Node* node : running_) frames.push_back(by_node[node->id]);
  return frames;
}

}  // namespace scale
