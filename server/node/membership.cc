#include "server/node/membership.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "server/call/replies.h"
#include "server/cluster/membership/control_access.h"
#include "server/cluster/placement/control_ring.h"
#include "server/node/healing_events.h"
#include "server/partition/host/host_table.h"
#include "server/platform/config/growth_mode.h"
#include "server/platform/logging/logging.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kCountEveryMs = 100;

// These settings matter only when a cluster forms.
void WarnOfIgnoredSettings(const Settings& settings, const Registry& registry) {
  if (registry.sizing.serial != 0 || GrowsFromOne(settings)) return;
  const auto compare = [](const char* setting, int64_t here, size_t formed) {
    if (here == static_cast<int64_t>(formed)) return;
    logging::Warn("{} is {} here, but the cluster was formed with {}, and that is what counts",
                  setting, here, formed);
  };
  if (!settings.partitions_auto)
    compare("partitions", settings.partitions, registry.placements.size());
  compare("replication-factor", settings.replication_factor, registry.replication_factor);
}

void AddPlacement(const Registry& registry, raft::NodeId self, http::ReadyFacts& facts) {
  const RegistryNode* node = registry.Find(self);
  const bool takes_replicas = node != nullptr && node->state == RegistryNode::State::kActive;
  const size_t wanted = std::min<size_t>(registry.replication_factor, RingOf(registry).size());
  const std::set<raft::NodeId> removed = registry.RemovedNodes();
  const auto add = [&](uint32_t group) {
    const raft::NodeId replica = registry.PlacementOf(group)->ReplicaOn(self);
    if (replica != raft::kNobody) facts.placed[group] = replica;
    return replica != raft::kNobody;
  };
  add(kControlGroup);
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    if (add(id) || !takes_replicas) continue;
    const auto kept =
        std::ranges::count_if(registry.placements[id].replicas,
                              [&](raft::NodeId other) { return !removed.contains(NodeOf(other)); });
    facts.short_partitions += static_cast<size_t>(kept) < wanted;
  }
}

// Whether two host names differ only in the names of their pods.
bool AreSiblings(std::string_view one, std::string_view other) {
  const size_t dot = one.find('.');
  const size_t other_dot = other.find('.');
  return dot != std::string_view::npos && other_dot != std::string_view::npos &&
         one.substr(dot) == other.substr(other_dot);
}

bool AllGroupsLed(const Topology& topology) {
  const auto is_led = [](const PartitionPlacement& group) { return group.leader != raft::kNobody; };
  return topology.formed && is_led(topology.control) &&
         std::ranges::all_of(topology.partitions, is_led);
}

// Two nodes that have both moved may not find each other for long, so the peers are asked too.
bool MayBeAlive(const NodeTable& nodes, const ClusterNode& member) {
  if (member.connected) return !member.suspected;
  bool has_witness = false;
  for (const auto& [name, peer] : nodes.entries()) {
    if (!peer.node.connected || peer.node.suspected || peer.announced.cluster.empty()) continue;
    if (!std::ranges::binary_search(peer.announced.absent, member.name)) return true;
    has_witness = true;
  }
  return !has_witness && !std::ranges::binary_search(nodes.AbsentMembers(), member.name);
}

// Each shard dials each peer, and so does the stand-in. Probes subtracts the links that are up.
void AddPeers(const NodeTable& nodes, size_t shards, http::ReadyFacts& facts) {
  facts.refuses_to_lead = nodes.self().unfit == Unfit::kBehind;
  for (const auto& [name, peer] : nodes.entries()) {
    if (name == nodes.self().name || !facts.expected.contains(name)) continue;
    if (!MayBeAlive(nodes, peer.node)) continue;
    facts.missing_links[peer.node.id] = {.outgoing = shards,
                                         .inbound = peer.announced.measures.threads + size_t{1}};
  }
}

}  // namespace

