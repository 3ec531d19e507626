#include "server/commands/overview/timeline.h"

#include <algorithm>
#include <numeric>

#include "server/commands/observing/histogram.h"
#include "server/commands/overview/wording.h"

namespace server::overview {
namespace {

Event NodeEvent(const ClusterNode& node, const char* kind, const std::string& predicate,
                bool warning = false) {
  const std::string name = DisplayName(node);
  return {0, kind, warning, "Node " + name + " " + predicate + ".", name};
}

Membership MembershipIn(const ClusterFacts& facts, raft::NodeId node) {
  const auto found = facts.members.find(node);
  return found == facts.members.end() ? Membership::kActive : found->second;
}

void ComparePartitions(const Topology& before, const Topology& now, std::vector<Event>& events) {
  std::map<raft::NodeId, std::vector<uint32_t>> elected;
  std::map<raft::NodeId, std::vector<uint32_t>> placed;
  for (uint32_t id = 0; id < std::min(before.partitions.size(), now.partitions.size()); ++id) {
    const PartitionPlacement& was = before.partitions[id];
    const PartitionPlacement& is = now.partitions[id];
    if (was.last_leader != raft::kNobody && is.last_leader != was.last_leader)
      elected[is.last_leader].push_back(id);
    for (const raft::NodeId node : is.replicas) {
      if (std::ranges::count(was.replicas, node) == 0) placed[node].push_back(id);
    }
  }
  for (const ClusterNode& node : now.nodes) {
    if (const auto led = elected.find(node.id); led != elected.end())
      events.push_back(
          NodeEvent(node, "election", "now leads " + Listed("partition", led->second)));
    if (const auto held = placed.find(node.id); held != placed.end()) {
      events.push_back(NodeEvent(node, "replica-move",
                                 "gets a replica of " + Listed("partition", held->second)));
    }
  }
}

// Compares the owners, because a move may be planned and completed between two topologies.
void CompareSlots(const discovery::PartitionMap& before, const discovery::PartitionMap& now,
                  std::vector<Event>& events) {
  if (before.version() == now.version()) return;
  std::map<std::pair<uint32_t, uint32_t>, uint64_t> moved;
  for (uint16_t slot = 0; slot < discovery::kSlots; ++slot) {
    if (before.PartitionOf(slot) != now.PartitionOf(slot))
      ++moved[{before.PartitionOf(slot), now.PartitionOf(slot)}];
  }
  for (const auto& [ends, slots] : moved) {
    const char* kind = "slot-move";
    if (now.SlotsOf(ends.first).empty()) kind = "merge";
    if (before.SlotsOf(ends.second).empty()) kind = "split";
    events.push_back({0, kind, false,
                      "Partition " + std::to_string(ends.first) + " gave " +
                          Counted(slots, "slot") + " to partition " + std::to_string(ends.second) +
                          ".",
                      ""});
  }
}

void CompareFacts(const ClusterFacts& before, const ClusterFacts& now, std::vector<Event>& events) {
  using State = HealingStatus::State;
  if (now.replication_factor != before.replication_factor) {
    events.push_back(
        {0, "replication-factor", false,
         "Each partition is to have " + Counted(now.replication_factor, "replica") + ".", ""});
  }
  if (now.healing.state == State::kRebuilding && before.healing.state != State::kRebuilding)
    events.push_back({0, "healing", true, "The cluster rebuilds missing replicas.", ""});
  if (before.healing.state == State::kRebuilding && now.healing.state == State::kOk)
    events.push_back({0, "healing", false, "All partitions have their replicas again.", ""});
  if (now.newest_loss > before.newest_loss) {
    events.push_back(
        {0, "data-lost", true,
         "Partitions lost most of their replicas, and continue with the data that is left.", ""});
  }
  if (now.backup && (!before.backup || before.backup->time_ms != now.backup->time_ms)) {
    events.push_back({0, "backup", false,
                      "A backup of " + Counted(now.backup->bytes, "byte") + " was made.", ""});
  }
}

}  // namespace

void AddSample(const Sample& part, Sample& sum) {
  for (const auto member :
       {&Sample::nodes, &Sample::commands, &Sample::hits, &Sample::misses, &Sample::evictions,
        &Sample::memory_bytes, &Sample::data_bytes, &Sample::data_limit_bytes, &Sample::clients}) {
    sum.*member += part.*member;
  }
  const size_t buckets = std::min(part.latencies.size(), Histogram::kBuckets);
  sum.latencies.resize(std::max(sum.latencies.size(), buckets));
  for (size_t i = 0; i < buckets; ++i) sum.latencies[i] += part.latencies[i];
}

Sample SampleBetween(const Sample& before, Sample after) {
  for (const auto member : {&Sample::commands, &Sample::hits, &Sample::misses, &Sample::evictions})
    after.*member -= std::min(after.*member, before.*member);
  for (size_t i = 0; i < std::min(before.latencies.size(), after.latencies.size()); ++i)
    after.latencies[i] -= std::min(after.latencies[i], before.latencies[i]);
  while (!after.latencies.empty() && after.latencies.back() == 0) after.latencies.pop_back();
  after.latencies.shrink_to_fit();
  return after;
}

std::optional<uint64_t> LatencyNsOf(const Sample& sample, double fraction) {
  const std::vector<uint64_t>& counts = sample.latencies;
  double rank =
      fraction * static_cast<double>(std::accumulate(counts.begin(), counts.end(), uint64_t{0}));
  for (size_t i = 0; i < counts.size(); ++i) {
    const auto count = static_cast<double>(counts[i]);
    if (counts[i] != 0 && rank <= count) {
      const uint64_t low = i == 0 ? 0 : Histogram::BoundNs(i - 1);
      const auto width = static_cast<double>(Histogram::BoundNs(i) - low);
      return low + static_cast<uint64_t>(width * rank / count);
    }
    rank -= count;
  }
  return std::nullopt;
}

std::vector<Event> EventFinder::Next(const TopologyPtr& topology, const ClusterFacts& facts) {
  std::vector<Event> events;
  if (topology->cluster_enabled && !topology->formed) return events;
  if (topology_) {
    CompareNodes(*topology, facts, events);
    if (topology != topology_) ComparePartitions(*topology_, *topology, events);
    CompareSlots(topology_->map, topology->map, events);
    CompareFacts(facts_, facts, events);
  }
  topology_ = topology;
  facts_ = facts;
  return events;
}

void EventFinder::CompareNodes(const Topology& now, const ClusterFacts& facts,
                               std::vector<Event>& events) {
  const auto is_up = [](const ClusterNode& node) { return node.connected && !node.suspected; };
  for (const ClusterNode& node : topology_->nodes) {
    if (now.Find(node.id) != nullptr) continue;
    events.push_back(NodeEvent(node, "node-removed", "was removed from the cluster"));
    down_.erase(node.id);
  }
  for (const ClusterNode& node : now.nodes) {
    const ClusterNode* before = topology_->Find(node.id);
    if (before == nullptr) {
      events.push_back(NodeEvent(node, "node-joined", "joined the cluster"));
    } else if (is_up(*before) && !is_up(node)) {
      events.push_back(NodeEvent(node, "node-down", "stopped answering", /*warning=*/true));
      down_.insert(node.id);
    } else if (is_up(node) && down_.erase(node.id) != 0) {
      events.push_back(NodeEvent(node, "node-up", "answers again"));
    }
    const Membership was = MembershipIn(facts_, node.id);
    const Membership is = MembershipIn(facts, node.id);
    if (is == was) continue;
    if (is == Membership::kDraining)
      events.push_back(NodeEvent(node, "node-draining", "is being drained"));
    if (is == Membership::kLeaving)
      events.push_back(NodeEvent(node, "node-leaving", "is being removed"));
    if (is == Membership::kActive && was == Membership::kDraining &&
        facts.members.contains(node.id))
      events.push_back(NodeEvent(node, "node-undrained", "may hold replicas again"));
  }
}

std::vector<Event> JoinEvents(const NodeEventList& own, const std::vector<NodeEventList>& others) {
  std::vector<Event> events = own.events;
  const auto oldest = std::ranges::min_element(others, {}, &NodeEventList::started_ms);
  if (oldest != others.end()) {
    for (const Event& event : oldest->events) {
      if (event.time_ms < own.started_ms) events.push_back(event);
    }
  }
  std::ranges::stable_sort(events, std::ranges::greater(), &Event::time_ms);
  return events;
}

}  // namespace server::overview
