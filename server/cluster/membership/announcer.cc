#include "server/cluster/membership/announcer.h"

#include <algorithm>
#include <utility>

#include "server/cluster/memory/memory_plan.h"

namespace server {

void Announcer::Announce(const std::optional<Registry>& registry) {
  DescribeSelf();
  announcement_.knows.clear();
  if (registry) {
    announcement_.cluster = registry->cluster_id;
    announcement_.registry = registry->revision;
    announcement_.wanted_features = registry->missing_features;
    // A controller of 0.4.0 adopts transactions only if some node forwards.
    if (LacksFeatures(registry->protocol_version)) announcement_.forwards = true;
  }
  if (!registry || HasNewcomer()) ListReachablePeers(registry);
  announcement_.lost = events_.lost();
  leaders_.SetLost(announcement_.lost);
  if (events_.stranded) announcement_.stranded = events_.stranded();
  if (events_.replicas) announcement_.replicas = events_.replicas();
  if (events_.definitions) announcement_.definitions = events_.definitions();
  announcement_.forget = requests_.Names(OperatorRequests::Kind::kForget);
  announcement_.drain = requests_.Names(OperatorRequests::Kind::kDrain);
  announcement_.undrain = requests_.Names(OperatorRequests::Kind::kUndrain);
  announcement_.give_up = requests_.Names(OperatorRequests::Kind::kGiveUp);
  announcement_.absent = nodes_.AbsentMembers();
  announcement_.healing = nodes_.healing_report();
  announcement_.resize = requests_.resize();
  announcement_.moved = slots_.decided();
  announcement_.measures = slots_.measures();
  ListLeaderships();
  events_.announce(announcement_);
}

bool Announcer::SetMemory(const MemoryShares& memory) {
  memory_ = memory;
  return DiffersMuch(announcement_.memory, memory_) ||
         announcement_.memory.feeds_redis != memory_.feeds_redis ||
         announcement_.memory.compresses != memory_.compresses ||
         announcement_.memory.work_bytes != memory_.work_bytes ||
         announcement_.memory.disk_room != memory_.disk_room;
}

void Announcer::DescribeSelf() {
  const ClusterNode& self = nodes_.self();
  announcement_.heals_with_misses = settings_.heal_with_misses;
  announcement_.forwards = settings_.forwards();
  announcement_.node = self.name;
  announcement_.port = self.port;
  announcement_.tls_port = self.tls_port;
  announcement_.sentinel_port = self.sentinel_port;
  announcement_.replica_port = self.replica_port;
  announcement_.redis_cluster_port = self.redis_cluster_port;
  announcement_.bus_port = self.bus_port;
  announcement_.ip = settings_.cluster_announce_ip;
  announcement_.hostname = self.hostname;
  announcement_.allows_join = settings_.cluster_allow_join;
  announcement_.zone = self.zone;
  announcement_.unfit = self.unfit;
  announcement_.memory_level = self.memory_level;
  announcement_.memory = memory_;
  announcement_.election_timeout_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
}

bool Announcer::HasNewcomer() const {
  return std::ranges::any_of(nodes_.entries(), [](const auto& each) {
    const NodeTable::Entry& entry = each.second;
    return entry.node.connected && !entry.announced.node.empty() && entry.announced.cluster.empty();
  });
}

// Only the leader of the control group admits a node, and the node may not know its address.
void Announcer::ListReachablePeers(const std::optional<Registry>& registry) {
  for (const auto& [name, entry] : nodes_.entries()) {
    const ClusterNode& node = entry.node;
    if (name == nodes_.self().name || !node.connected || node.host.empty()) continue;
    if (registry && !registry->IsMember(name)) continue;
    announcement_.knows.push_back({name, {node.host, static_cast<uint16_t>(node.bus_port)}});
  }
}

void Announcer::ListLeaderships() {
  if (std::exchange(leaders_version_, leaders_.version()) == leaders_.version()) return;
  announcement_.leads = leaders_.OwnLeaderships();
  // A node does not receive its own announcement, so it reports its settled groups here.
  for (const Leadership& own : announcement_.leads) {
    if (own.settled != 0) events_.settled(own.partition, own.settled);
  }
}

}  // namespace server
