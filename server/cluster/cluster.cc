#include "server/cluster/cluster.h"

#include <algorithm>

#include "server/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kStrangerKeptMs = 60'000;
constexpr size_t kKnownMax = 2 * kRegistryNodesMax;

}  // namespace

Cluster::Cluster(const Settings& settings, std::string name, std::string new_cluster_id,
                 std::optional<Registry> known, Events events)
    : settings_(settings),
      name_(std::move(name)),
      self_(*NodeIdOf(name_)),
      new_cluster_id_(std::move(new_cluster_id)),
      events_(std::move(events)),
      alive_(std::make_shared<bool>(true)) {
  ClusterNode& self = NodeNamed(name_);
  self.port = static_cast<int>(settings.cluster_announce_port != 0 ? settings.cluster_announce_port
                                                                   : settings.port);
  self.tls_port = static_cast<int>(settings.tls_port != 0 && settings.cluster_announce_tls_port != 0
                                       ? settings.cluster_announce_tls_port
                                       : settings.tls_port);
  self.bus_port =
      static_cast<int>(settings.cluster_announce_bus_port != 0 ? settings.cluster_announce_bus_port
                                                               : settings.cluster_port);
  self.sentinel_port =
      static_cast<int>(settings.sentinel_announce_port != 0 ? settings.sentinel_announce_port
                                                            : settings.sentinel_port);
  self.host = settings.cluster_announce_ip;
  self.hostname = settings.cluster_announce_hostname;
  self.zone = settings.node_zone;
  self.call_format = kCallFormat;
  self.connected = true;
  if (known) Use(*known);
}

Cluster::~Cluster() { *alive_ = false; }

ClusterNode& Cluster::NodeNamed(const std::string& name) {
  ClusterNode& node = nodes_[name];
  if (node.name.empty()) {
    node.name = name;
    node.id = *NodeIdOf(name);
    if (name != name_) peers_[name].disconnected_ms = now_ms_;
  }
  return node;
}

PartitionPlacement* Cluster::PlaceOf(uint32_t partition) {
  if (partition == kControlGroup) return &control_;
  return partition < places_.size() ? &places_[partition] : nullptr;
}

bool Cluster::IsStranger(const Announcement& announcement) const {
  const bool foreign =
      registry_ && !announcement.cluster.empty() && announcement.cluster != registry_->cluster_id;
  return foreign || (nodes_.size() >= kKnownMax && !nodes_.contains(announcement.node));
}

void Cluster::OnAnnouncement(const Announcement& announcement, int64_t wall_ms,
                             const std::string& from) {
  if (announcement.node == name_ || IsStranger(announcement)) return;
  ClusterNode& node = NodeNamed(announcement.node);
  Peer& peer = peers_[announcement.node];
  const uint64_t revision = registry_ ? registry_->revision : 0;
  if (revision != 0 && peer.heard_at == revision && peer.said == announcement) {
    node.heard_ms = wall_ms;  // It says what it said before, as it does most of the time.
    return;
  }
  peer.heard_at = revision;
  const ClusterNode before = node;
  node.port = announcement.port;
  node.tls_port = announcement.tls_port;
  node.sentinel_port = announcement.sentinel_port;
  node.bus_port = announcement.bus_port;
  if (!announcement.ip.empty()) node.host = announcement.ip;
  if (node.host.empty()) node.host = from;
  node.hostname = announcement.hostname;
  node.zone = announcement.zone;
  node.call_format = announcement.call_format;
  node.unfit = announcement.unfit;
  node.memory_level = announcement.memory_level;
  changed_ = changed_ || node != before;
  node.heard_ms = wall_ms;
  peer.said = announcement;

  const bool behind = registry_ && announcement.registry < registry_->revision;
  if (!behind) peer.behind_ms = 0;
  if (behind && peer.behind_ms == 0) peer.behind_ms = std::max<uint64_t>(now_ms_, 1);
  if (!registry_ || !registry_->IsMember(announcement.node)) return;
  for (const Leadership& lead : announcement.leads) {
    OnLeader(lead.partition, node.id, lead.term);
    // Not what an older leader says: a newer one may have taken back in whom that one dismissed.
    const PartitionPlacement* place = PlaceOf(lead.partition);
    if (place == nullptr || place->term != lead.term || place->leader != node.id) continue;
    events_.settled(lead.partition, lead.settled);
  }
}

