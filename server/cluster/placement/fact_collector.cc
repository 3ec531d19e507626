#include "server/cluster/placement/fact_collector.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

constexpr uint64_t kMapKnownMs = 2000;
constexpr uint64_t kCalmSecondsMs = 3000;
constexpr uint64_t kCalmLongMs = 30'000;  // Leaders have measured their load by then.

// Longer than an election takes, and than a replica without a leader takes to become stranded.
uint64_t LeaderlessMs(const Settings& settings) {
  return std::max<uint64_t>(10'000, 6 * static_cast<uint64_t>(settings.election_timeout_ms));
}

size_t CountUnsettled(const Registry& registry, const ControlFacts& facts) {
  size_t unsettled = 0;
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    const auto found = facts.settled.find(id);
    unsettled += found == facts.settled.end() || found->second < registry.placements[id].since;
  }
  return unsettled;
}

}  // namespace

const FactCollector::Collected& FactCollector::Collect(const Registry& registry, uint64_t now_ms) {
  Sources sources{
      .version = nodes_.version() + leaders_.version() + requests_.version() + outages_.version() +
                 slots_.version(),
      .moves_max = static_cast<size_t>(settings_.rebalance_max_moves),
      .lost = events_.lost(),
      .stranded = events_.stranded ? events_.stranded() : std::vector<StrandedReplica>(),
      .partition_size_max = settings_.partition_size_max,
      .map_is_known = IsMapKnown(registry, now_ms),
      .calm = CalmOf(registry, now_ms),
      .together = settings_.one_redis() ? settings_.keep_together : KeepTogether()};
  if (!timeout_pending_ && sources == sources_) return collected_;
  sources_ = std::move(sources);
  timeout_pending_ = false;

  const NodeIds removed = registry.RemovedNodes();
  ControlFacts facts;
  facts.moves_max = sources_.moves_max;
  facts.healing = nodes_.healing_policy();
  for (const auto& [name, entry] : nodes_.entries()) {
    // A removed node that returns describes groups that have continued without it.
    if (!removed.contains(entry.node.id)) facts.nodes.push_back(FactsOf(entry, registry, now_ms));
  }
  AddLeaders(facts, registry, removed, now_ms);
  AddSlots(facts, registry);
  AddRequests(facts, removed);
  if (facts != collected_.facts) ++collected_.version;
  collected_.unsettled_partitions = CountUnsettled(registry, facts);
  collected_.facts = std::move(facts);
  return collected_;
}

NodeFacts FactCollector::FactsOf(const NodeTable::Entry& entry, const Registry& registry,
                                 uint64_t now_ms) {
  const bool own = entry.node.name == nodes_.self().name;
  const Announcement& announced = entry.announced;
  const bool connected = own || (entry.node.connected && !announced.node.empty());
  const uint64_t gone_ms =
      connected ? 0 : std::min(now_ms - entry.disconnected_since_ms, kGoneAfterMs);
  if (!connected && gone_ms < kGoneAfterMs) timeout_pending_ = true;
  const bool has_just_returned = !own && connected && announced.registry < registry.revision &&
                                 now_ms < entry.responsive_since_ms + LeaderlessMs(settings_);
  if (has_just_returned) timeout_pending_ = true;
  const NodeMeasures& measures = own ? slots_.measures() : announced.measures;
  return {.name = entry.node.name,
          .cluster = own ? registry.cluster_id : announced.cluster,
          .stable_name = StableNameOf(entry.node),
          .zone = entry.node.zone,
          .protocol_version = entry.node.protocol_version,
          .connected = connected,
          .gone_ms = gone_ms,
          .registry = own ? registry.revision : announced.registry,
          .lost = own ? sources_.lost : announced.lost,
          .stranded = own ? sources_.stranded : announced.stranded,
          .absent = own ? nodes_.AbsentMembers() : announced.absent,
          .healing = own ? nodes_.healing_report() : announced.healing,
          .threads = measures.threads,
          .room = measures.room,
          .has_just_returned = has_just_returned};
}

Calm FactCollector::CalmOf(const Registry& registry, uint64_t now_ms) {
  if (std::exchange(revision_, registry.revision) != registry.revision || revision_since_ms_ == 0)
    revision_since_ms_ = now_ms;
  if (std::exchange(leaders_version_, leaders_.version()) != leaders_.version())
    leaders_since_ms_ = now_ms;
  const uint64_t calm_ms = now_ms - revision_since_ms_;
  if (std::min(calm_ms, now_ms - leaders_since_ms_) >= kCalmLongMs) return Calm::kLong;
  return calm_ms >= kCalmSecondsMs ? Calm::kSeconds : Calm::kNo;
}