bool ElectionHold::Start() {
  const uint64_t before_ms = storage_.meta().election_timeout_ms;
  const auto own_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  if (before_ms > own_ms) {
    logging::Info("election-timeout-ms was {} and is {}: for the first {} ms no replica here votes",
                  before_ms, own_ms, before_ms);
    hold_ms_ = before_ms;
    for (const auto& shard : shards_) shard->peers().set_out_of_elections(true);
  }
  return before_ms >= own_ms || SaveTimeout();
}

void ElectionHold::Tick(uint64_t now_ms) {
  if (!active()) return;
  if (end_ms_ == 0) end_ms_ = now_ms + hold_ms_;
  if (now_ms < end_ms_) return;
  hold_ms_ = 0;
  shards_.OnAll([](Shard& shard) { shard.peers().set_out_of_elections(false); });
  SaveTimeout();  // If this fails, the next start waits again.
}

bool ElectionHold::SaveTimeout() {
  storage::NodeMeta changed = storage_.meta();
  changed.election_timeout_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  return storage_.SaveMeta(changed);
}

Unfit NodeLoad::UpdateFitness(uint64_t now_ms, bool stopping, bool lacks_disk) {
  // A long command would take as long on any other node.
  const uint64_t excuse = shards_.shared().busy.busy(now_ms) ? SlowClock::kSlowdown : 1;
  const bool disk_full = lacks_disk || shards_.Max(&ShardStats::disk_is_full) != 0;
  return fitness_.Update(now_ms, {.stopping = stopping,
                                  .to_apply = shards_.Max(&ShardStats::entries_to_apply),
                                  .disk_full = disk_full,
                                  .write_ms = shards_.Max(&ShardStats::log_write_ms),
                                  .iteration_ms = shards_.Max(&ShardStats::iteration_ms) / excuse});
}

bool Membership::Start(const Growth& growth) {
  if (!addresses_.Start(storage_.self())) return false;
  const storage::NodeMeta& meta = storage_.meta();
  std::optional<Registry> known;
  if (!meta.cluster.empty()) {
    known = DecodeRegistry(meta.cluster);
    if (!known) {
      logging::Error("{}: {}", storage_.path(), WhyNotARegistry(meta.cluster));
      return false;
    }
  } else if (storage_.HasDataOfSingleServer()) {
    // A node stores nothing before it is a member. As partition 0, these keys would be unreachable,
    // and their log could replace entries that the cluster has committed.
    logging::Error("{}", WhyNotJoinWithData(storage_.path()));
    return false;
  } else if (GrowsFromOne(settings_) && !growth.Save(storage_.path())) {
    return false;
  }
  access_.Start(growth.terms(), known.has_value(), storage_.path());
  if (!election_hold_.Start() || !replicas_.MakeKeeper()) return false;
  cluster_ = std::make_unique<Cluster>(settings_, meta.node_id, RandomName(), std::move(known),
                                       MakeEvents());
  replicas_.keeper()->Start();
  cluster_->Tick(0, 0);
  // With `bind ""` clients use only the Unix socket, but peers still need TCP.
  const std::vector<std::string> everywhere = {"*", "-::*"};
  const std::vector<std::string>& hosts = settings_.bind.empty() ? everywhere : settings_.bind;
  for (const auto& shard : shards_) {
    if (!shard->peers().Start(hosts, static_cast<int>(settings_.cluster_port))) return false;
  }
  for (const discovery::Endpoint& member : growth.terms().members) addresses_.Add(member);
  addresses_.AddSelf(growth.terms().caller);
  return true;
}

void Membership::Stop() {
  addresses_.Stop();
  cluster_.reset();
}

