#include "server/cluster/cluster.h"

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "server/cluster/healing/absent_members.h"
#include "server/cluster/memory/memory_level.h"
#include "server/cluster/placement/home_rules.h"
#include "server/cluster/placement/sizing.h"
#include "server/platform/logging/logging.h"

namespace server {

Cluster::Cluster(const Settings& settings, const std::string& name, std::string new_cluster_id,
                 std::optional<Registry> known, Events events)
    : settings_(settings),
      events_(std::move(events)),
      sync_(name, std::move(known), events_, [this] { OnRegistryChanged(); }),
      nodes_(settings, name, sync_.registry(), events_),
      leaders_(nodes_.self().id),
      outages_(settings, sync_.registry(), nodes_, leaders_),
      facts_(settings, nodes_, leaders_, requests_, outages_, slots_, events_),
      bootstrap_(settings, std::move(new_cluster_id), nodes_, events_),
      control_(nodes_.self().id, sync_, facts_, events_),
      healer_(settings, sync_.registry(), nodes_, facts_, events_),
      balancer_(settings, nodes_, leaders_, events_),
      announcer_(settings, nodes_, leaders_, requests_, slots_, events_) {
  if (formed()) OnRegistryChanged();
}

void Cluster::OnAnnouncement(const Announcement& announcement, int64_t wall_ms,
                             const std::string& from) {
  const NodeTable::Update update = nodes_.OnAnnouncement(announcement, wall_ms, from);
  if (update == NodeTable::Update::kNone) return;
  if (update == NodeTable::Update::kTopology) topology_changed_ = true;
  if (!formed() || !registry()->IsMember(announcement.node)) return;
  const raft::NodeId node = *NodeIdOf(announcement.node);
  for (const Leadership& lead : announcement.leads) {
    if (!registry()->IsKnownAt(lead.partition, announcement.registry)) continue;
    RecordLeader(lead.partition, node, lead.term);
    // Ignore a deposed leader. Its successor may have added back a replica that it removed.
    const PartitionPlacement* group = leaders_.Find(lead.partition);
    if (group == nullptr || group->term != lead.term || group->leader != node) continue;
    events_.settled(lead.partition, lead.settled);
  }
  if (CompleteMoves(announcement)) PublishTopology();
}

bool Cluster::CompleteMoves(const Announcement& announcement) {
  // The source may restart without a fenced node, and then keeps its slots.
  if (registry()->healing.fenced.contains(*NodeIdOf(announcement.node))) return false;
  bool changed = false;
  for (const discovery::SlotEpoch epoch : announcement.moved)
    changed = slots_.OnDecided(epoch) || changed;
  return changed;
}

void Cluster::OnSlotsMoved(discovery::SlotEpoch epoch) {
  if (!slots_.OnDecided(epoch)) return;
  announcer_.Announce(registry());
  PublishTopology();
}

void Cluster::SetMeasures(NodeMeasures measures) {
  if (slots_.SetMeasures(std::move(measures))) announce_soon_ = true;
}

void Cluster::OnReached(const Announcement& announcement, const std::string& host,
                        int64_t wall_ms) {
  if (nodes_.OnReached(announcement, host)) topology_changed_ = true;
  OnAnnouncement(announcement, wall_ms);
}

void Cluster::OnFrame(const std::string& from, PeerFrame kind, std::string_view payload) {
  if (kind == PeerFrame::kRegistry) return sync_.OnCommitted(payload);
  if (kind == PeerFrame::kLease && formed() && registry()->IsMember(from))
    healer_.lease().OnFrame(*NodeIdOf(from), payload);
  if (formed()) return;
  if (kind == PeerFrame::kPrepare) bootstrap_.OnPrepare(from, payload, now_ms_);
  if (kind == PeerFrame::kPrepared) FormIfAgreed(bootstrap_.OnPrepared(from, payload, now_ms_));
}

void Cluster::OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  leaders_.OnLocalReport(partition, NodeOf(leader), term);
  // A replica from before a group's recovery may have a higher term, which would hide the leader.
  const GroupPlacement* placement = formed() ? registry()->PlacementOf(partition) : nullptr;
  if (placement != nullptr && placement->recreated != raft::kNobody) {
    const bool left_behind = leader == raft::kNobody && !leaders_.LeadsHere(partition) &&
                             placement->ReplicaOn(nodes_.self().id) == raft::kNobody;
    if (left_behind || registry()->IsRemoved(nodes_.self().id)) return;
  }
  RecordLeader(partition, leader, term);
}