bool FactCollector::IsMapKnown(const Registry& registry, uint64_t now_ms) {
  if (registry.map.version() == 0) return false;  // No group can have become empty.
  if (std::exchange(map_version_, registry.map.version()) != registry.map.version()) {
    map_revision_ = registry.revision;
    map_known_since_ms_.reset();
  }
  const auto is_behind = [&](const auto& named) {
    const auto& [name, entry] = named;
    return entry.node.connected && name != nodes_.self().name &&
           entry.announced.registry < map_revision_ && registry.IsMember(name);
  };
  if (!map_known_since_ms_ && std::ranges::none_of(nodes_.entries(), is_behind))
    map_known_since_ms_ = now_ms;
  return map_known_since_ms_ && now_ms - *map_known_since_ms_ >= kMapKnownMs;
}

void FactCollector::AddSlots(ControlFacts& facts, const Registry& registry) const {
  facts.decided_moves.insert(slots_.decided().begin(), slots_.decided().end());
  if (sources_.partition_size_max > 0)
    facts.partition_bytes_max = static_cast<uint64_t>(sources_.partition_size_max);
  facts.map_is_known = sources_.map_is_known;
  facts.calm = sources_.calm;
  facts.hides_partitions = settings_.prefers_one_partition();
  facts.together = sources_.together;
  for (const auto& [name, entry] : nodes_.entries()) {
    if (entry.node.redis_cluster_port != 0 && registry.IsMember(name)) {
      facts.hides_partitions = false;
      facts.together = {};
    }
    if (!entry.node.connected || !registry.IsMember(name)) continue;
    const bool own = name == nodes_.self().name;
    const std::optional<ResizeRequest>& resize = own ? requests_.resize() : entry.announced.resize;
    if (resize) facts.resize.push_back(*resize);
    const uint64_t revision = own ? registry.revision : entry.announced.registry;
    if (!own && !entry.announced.node.empty() && !entry.announced.forwards) facts.together = {};
    const NodeMeasures& measures = own ? slots_.measures() : entry.announced.measures;
    for (const std::string& pattern : measures.joined) {
      if (facts.joined.size() < kJoinedPatternsMax) facts.joined.insert(pattern);
    }
    for (const PartitionMeasure& measure : measures.partitions) {
      const uint32_t id = measure.partition;
      if (id == kControlGroup || !registry.IsKnownAt(id, revision)) continue;
      if (leaders_.Find(id)->leader == entry.node.id) facts.measures[id] = measure;
    }
  }
}

void FactCollector::AddLeaders(ControlFacts& facts, const Registry& registry,
                               const NodeIds& removed, uint64_t now_ms) {
  std::map<uint32_t, Leadership> newest;
  const auto merge = [&](raft::NodeId node, const std::vector<Leadership>& leads,
                         uint64_t revision) {
    for (const Leadership& lead : leads) {
      if (!registry.IsKnownAt(lead.partition, revision)) continue;
      if (registry.healing.Overrules(node, lead.partition, lead.term)) continue;
      Leadership& known = newest[lead.partition];
      if (lead.term < known.term) continue;
      known = lead;
      facts.leaders[lead.partition] = node;
    }
  };
  for (const auto& [name, entry] : nodes_.entries()) {
    if (entry.node.connected && !removed.contains(entry.node.id))
      merge(entry.node.id, entry.announced.leads, entry.announced.registry);
  }
  merge(nodes_.self().id, leaders_.OwnLeaderships(), registry.revision);
  for (const auto& [partition, lead] : newest) facts.settled[partition] = lead.settled;

  for (const auto& [partition, since_ms] : outages_.leaderless_since_ms()) {
    if (partition >= registry.placements.size()) continue;
    if (now_ms - since_ms < LeaderlessMs(settings_)) {
      timeout_pending_ = true;
    } else if (!facts.settled.contains(partition)) {
      facts.leaderless.insert(partition);
    }
  }
}

void FactCollector::AddRequests(ControlFacts& facts, const NodeIds& removed) const {
  const auto add = [](std::set<std::string>& all, const std::vector<std::string>& names) {
    all.insert(names.begin(), names.end());
  };
  for (const auto& [name, entry] : nodes_.entries()) {
    if (!entry.node.connected || removed.contains(entry.node.id)) continue;
    add(facts.forget, entry.announced.forget);
    add(facts.drain, entry.announced.drain);
    add(facts.undrain, entry.announced.undrain);
    add(facts.give_up, entry.announced.give_up);
  }
  add(facts.forget, requests_.Names(OperatorRequests::Kind::kForget));
  add(facts.drain, requests_.Names(OperatorRequests::Kind::kDrain));
  add(facts.undrain, requests_.Names(OperatorRequests::Kind::kUndrain));
  add(facts.give_up, requests_.Names(OperatorRequests::Kind::kGiveUp));
}

}  // namespace server