void Membership::Tick(uint64_t now_ms, bool lacks_disk) {
  if (!cluster_) return;
  access_.Tick(registry());
  addresses_.Tick(now_ms, cluster_->registry());
  const Unfit unfit = load_.UpdateFitness(now_ms, shutdown_.irrevocable(), lacks_disk);
  // Clients are sent to leaders, so a node must not be given a leadership before they reach it.
  const bool serves = formed() && !AwaitsFeatures() && definitions_.known() && listening_ &&
                      !addresses_.AwaitsOwnName();
  cluster_->SetUnfit(serves ? unfit : std::max(unfit, Unfit::kBehind));
  liveness_.Tick(now_ms);
  cluster_->Tick(now_ms, shards_[0].state().time.wall_ms);
  replicas_.keeper()->Tick(now_ms);
  election_hold_.Tick(now_ms);
  if (now_ms - counted_ms_ < kCountEveryMs) return;
  counted_ms_ = now_ms;
  lost_replicas_ = replicas_.keeper()->lost().size();
  unsettled_groups_ = cluster_->UnsettledPartitions();
  healing_ = cluster_->healer().status();
}

bool Membership::idle() const {
  if (!cluster_) return true;
  return all_groups_led_ && lost_replicas_ == 0 && unsettled_groups_ == 0 &&
         !election_hold_.active() && cluster_->next_tick_ms() != 0;
}

// A stranded replica may still count on the vote of one that was removed from here and wiped. Its
// group would then wait for ever, instead of recovering from the loss of its majority.
std::vector<LostReplica> Membership::LostReplicas() const {
  using Record = ReplicaKeeper::Record;
  std::vector<LostReplica> lost = replicas_.keeper()->lost();
  if (stranded_.empty() || registry() == nullptr) return lost;
  std::set<uint32_t> groups;
  for (const auto& [node, replicas] : stranded_) {
    for (const StrandedReplica& replica : replicas) {
      if (replica.what.last != kUnknownPosition) groups.insert(replica.partition);
    }
  }
  for (const Record& record : replicas_.keeper()->records()) groups.erase(record.partition);
  for (const uint32_t id : groups) {
    const GroupPlacement* placement = registry()->PlacementOf(id);
    if (placement == nullptr || placement->ReplicaOn(storage_.self()) != raft::kNobody) continue;
    for (const raft::NodeId replica : placement->past) {
      if (NodeOf(replica) == storage_.self()) lost.push_back({id, GenerationOf(replica), {}});
    }
  }
  return lost;
}

void Membership::OnAnnouncement(const Announcement& announcement, const std::string& from) {
  stranded_.erase(announcement.node);
  if (!announcement.stranded.empty() && IsMember(announcement.node))
    stranded_[announcement.node] = announcement.stranded;
  addresses_.OnAnnouncement(announcement, from);
  if (cluster_) cluster_->OnAnnouncement(announcement, shards_[0].state().time.wall_ms, from);
  if (!IsMember(announcement.node)) return;
  definitions_.OnAnnounced(*NodeIdOf(announcement.node), announcement.definitions);
  admissions_.OnAnnouncement(announcement);
}

void Membership::OnForeignNode(const Announcement& announcement, const std::string& host) {
  logging::Warn("node {} at {} belongs to another cluster, {}, and is refused; who has named it?",
                announcement.node, host, announcement.cluster);
  if (!IsLonePod() || !AreSiblings(settings_.cluster_announce_hostname, announcement.hostname))
    return;
  shutdown_.Abort(announcement.hostname +
                  " belongs to another cluster of this StatefulSet: delete this pod's volume to "
                  "join that one, or the other pods' volumes to keep this one");
}

bool Membership::IsLonePod() const {
  return settings_.discovery == DiscoveryKind::kDns && GrowsFromOne(settings_) &&
         registry() != nullptr && registry()->nodes.size() == 1;
}

// A pod that founds a cluster alone must know that no other pod has one. DNS must be recent enough
// to list this pod, and every pod that it lists must have answered.
bool Membership::MayFound() const {
  if (!addresses_.AllTried() || access_.IsShutOut()) return false;
  if (!GrowsFromOne(settings_)) return true;
  const ClusterNode* self = topology_ ? topology_->Find(storage_.self()) : nullptr;
  if (self == nullptr || self->host.empty()) return false;
  const auto reached = std::ranges::count_if(topology_->nodes, &ClusterNode::connected);
  return static_cast<size_t>(reached) >= addresses_.endpoint_count();
}