void Cluster::RecordLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  const LeaderTable::Update update = leaders_.OnLeader(partition, NodeOf(leader), term);
  if (update == LeaderTable::Update::kNone) return;
  topology_changed_ = true;
  if (update != LeaderTable::Update::kOther) announce_soon_ = true;
  if (update == LeaderTable::Update::kLeadsHere) balancer_.OnElected(partition, now_ms_);
}

void Cluster::OnOwnSettled(uint32_t partition, raft::Term term, uint64_t revision) {
  if (leaders_.OnOwnSettled({partition, term, revision})) announce_soon_ = true;
}

void Cluster::Tick(uint64_t monotonic_ms, int64_t wall_ms) {
  now_ms_ = monotonic_ms;
  if (nodes_.PollConnections(now_ms_)) topology_changed_ = true;
  const bool healed_with_misses = nodes_.healing_policy().with_misses;
  if (formed() && healer_.Tick(now_ms_, wall_ms)) announce_soon_ = true;
  if (nodes_.healing_policy().with_misses != healed_with_misses) topology_changed_ = true;
  if (now_ms_ - last_round_ms_ >= kAnnounceEveryMs) RunRound();
  if (std::exchange(announce_soon_, false)) announcer_.Announce(registry());
  if (formed()) balancer_.Tick(*registry(), slots_.measures().client_rate, now_ms_);
  if (std::exchange(topology_changed_, false)) PublishTopology();
}

void Cluster::RunRound() {
  last_round_ms_ = now_ms_;
  announce_soon_ = true;
  nodes_.DropAbsentNonMembers();
  if (!formed()) FormIfAgreed(bootstrap_.Tick(now_ms_));
  if (formed()) sync_.ReadControlGroup();
  outages_.Tick(now_ms_);
  if (!formed()) return;
  for (const Leadership& lead : leaders_.Review(nodes_, *registry())) {
    topology_changed_ = true;
    events_.settled(lead.partition, lead.settled);
  }
  requests_.DropFinished(*registry(), now_ms_);
  for (const std::string& name : requests_.Names(RequestKind::kGiveUp)) {
    const ClusterNode* node = nodes_.Find(*NodeIdOf(name));
    if (node != nullptr && node->connected) requests_.Cancel(RequestKind::kGiveUp, name);
  }
  ChooseWeighedPatterns();
  control_.Tick(now_ms_);
  sync_.SendToOutdated(nodes_);
}

void Cluster::ChooseWeighedPatterns() {
  const bool may_weigh = (settings_.one_redis() && slots_.map().partitions() > 1) ||
                         !slots_.map().home().rules.empty();
  std::vector<std::string> patterns;
  if (may_weigh) patterns = PatternsToWeigh(*registry(), Facts());
  if (patterns != weighed_patterns_) topology_changed_ = true;
  weighed_patterns_ = std::move(patterns);
}

void Cluster::FormIfAgreed(const std::optional<Registry>& agreed) {
  assert(!formed());  // A cluster forms once.
  if (agreed && sync_.Adopt(*agreed)) sync_.SendToOutdated(nodes_);
}

void Cluster::OnRegistryChanged() {
  const Registry& adopted = *registry();
  leaders_.SetRegistry(adopted);
  nodes_.OnRegistryChanged();
  requests_.OnRegistry(adopted);
  const discovery::PartitionMap before = slots_.map();
  slots_.SetRegistryMap(adopted.map);
  for (const auto& [name, entry] : nodes_.entries()) {
    if (!entry.announced.moved.empty() && adopted.IsMember(name)) CompleteMoves(entry.announced);
  }
  WarnOfIdleNodes();
  topology_changed_ = announce_soon_ = true;
  logging::Info("cluster {} revision={} nodes={} partitions={} protocol={}", adopted.cluster_id,
                adopted.revision, adopted.nodes.size(), adopted.placements.size(),
                adopted.protocol_version);
  if (LacksFeatures(adopted.protocol_version)) {
    logging::Warn(
        "this node serves no clients until its cluster has adopted {}. If that lasts, start all "
        "members with 0.4.0 or later, or remove the missing ones with CLUSTER FORGET on a node of "
        "0.4.0",
        adopted.missing_features);
  }
  if (const std::string& name = nodes_.self().name; !adopted.IsMember(name)) {
    logging::Warn(
        "node {} is no member of its cluster any more: to use it again, start it with an empty dir",
        name);
  }
  const bool map_changed = published_formed_ && slots_.map() != before;
  // A move may be decided within milliseconds, and only a node that knows of it can complete it.
  if (map_changed && !adopted.map.moves().empty() && events_.control_leader())
    sync_.SendToAll(nodes_);
  // A new group must not open under the map or the revision of the group that had its id.
  if (published_formed_) PublishTopology();
  events_.adopted(adopted);
  healer_.lease().OnRegistryChanged();
}

