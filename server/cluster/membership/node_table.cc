#include "server/cluster/membership/node_table.h"

#include <algorithm>
#include <utility>

#include "server/cluster/placement/controller.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kNonMemberKeptMs = 60'000;
constexpr uint64_t kHungAfterMs = 30'000;
constexpr uint64_t kSendRegistryEveryMs = 500;
constexpr size_t kKnownNodesMax = 2 * kRegistryNodesMax;

}  // namespace

NodeTable::NodeTable(const Settings& settings, const std::string& name,
                     const std::optional<Registry>& registry, const ClusterEvents& events)
    : registry_(registry), events_(events), self_(FindOrAdd(name).node) {
  self_.port = static_cast<int>(settings.cluster_announce_port != 0 ? settings.cluster_announce_port
                                                                    : settings.port);
  self_.tls_port =
      static_cast<int>(settings.tls_port != 0 && settings.cluster_announce_tls_port != 0
                           ? settings.cluster_announce_tls_port
                           : settings.tls_port);
  self_.bus_port =
      static_cast<int>(settings.cluster_announce_bus_port != 0 ? settings.cluster_announce_bus_port
                                                               : settings.cluster_port);
  self_.sentinel_port =
      static_cast<int>(settings.sentinel_announce_port != 0 ? settings.sentinel_announce_port
                                                            : settings.sentinel_port);
  self_.replica_port = static_cast<int>(settings.redis_cluster_replica_port);
  self_.redis_cluster_port = static_cast<int>(settings.redis_cluster_announce_port != 0
                                                  ? settings.redis_cluster_announce_port
                                                  : settings.redis_cluster_port);
  self_.host = settings.cluster_announce_ip;
  self_.hostname = settings.cluster_announce_hostname;
  self_.zone = settings.node_zone;
  self_.protocol_version = kProtocolVersion;
  self_.connected = true;
}

NodeTable::Entry& NodeTable::FindOrAdd(const std::string& name) {
  Entry& entry = entries_[name];
  if (entry.node.name.empty()) {
    entry.node.name = name;
    entry.node.id = *NodeIdOf(name);
    entry.disconnected_since_ms = now_ms_;
    by_id_.try_emplace(entry.node.id, &entry.node);
    ++version_;
  }
  return entry;
}