std::string Membership::Admit(const MembershipApi::Applicant& applicant) {
  if (!IsMember(storage_.node_id()) || !definitions_.known())
    return commands::ErrorReply("TRYAGAIN This node is no member of a cluster");
  return admissions_.Answer(applicant, access_.KeysForNewNode());
}

void Membership::OnDefinitionsKnown() {
  if (topology_) PublishTopology(topology_);
}

void Membership::OnDefinitionsChanged() {
  if (cluster_) cluster_->AnnounceSoon();
}

http::ReadyFacts Membership::ReadyFacts() const {
  http::ReadyFacts facts;
  facts.clustered = settings_.cluster_enabled;
  if (!cluster_) return facts;
  const std::optional<Registry>& registry = cluster_->registry();
  facts.member = registry && registry->IsMember(storage_.node_id());
  facts.awaits_features = AwaitsFeatures();
  facts.is_shut_out = access_.IsShutOut();
  facts.lacks_dns = settings_.discovery == DiscoveryKind::kDns && addresses_.endpoint_count() == 0;
  facts.lost_replicas = replicas_.keeper()->lost().size();
  for (const ClusterNode& node : shards_[0].state().topology->nodes) {
    const bool counts = !registry || registry->IsMember(node.name);
    if (counts && node.connected) facts.connected.insert(node.name);
  }
  if (!registry) {
    facts.expected_count = static_cast<size_t>(std::max<int64_t>(settings_.bootstrap_expect, 1));
    return facts;
  }
  for (const RegistryNode& node : registry->nodes) {
    if (registry->IsMember(node.name)) facts.expected.insert(node.name);
  }
  facts.expected_count = facts.expected.size();
  const Topology& topology = *shards_[0].state().topology;
  const auto is_connected = [&topology](raft::NodeId id) {
    const ClusterNode* node = topology.Find(id);
    return node != nullptr && node->connected;
  };
  const std::vector<raft::NodeId>& voters = topology.control.replicas;
  const bool lacks_lease = registry->healing.leases_since != 0 &&
                           2 * std::ranges::count_if(voters, is_connected) <= std::ssize(voters);
  facts.knows_leader = !lacks_lease && std::ranges::any_of(topology.partitions, is_connected,
                                                           &PartitionPlacement::leader);
  facts.dead_count = static_cast<size_t>(
      std::ranges::count(registry->nodes, RegistryNode::State::kDead, &RegistryNode::state));
  facts.is_redundant = facts.expected_count < registry->replication_factor ||
                       cluster_->healer().status().under_replicated == 0;
  facts.is_settled = cluster_->healer().AreReplicasFilled();
  AddPeers(cluster_->nodes(), shards_.size(), facts);
  AddPlacement(*registry, storage_.self(), facts);
  if (settings_.rebalance_max_moves == 0) facts.short_partitions = 0;  // They get no replicas.
  return facts;
}