void Cluster::WarnOfIdleNodes() {
  const size_t idle = NodesLeadingNothing(*registry());
  if (std::exchange(idle_nodes_, idle) == idle || idle == 0) return;
  logging::Warn(
      "{} nodes lead nothing, because the cluster has {} partitions: see CLUSTER PARTITIONS", idle,
      WantedPartitions(*registry()));
}

void Cluster::PublishTopology() {
  auto topology = std::make_shared<Topology>();
  topology->cluster_enabled = true;
  topology->formed = published_formed_ = formed();
  if (formed()) topology->cluster_id = registry()->cluster_id;
  if (formed()) topology->revision = registry()->revision;
  if (formed()) topology->protocol_version = registry()->protocol_version;
  topology->self = nodes_.self().id;
  for (const auto& [name, entry] : nodes_.entries()) {
    if (formed() && name != nodes_.self().name && !registry()->IsMember(name)) continue;
    topology->nodes.push_back(entry.node);
  }
  topology->partitions = leaders_.partitions();
  topology->map = slots_.map();
  topology->wants_census = formed() && WantsCensus(*registry());
  topology->weighed_patterns = weighed_patterns_;
  topology->heals_with_misses = nodes_.healing_policy().with_misses;
  topology->control = leaders_.control();
  // Hide a suspected leader, so that commands wait until it returns or another is elected.
  const auto hide_suspected = [&](PartitionPlacement& group) {
    const ClusterNode* leader = topology->Find(group.leader);
    if (leader != nullptr && leader->suspected) group.leader = raft::kNobody;
  };
  hide_suspected(topology->control);
  for (PartitionPlacement& group : topology->partitions) {
    hide_suspected(group);
    topology->epoch = std::max(topology->epoch, group.term);
  }
  topology->epoch += topology->map.version();
  events_.publish(std::move(topology));
}

std::optional<std::string> Cluster::AddRequest(RequestKind kind, std::string_view name) {
  if (!registry()->IsMember(nodes_.self().name)) return "This node is no member";
  if (auto why = requests_.Add(kind, name, now_ms_)) return why;
  announce_soon_ = true;
  return std::nullopt;
}

// A refusal also withdraws the same request from earlier, which would otherwise take effect after
// the operator has read that nothing happens.
std::optional<std::string> Cluster::AddUnlessRefused(RequestKind kind, std::string_view name,
                                                     std::optional<std::string> refusal) {
  if (!refusal) return AddRequest(kind, name);
  if (requests_.Cancel(kind, name)) announce_soon_ = true;
  return refusal;
}

std::optional<std::string> Cluster::Forget(std::string_view name) {
  if (!formed()) return "The cluster is not formed";
  return AddUnlessRefused(RequestKind::kForget, name, WhyNotForget(*registry(), Facts(), name));
}

std::expected<std::string, std::string> Cluster::GiveUp(const std::vector<std::string>& names) {
  if (!formed()) return std::unexpected<std::string>("The cluster is not formed");
  if (!registry()->IsMember(nodes_.self().name))
    return std::unexpected<std::string>("This node is no member");
  if (auto why = WhyNotGiveUp(*registry(), Facts(), names)) return std::unexpected(*why);
  const std::string loss = DescribeLoss(*registry(), Facts(), names);
  for (const std::string& name : names) AddRequest(RequestKind::kGiveUp, name);
  logging::Warn("an operator gives up {} nodes: {}", names.size(), loss);
  return loss;
}

std::optional<std::string> Cluster::Drain(std::string_view name) {
  if (!formed()) return "The cluster is not formed";
  const RegistryNode* node = registry()->Find(name);
  requests_.Cancel(RequestKind::kUndrain, name);
  if (node != nullptr && node->state == RegistryNode::State::kDraining) return std::nullopt;
  return AddUnlessRefused(RequestKind::kDrain, name, WhyNotDrain(*registry(), Facts(), name));
}