void Cluster::OnReached(const Announcement& announcement, const std::string& host,
                        int64_t wall_ms) {
  if (IsStranger(announcement)) return;
  ClusterNode& node = NodeNamed(announcement.node);
  if (announcement.ip.empty() && node.host != host) {
    node.host = host;
    changed_ = true;
  }
  OnAnnouncement(announcement, wall_ms);
}

void Cluster::OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  PartitionPlacement* place = PlaceOf(partition);
  if (place == nullptr) return;
  leader = NodeOf(leader);
  // Only a host of this node knows of nobody: it led, and cannot reach a majority any more.
  if (leader == raft::kNobody && term == place->term && place->leader == self()) {
    place->leader = raft::kNobody;
    changed_ = announce_soon_ = true;
    return;
  }
  const bool newer = term > place->term || (term == place->term && leader != raft::kNobody);
  if (!newer || (term == place->term && leader == place->leader)) return;
  place->term = term;
  place->leader = leader;
  if (leader != raft::kNobody) place->last_leader = leader;
  if (partition != kControlGroup) leads_since_ms_[partition] = leader == self() ? now_ms_ : 0;
  if (leader == self()) announce_soon_ = true;
  changed_ = true;
}

void Cluster::OnOwnSettled(uint32_t partition, raft::Term term, uint64_t revision) {
  const Leadership settled{partition, term, revision};
  Leadership& known = own_settled_[partition];
  if (known == settled) return;
  known = settled;
  announce_soon_ = true;
}

void Cluster::OnFrame(const std::string& from, PeerFrame kind, std::string_view payload) {
  if (kind == PeerFrame::kPrepare) OnPrepare(from, payload);
  if (kind == PeerFrame::kPrepared) OnPrepared(from, payload);
  if (kind == PeerFrame::kRegistry) OnRegistry(payload);
}

void Cluster::Tick(uint64_t monotonic_ms, int64_t wall_ms) {
  if (now_ms_ == 0) {
    // Known from the disk: nobody has been gone for longer than we have been here.
    for (auto& [name, peer] : peers_) peer.disconnected_ms = monotonic_ms;
  }
  now_ms_ = monotonic_ms;
  wall_ms_ = wall_ms;
  for (auto& [name, node] : nodes_) {
    const bool connected = name == name_ || events_.connected(node.id);
    changed_ = changed_ || connected != node.connected;
    if (node.connected && !connected) {
      peers_[name].disconnected_ms = now_ms_;
      // Until it is back and says otherwise, be it what it said before.
      node.unfit = Unfit::kBehind;
      peers_[name].heard_at = 0;
      logging::Warn("node {} at {}:{} is not connected any more", name, node.host, node.port);
    }
    if (!node.connected && connected) {
      logging::Info("node {} at {}:{} is connected", name, node.host, node.port);
    }
    node.connected = connected;
    const bool suspected = name != name_ && events_.suspected && events_.suspected(node.id);
    changed_ = changed_ || suspected != node.suspected;
    node.suspected = suspected;
  }
  if (now_ms_ - last_round_ms_ >= kAnnounceEveryMs) {
    last_round_ms_ = now_ms_;
    DropStrangers();
    MaybePropose();
    ResendProposal();
    ReadCommitted();
    Control();
    PassOn();
    TellOfTrouble();
    announce_soon_ = true;
  }
  if (announce_soon_) Announce();
  MoveLeaders();
  if (changed_) Rebuild();
}