const ClusterNode* NodeTable::Find(raft::NodeId id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

void NodeTable::Reindex() {
  by_id_.clear();
  for (const auto& [name, entry] : entries_) by_id_.try_emplace(entry.node.id, &entry.node);
}

void NodeTable::SetHealing(HealingReport report, HealingPolicy policy) {
  if (report == healing_report_ && policy == healing_policy_) return;
  healing_report_ = std::move(report);
  healing_policy_ = std::move(policy);
  ++version_;
}

std::vector<std::string> NodeTable::AbsentMembers() const {
  std::vector<std::string> absent;
  for (const auto& [name, entry] : entries_) {
    if (entry.node.connected || now_ms_ - entry.disconnected_since_ms < kGoneAfterMs) continue;
    if (registry_ && registry_->IsMember(name)) absent.push_back(name);
  }
  return absent;
}

bool NodeTable::Rejects(const Announcement& announcement) const {
  const bool other_cluster =
      registry_ && !announcement.cluster.empty() && announcement.cluster != registry_->cluster_id;
  return other_cluster ||
         (entries_.size() >= kKnownNodesMax && !entries_.contains(announcement.node));
}

NodeTable::Update NodeTable::OnAnnouncement(const Announcement& announcement, int64_t wall_ms,
                                            const std::string& from) {
  if (announcement.node == self_.name || Rejects(announcement)) return Update::kNone;
  Entry& entry = FindOrAdd(announcement.node);
  ClusterNode& node = entry.node;
  node.heard_ms = wall_ms;
  const uint64_t revision = registry_ ? registry_->revision : 0;
  if (revision != 0 && entry.heard_at_revision == revision && entry.announced == announcement) {
    return Update::kNone;  // Most announcements repeat the previous one.
  }
  ++version_;
  entry.heard_at_revision = revision;
  entry.announced = announcement;
  if (announcement.registry >= revision) {
    entry.outdated_since_ms = 0;
  } else if (entry.outdated_since_ms == 0) {
    entry.outdated_since_ms = std::max<uint64_t>(now_ms_, 1);
  }

  const ClusterNode before = node;
  node.port = announcement.port;
  node.tls_port = announcement.tls_port;
  node.sentinel_port = announcement.sentinel_port;
  node.replica_port = announcement.replica_port;
  node.redis_cluster_port = announcement.redis_cluster_port;
  node.forwards = announcement.forwards;
  node.bus_port = announcement.bus_port;
  if (!announcement.ip.empty()) node.host = announcement.ip;
  if (node.host.empty()) node.host = from;
  node.hostname = announcement.hostname;
  node.zone = announcement.zone;
  node.unfit = announcement.unfit;
  node.memory_level = announcement.memory_level;
  node.protocol_version = announcement.protocol_version;
  return node != before ? Update::kTopology : Update::kAnnouncementOnly;
}

void NodeTable::OnRegistryChanged() {
  ++version_;
  for (const RegistryNode& member : registry_->nodes) {
    if (member.state == RegistryNode::State::kRemoved || member.name == self_.name) continue;
    FindOrAdd(member.name).node.zone = member.zone;
  }
  // Nodes of another cluster mattered only while this node had no cluster.
  std::erase_if(entries_, [this](const auto& named) {
    return named.first != self_.name && Rejects(named.second.announced);
  });
  Reindex();
  for (auto& [name, entry] : entries_) {
    const bool outdated = entry.announced.registry < registry_->revision;
    entry.outdated_since_ms = outdated ? std::max<uint64_t>(now_ms_, 1) : 0;
  }
}

bool NodeTable::OnReached(const Announcement& announcement, const std::string& host) {
  if (Rejects(announcement)) return false;
  ClusterNode& node = FindOrAdd(announcement.node).node;
  if (!announcement.ip.empty() || node.host == host) return false;
  node.host = host;
  ++version_;
  return true;
}

bool NodeTable::SetUnfit(Unfit unfit) {
  if (std::exchange(self_.unfit, unfit) == unfit) return false;
  ++version_;
  return true;
}

bool NodeTable::SetMemoryLevel(uint64_t bytes) {
  if (std::exchange(self_.memory_level, bytes) == bytes) return false;
  ++version_;
  return true;
}

bool NodeTable::PollConnections(uint64_t now_ms) {
  const bool first_poll = std::exchange(now_ms_, now_ms) == 0;
  const uint64_t version_before = version_;
  for (auto& [name, entry] : entries_) {
    ClusterNode& node = entry.node;
    if (&node == &self_) continue;
    // A member that was read from disk counts as absent only since this process started.
    if (first_poll) entry.disconnected_since_ms = now_ms;
    const bool suspected = events_.suspected && events_.suspected(node.id);
    // The kernel of a hung process keeps its links open. Such a node is absent since it fell
    // silent.
    if (node.connected && !node.suspected) entry.disconnected_since_ms = now_ms;
    const bool hung = suspected && now_ms - entry.disconnected_since_ms >= kHungAfterMs;
    const bool connected = events_.connected(node.id) && !hung;
    if (connected == node.connected && suspected == node.suspected) continue;
    ++version_;
    if (node.connected && !connected) {
      if (!hung) entry.disconnected_since_ms = now_ms;
      // The peer is unfit until its next announcement, which must not be skipped as a repeat.
      node.unfit = Unfit::kBehind;
      entry.heard_at_revision = 0;
      logging::Warn("node {} at {}:{} is not connected any more", name, node.host, node.port);
    }
    if (!node.connected && connected) {
      logging::Info("node {} at {}:{} is connected", name, node.host, node.port);
    }
    if (connected && !suspected) entry.responsive_since_ms = now_ms;
    node.connected = connected;
    node.suspected = suspected;
  }
  return version_ != version_before;
}

void NodeTable::DropAbsentNonMembers() {
  if (!registry_) return;
  const size_t dropped = std::erase_if(entries_, [this](const auto& named) {
    const auto& [name, entry] = named;
    return !entry.node.connected && registry_->Find(std::string_view(name)) == nullptr &&
           now_ms_ - entry.disconnected_since_ms >= kNonMemberKeptMs;
  });
  version_ += dropped;
  if (dropped != 0) Reindex();
}

std::vector<raft::NodeId> NodeTable::TakeOutdated(uint64_t delay_ms) {
  std::vector<raft::NodeId> outdated;
  for (auto& [name, entry] : entries_) {
    if (entry.announced.node.empty() || entry.outdated_since_ms == 0 || !entry.node.connected)
      continue;
    if (registry_->Find(std::string_view(name)) == nullptr) continue;
    if (now_ms_ - entry.outdated_since_ms < delay_ms) continue;
    uint64_t& sent_ms = entry.registry_sent_ms;
    if (sent_ms != 0 && now_ms_ - sent_ms < kSendRegistryEveryMs) continue;
    sent_ms = now_ms_;
    outdated.push_back(entry.node.id);
  }
  return outdated;
}

std::string StableNameOf(const ClusterNode& node) {
  const std::string& host = node.hostname.empty() ? node.host : node.hostname;
  return host.empty() ? "" : host + ":" + std::to_string(node.bus_port);
}

}  // namespace server