std::optional<std::string> Cluster::Undrain(std::string_view name) {
  if (!formed()) return "The cluster is not formed";
  const RegistryNode* node = registry()->Find(name);
  const bool asked = requests_.Cancel(RequestKind::kDrain, name);
  if (node == nullptr) return "Unknown node " + std::string(name);
  if (node->state != RegistryNode::State::kDraining) {
    if (asked) return std::nullopt;
    return "The node is not being drained";
  }
  // A drained node has no replicas to move, so only the control group matters.
  if (auto why = WhyReplicasCannotMove(*registry(), Facts(), raft::kNobody)) return why;
  return AddRequest(RequestKind::kUndrain, name);
}

Cluster::Drained Cluster::IsDrained(std::string_view name) const {
  if (!formed()) return Drained::kCancelled;
  const RegistryNode* node = registry()->Find(name);
  if (requests_.Contains(RequestKind::kUndrain, name) || node == nullptr)
    return Drained::kCancelled;
  if (node->state == RegistryNode::State::kActive || node->state == RegistryNode::State::kDead) {
    return requests_.Contains(RequestKind::kDrain, name) ? Drained::kNotYet : Drained::kCancelled;
  }
  // A node that was forgotten during the drain is leaving or removed, and is emptied as well.
  if (!server::IsDrained(*registry(), Facts(), name)) return Drained::kNotYet;
  if (name == nodes_.self().name) {
    return events_.replicas && events_.replicas() != 0 ? Drained::kNotYet : Drained::kYes;
  }
  const auto peer = nodes_.entries().find(node->name);
  if (peer == nodes_.entries().end() || !peer->second.node.connected) return Drained::kYes;
  // The peer's replica count is final only once it has the current registry.
  const Announcement& announced = peer->second.announced;
  const bool wiped = announced.registry >= registry()->revision && announced.replicas == 0;
  return wiped ? Drained::kYes : Drained::kNotYet;
}

RebalanceProgress Cluster::Progress() const {
  return formed() ? control_.Progress(now_ms_) : RebalanceProgress();
}

std::optional<std::string> Cluster::Resize(const ResizeRequest& request) {
  if (!formed()) return "The cluster is not formed";
  if (!registry()->IsMember(nodes_.self().name)) return "This node is no member";
  if (resizing()) return "Another such request is under way";
  if (auto why = WhyNotResize(*registry(), Facts(), request)) return why;
  requests_.Resize(request, *registry(), now_ms_);
  announce_soon_ = true;
  return std::nullopt;
}

const ResizeProgress& Cluster::SlotProgress() const {
  const FactCollector::Collected& collected = facts_.Collect(*registry(), now_ms_);
  if (std::exchange(slot_progress_version_, collected.version) != collected.version)
    slot_progress_ = ResizeProgressOf(*registry(), collected.facts);
  return slot_progress_;
}

void Cluster::SetUnfit(Unfit unfit) {
  const Unfit before = nodes_.self().unfit;
  if (!nodes_.SetUnfit(unfit)) return;
  if (ShedsLeaderships(unfit)) {
    logging::Warn("this node had better not lead: {}", WordOf(unfit));
  } else if (ShedsLeaderships(before)) {
    logging::Info("this node may lead again: it was {}", WordOf(before));
  }
  topology_changed_ = announce_soon_ = true;
}

void Cluster::SetMemory(const MemoryShares& memory) {
  if (announcer_.SetMemory(memory)) announce_soon_ = true;
  const uint64_t rounded =
      memory.budget == 0 ? 0 : RoundedMemoryLevel(memory.budget, nodes_.self().memory_level);
  if (nodes_.SetMemoryLevel(rounded)) topology_changed_ = true;
}

bool Cluster::KnowsLeaders() const {
  const std::vector<PartitionPlacement>& groups = leaders_.partitions();
  const size_t with_slots = std::min<size_t>(groups.size(), slots_.map().partitions());
  return std::ranges::all_of(
      std::span(groups).first(with_slots), [this](const PartitionPlacement& group) {
        const ClusterNode* leader = nodes_.Find(group.leader);
        return leader != nullptr && (leader->id == nodes_.self().id || leader->has_address());
      });
}

size_t Cluster::UnsettledPartitions() const {
  return formed() ? facts_.Collect(*registry(), now_ms_).unsettled_partitions : 0;
}

}  // namespace server