// Who came and went and was never taken in.
void Cluster::DropStrangers() {
  if (!registry_) return;
  std::erase_if(nodes_, [&](const auto& entry) {
    const auto& [name, node] = entry;
    if (name == name_ || node.connected || registry_->Find(std::string_view(name))) return false;
    if (now_ms_ - peers_[name].disconnected_ms < kStrangerKeptMs) return false;
    peers_.erase(name);
    return true;
  });
}

// It led, and its host is closed: nobody leads until another does.
bool Cluster::IsLostHere(uint32_t partition) const {
  return std::any_of(lost_.begin(), lost_.end(),
                     [&](const LostReplica& lost) { return lost.partition == partition; });
}

void Cluster::Announce() {
  announce_soon_ = false;
  const ClusterNode& self = nodes_.at(name_);
  Announcement announcement;
  announcement.features = events_.features;
  announcement.cluster = registry_ ? registry_->cluster_id : "";
  announcement.call_format = self.call_format;
  announcement.node = name_;
  announcement.port = self.port;
  announcement.tls_port = self.tls_port;
  announcement.sentinel_port = self.sentinel_port;
  announcement.bus_port = self.bus_port;
  announcement.ip = settings_.cluster_announce_ip;
  announcement.hostname = self.hostname;
  announcement.zone = self.zone;
  announcement.unfit = self.unfit;
  announcement.memory_level = self.memory_level;
  announcement.election_timeout_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  announcement.registry = registry_ ? registry_->revision : 0;
  lost_ = events_.lost();
  announcement.lost = lost_;
  if (events_.stranded) announcement.stranded = events_.stranded();
  if (events_.replicas) announcement.replicas = events_.replicas();
  if (events_.documents) announcement.documents = events_.documents();
  for (const auto& [name, until_ms] : forget_) announcement.forget.push_back(name);
  for (const auto& [name, until_ms] : drain_) announcement.drain.push_back(name);
  for (const auto& [name, until_ms] : undrain_) announcement.undrain.push_back(name);
  for (const auto& [name, node] : nodes_) {
    if (registry_ || name == name_ || !node.connected || node.host.empty()) continue;
    announcement.knows.push_back({name, {node.host, static_cast<uint16_t>(node.bus_port)}});
  }
  const auto lead = [&](uint32_t partition, const PartitionPlacement& place) {
    if (place.leader != self.id || IsLostHere(partition)) return;
    const auto settled = own_settled_.find(partition);
    const bool known = settled != own_settled_.end() && settled->second.term == place.term;
    announcement.leads.push_back({partition, place.term, known ? settled->second.settled : 0});
  };
  for (uint32_t id = 0; id < places_.size(); ++id) lead(id, places_[id]);
  if (registry_) lead(kControlGroup, control_);
  for (const Leadership& own : announcement.leads) {
    if (own.settled != 0) events_.settled(own.partition, own.settled);
  }
  events_.announce(announcement);
}

void Cluster::Rebuild() {
  changed_ = false;
  auto topology = std::make_shared<Topology>();
  topology->cluster_enabled = true;
  topology->formed = formed();
  if (registry_) topology->cluster_id = registry_->cluster_id;
  topology->self = self();
  for (const auto& [name, node] : nodes_) {
    if (registry_ && name != name_ && !registry_->IsMember(name)) continue;
    topology->nodes.push_back(node);
  }
  topology->partitions = places_;
  topology->control = control_;
  // Who does not answer is not named: commands wait for whom the others elect, or for its return.
  const auto leave_out = [&](PartitionPlacement& place) {
    const ClusterNode* leader = topology->Find(place.leader);
    if (leader != nullptr && leader->suspected) place.leader = raft::kNobody;
  };
  std::for_each(topology->partitions.begin(), topology->partitions.end(), leave_out);
  leave_out(topology->control);
  for (const PartitionPlacement& place : places_)
    topology->epoch = std::max(topology->epoch, place.term);
  events_.publish(std::move(topology));
}

}  // namespace server