ClusterEvents Membership::MakeEvents() {
  Shard& home = shards_[0];
  ClusterEvents events;
  events.send = [&home](raft::NodeId to, PeerFrame kind, std::string_view payload) {
    home.peers().Send(to, kind, payload);
  };
  events.save = [this](const Registry& registry) { return Save(registry); };
  events.adopted = [this](const Registry& registry) { Adopt(registry); };
  events.publish = [this](TopologyPtr topology) { PublishTopology(std::move(topology)); };
  events.announce = [this](const Announcement& announcement) { Announce(announcement); };
  events.may_found = [this] { return MayFound(); };
  events.connected = [&home](raft::NodeId node) { return home.peers().connected(node); };
  events.suspected = [this](raft::NodeId node) { return liveness_.Suspects(node); };
  AddHealingEvents(settings_, shards_, events);
  events.transfer = [this](uint32_t partition, raft::NodeId to) {
    shards_.On(shards_.IndexOf(partition),
               [partition, to](Shard& shard) { TransferLeadership(shard.hosts(), partition, to); });
  };
  events.lost = [this] { return LostReplicas(); };
  events.log_ends = [this] { return replicas_.keeper()->log_ends(); };
  events.stranded = [this] { return replicas_.keeper()->stranded(); };
  events.replicas = [this] { return replicas_.keeper()->replica_count(); };
  events.definitions = [this] { return definitions_.revision(); };
  events.settled = [this](uint32_t partition, uint64_t revision) {
    replicas_.keeper()->OnSettled(partition, revision);
  };
  events.control_leader = [&home] { return LeadsControlGroup(home.hosts()); };
  events.control_index = [&home] { return ControlIndex(home.hosts()); };
  events.read_registry = [&home](std::function<void(std::optional<std::string>)> done) {
    if (PartitionHost* host = home.hosts().Find(kControlGroup))
      host->Submit(ReadRegistry(std::move(done)));
  };
  events.edit_registry = [&home](uint64_t expected, std::string text,
                                 std::function<void(bool ok)> done) {
    PartitionHost* host = home.hosts().Find(kControlGroup);
    if (host != nullptr) host->Submit(EditRegistry(expected, std::move(text), std::move(done)));
  };
  return events;
}

bool Membership::Save(const Registry& registry) {
  if (!replicas_.keeper()->LoseRecalled(registry)) return false;
  assert(shards_.IsCurrent(0));  // Concurrent edits of node.meta would undo each other.
  storage::NodeMeta changed = storage_.meta();
  changed.cluster_id = registry.cluster_id;
  changed.cluster = Encode(registry);
  return storage_.SaveMeta(changed);
}

// Cluster's constructor calls this too, while cluster_ is still null.
void Membership::Adopt(const Registry& registry) {
  if (!formed_) WarnOfIgnoredSettings(settings_, registry);
  protocol_version_ = registry.protocol_version;
  formed_ = true;
  registry_revision_ = registry.revision;
  shards_.OnAll([id = registry.cluster_id, version = registry.protocol_version](Shard& shard) {
    shard.peers().SetCluster(id);
    shard.peers().RequireProtocol(version);
    shard.log().SetClusterId(id);
  });
  const std::set<raft::NodeId> removed = registry.RemovedNodes();
  shards_.OnAll([removed](Shard& shard) { shard.peers().SetRemoved(removed); });
  IgnoreFencedNodes(registry, shards_);
  for (const raft::NodeId node : removed) {
    if (addresses_.Forget(node)) liveness_.Forget(node);
  }
  addresses_.AddStableNames(registry);
  replicas_.SetRegistry(registry);
}

void Membership::Announce(const Announcement& announcement) {
  if (!announcement_ || *announcement_ != announcement)
    announcement_ = std::make_shared<const Announcement>(announcement);
  shards_[0].peers().Announce(announcement);
  for (size_t i = 1; i < shards_.size(); ++i) {
    shards_.On(i, [shared = announcement_](Shard& shard) { shard.peers().Announce(*shared); });
  }
}

void Membership::PublishTopology(TopologyPtr topology) {
  assert(shards_.IsCurrent(0));  // With one sender, all shards get the same order.
  topology_ = topology;
  all_groups_led_ = AllGroupsLed(*topology);
  if (topology->formed && (!definitions_.known() || LacksFeatures(topology->protocol_version))) {
    // A new member must not serve clients before it knows the cluster's users. And any command may
    // need a feature that a cluster of an earlier release has yet to adopt.
    auto not_yet = std::make_shared<Topology>(*topology);
    not_yet->formed = false;
    topology = std::move(not_yet);
  }
  shards_.OnAll([topology](Shard& shard) { shard.SetTopology(topology); });
  if (NodeRelay* relay = shards_.relay()) relay->OnTopology();
}

}  // namespace server
