// Cluster: the registry, from the control group to every node, and its edits.
#include <algorithm>

#include "server/cluster/cluster.h"
#include "server/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kSendEveryMs = 500;      // To one node.
constexpr uint64_t kOthersSendMs = 2000;    // Who has no part in the control group helps later.
constexpr uint64_t kEditMs = 5000;          // Then its outcome is read from the registry.
constexpr uint64_t kLeaderlessMs = 10'000;  // Elections take less.
constexpr size_t kToldMax = 1000;

}  // namespace

void Cluster::OnRegistry(std::string_view payload) {
  const std::optional<Registry> registry = DecodeRegistry(payload);
  if (!registry) return;
  if (registry_ && (registry->cluster_id != registry_->cluster_id ||
                    registry->revision <= registry_->revision)) {
    return;
  }
  if (!registry_ && !registry->IsMember(name_)) return;
  Adopt(*registry);
}

bool Cluster::Adopt(const Registry& registry) {
  // Kept first, then acted on: after a restart this node knows no less than it did.
  if (!events_.save(registry)) return false;
  Use(registry);
  return true;
}

void Cluster::Use(const Registry& registry) {
  proposal_.reset();
  places_.resize(registry.places.size());
  leads_since_ms_.resize(registry.places.size());
  for (uint32_t id = 0; id < places_.size(); ++id) {
    places_[id].replicas = registry.NodesOf(id);
    // A group that is born again may begin with terms that its former life has used.
    const raft::NodeId reborn = registry.places[id].reborn;
    const bool before = registry_ && registry_->places[id].reborn == reborn;
    if (reborn == raft::kNobody || before) continue;
    places_[id].leader = raft::kNobody;
    places_[id].term = 0;
    own_settled_.erase(id);
  }
  registry_ = registry;
  control_.replicas = registry.NodesOf(kControlGroup);
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kRemoved) continue;
    ClusterNode& known = NodeNamed(node.name);
    if (node.name != name_) known.zone = node.zone;
  }
  // Those of another cluster were of interest only while this node had none.
  for (auto& [name, peer] : peers_) {
    if (IsStranger(peer.said)) nodes_.erase(name);
    const bool behind = peer.said.registry < registry.revision;
    peer.behind_ms = behind ? std::max<uint64_t>(now_ms_, 1) : 0;
  }
  std::erase_if(peers_, [&](const auto& entry) { return !nodes_.contains(entry.first); });
  changed_ = announce_soon_ = true;
  logging::Info("cluster {} revision={} nodes={} partitions={}", registry.cluster_id,
                registry.revision, registry.nodes.size(), places_.size());
  if (!registry.IsMember(name_)) {
    logging::Warn("node {} is no member of its cluster any more; its data may be removed", name_);
  }
  events_.adopted(*registry_);
}

// To whoever says that its own is older. Whoever is listed and knows no cluster yet gets it too.
void Cluster::PassOn() {
  if (!registry_) return;
  std::string text;
  // At first only those who formed the cluster know who they are.
  const bool first =
      registry_->revision == 1 || registry_->control.ReplicaOn(self()) != raft::kNobody;
  for (auto& [name, peer] : peers_) {
    const RegistryNode* listed = registry_->Find(std::string_view(name));
    if (listed == nullptr || peer.said.node.empty() || peer.behind_ms == 0) continue;
    if (!first && now_ms_ - peer.behind_ms < kOthersSendMs) continue;
    if (peer.sent_ms != 0 && now_ms_ - peer.sent_ms < kSendEveryMs) continue;
    peer.sent_ms = now_ms_;
    if (text.empty()) text = Encode(*registry_);
    events_.send(listed->id(), PeerFrame::kRegistry, text);
  }
}

// What the control group has committed, where a member of it lives.
void Cluster::ReadCommitted() {
  if (!registry_ || registry_->control.ReplicaOn(self()) == raft::kNobody) return;
  events_.read_registry([this, alive = alive_](const std::optional<std::string>& text) {
    if (!*alive || !text || text->empty() || *text == last_read_) return;
    OnRegistry(*text);
    if (const auto read = RevisionOf(*text); read <= registry_->revision) last_read_ = *text;
  });
}

std::string Cluster::StableNameOf(const ClusterNode& node) const {
  const std::string& host = node.hostname.empty() ? node.host : node.hostname;
  return host.empty() ? "" : host + ":" + std::to_string(node.bus_port);
}

ControlFacts Cluster::Facts() const {
  ControlFacts facts;
  std::map<uint32_t, Leadership> leads;
  const auto heard = [&](const Leadership& lead) {
    Leadership& newest = leads[lead.partition];
    if (lead.term >= newest.term) newest = lead;
  };
  for (const auto& [name, node] : nodes_) {
    NodeFacts own{.name = name,
                  .cluster = registry_ ? registry_->cluster_id : "",
                  .stable_name = StableNameOf(node),
                  .zone = node.zone,
                  .features = events_.features,
                  .connected = node.connected,
                  .gone_ms = 0,
                  .registry = registry_ ? registry_->revision : 0,
                  .lost = {},
                  .stranded = {}};
    if (name == name_) {
      own.lost = events_.lost();
      if (events_.stranded) own.stranded = events_.stranded();
      facts.nodes.push_back(std::move(own));
      continue;
    }
    const Peer& peer = peers_.at(name);
    own.connected = own.connected && !peer.said.node.empty();
    own.cluster = peer.said.cluster;
    own.features = peer.said.features;
    own.registry = peer.said.registry;
    own.lost = peer.said.lost;
    own.stranded = peer.said.stranded;
    if (!own.connected) own.gone_ms = now_ms_ - peer.disconnected_ms;
    facts.nodes.push_back(std::move(own));
    if (!node.connected) continue;
    for (const Leadership& lead : peer.said.leads) heard(lead);
    facts.forget.insert(peer.said.forget.begin(), peer.said.forget.end());
    facts.drain.insert(peer.said.drain.begin(), peer.said.drain.end());
    facts.undrain.insert(peer.said.undrain.begin(), peer.said.undrain.end());
  }
  const auto own_lead = [&](uint32_t partition, const PartitionPlacement& place) {
    if (place.leader != self() || IsLostHere(partition)) return;
    const auto settled = own_settled_.find(partition);
    const bool known = settled != own_settled_.end() && settled->second.term == place.term;
    heard({partition, place.term, known ? settled->second.settled : 0});
  };
  for (uint32_t id = 0; id < places_.size(); ++id) own_lead(id, places_[id]);
  own_lead(kControlGroup, control_);
  for (const auto& [partition, lead] : leads) facts.settled[partition] = lead.settled;
  for (const auto& [name, until_ms] : forget_) facts.forget.insert(name);
  for (const auto& [name, until_ms] : drain_) facts.drain.insert(name);
  for (const auto& [name, until_ms] : undrain_) facts.undrain.insert(name);
  facts.moves_max = static_cast<size_t>(settings_.rebalance_max_moves);
  for (uint32_t id = 0; id < leaderless_since_ms_.size(); ++id) {
    const bool long_ago =
        leaderless_since_ms_[id] != 0 && now_ms_ - leaderless_since_ms_[id] >= kLeaderlessMs;
    if (long_ago && !facts.settled.contains(id)) facts.leaderless.insert(id);
  }
  return facts;
}

// What was asked for is announced until it is seen to be done, or for so long.
void Cluster::DropRequests() {
  using State = RegistryNode::State;
  const auto drop = [&](std::map<std::string, uint64_t>& asked, auto is_open) {
    std::erase_if(asked, [&](const auto& entry) {
      const RegistryNode* node = registry_->Find(std::string_view(entry.first));
      return now_ms_ >= entry.second || node == nullptr || !is_open(node->state);
    });
  };
  drop(forget_, [](State state) { return state == State::kActive || state == State::kDraining; });
  drop(drain_, [](State state) { return state == State::kActive; });
  drop(undrain_, [](State state) { return state == State::kDraining; });
}

void Cluster::Control() {
  if (!registry_) return;
  DropRequests();
  WatchLeaders();
  if (!events_.control_leader() || now_ms_ < edit_until_ms_) return;
  ControlFacts facts = Facts();
  if (decided_at_ == registry_->revision && decided_ == facts) return;
  if (registry_->revision != target_revision_) target_ = {};
  Decision decision = Decide(*registry_, facts, target_);
  target_revision_ = decision.next ? decision.next->revision : registry_->revision;
  if (told_.size() > kToldMax) told_.clear();
  for (const std::string& event : decision.why) {
    const bool news = decision.next.has_value() || told_.insert(event).second;
    if (news) logging::Info("cluster {}: {}", registry_->cluster_id, event);
  }
  decided_at_ = decision.next ? 0 : registry_->revision;
  decided_ = std::move(facts);
  if (!decision.next) return;
  edit_until_ms_ = now_ms_ + kEditMs;
  std::string text = Encode(*decision.next);
  events_.edit_registry(registry_->revision, text, [this, alive = alive_, text](bool ok) {
    if (!*alive) return;
    edit_until_ms_ = 0;
    if (ok) return OnRegistry(text);
    target_revision_ = 0;  // Perhaps another's edit has that number.
  });
}

}  // namespace server
