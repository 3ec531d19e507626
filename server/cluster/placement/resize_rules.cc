#include "server/cluster/placement/resize_rules.h"

#include <algorithm>
#include <map>

#include "discovery/weights.h"
#include "server/cluster/healing/quorum_recovery.h"
#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/sizing.h"
#include "server/cluster/placement/slot_planner.h"

namespace server {
namespace {

// Each new replica costs its node a synced write, so groups are founded in batches.
constexpr uint32_t kEmptyGroupsMax = 16;

std::string PartitionName(uint32_t id) { return "partition " + std::to_string(id); }

// Makes later groups use higher generations than this one has.
void RetireGenerations(Registry& registry, const GroupPlacement& placement) {
  for (const auto* list : {&placement.replicas, &placement.past}) {
    for (const raft::NodeId replica : *list)
      registry.retired_generation = std::max(registry.retired_generation, GenerationOf(replica));
  }
}

bool MayRetire(const Round& round, uint32_t id) {
  const Registry& next = round.next();
  if (NeverHadSlots(next, id)) return true;
  // A node with an older map would still send commands there, and nobody would return them.
  if (!round.facts().map_is_known || next.map.version() != round.registry().map.version())
    return false;
  const PartitionMeasure* measure = MeasureAtRest(next, round.facts(), id);
  return measure != nullptr && measure->vacant;
}

void RetireGroups(Round& round) {
  Registry& next = round.next();
  while (next.placements.size() > std::max(WantedPartitions(next), next.map.partitions()) &&
         MayRetire(round, next.map.groups() - 1)) {
    RetireGenerations(next, next.placements.back());
    next.placements.pop_back();
    next.map.RetireLastGroup();
    round.Log(PartitionName(next.map.groups()) + " is retired");
  }
}

// One replica founds the group alone and the others join it, so a node that gets the registry late
// cannot disagree on the first configuration. A founder that has failed does not try twice in a
// row.
void Found(Round& round, uint32_t id, const std::vector<raft::NodeId>& nodes) {
  Registry& next = round.next();
  const raft::NodeId failed = NodeOf(next.placements[id].recreated);
  next.healing.restarts.erase(id);  // Its term would overrule the new group's leaders.
  next.placements[id] = {
      .founding = {.revision = round.registry().revision + 1,
                   .generation = static_cast<Generation>(next.retired_generation + 1),
                   .epoch = next.map.last_epoch()}};
  GroupPlacement& placement = next.placements[id];
  for (const raft::NodeId node : nodes)
    round.Change(id, raft::kNobody, ReplicaIdOf(node, placement.founding.generation));
  const bool has_failed = NodeOf(placement.replicas.front()) == failed;
  placement.recreated = has_failed ? placement.replicas.back() : placement.replicas.front();
  round.Log(PartitionName(id) + " is founded");
}

// Returns the connected nodes among the seats, or any connected node if there is none.
std::vector<raft::NodeId> FoundersAmong(const Round& round, const std::vector<uint64_t>& seats) {
  std::vector<raft::NodeId> nodes;
  for (const uint64_t seat : seats) {
    const raft::NodeId node = NodeOnSeat(round.next(), seat);
    if (round.IsConnected(node)) nodes.push_back(node);
  }
  for (const RegistryNode& node : round.next().nodes) {
    if (nodes.empty() && !round.IsLeaving(node.id()) && round.IsConnected(node.id()))
      nodes.push_back(node.id());
  }
  return nodes;
}

SlotGoal GoalOf(const Registry& registry, const ControlFacts& facts) {
  SlotGoal goal{.partitions = WantedPartitions(registry),
                .isolated = registry.sizing.isolated,
                .skewed = SkewedPartitions(registry, facts)};
  if (facts.hides_partitions) return goal;  // One Redis adds no partition for a half.
  for (const uint32_t id : goal.skewed) {
    if (facts.measures.at(id).bytes > facts.partition_bytes_max) goal.to_halve.insert(id);
  }
  return goal;
}

// Estimates the bytes in some slots of a partition. All but the heavy slots count as equal.
class SlotBytes {
 public:
  SlotBytes(const Round& round, uint32_t id) {
    const auto found = round.facts().measures.find(id);
    if (found != round.facts().measures.end()) measure_ = found->second;
    measure_.lacks_census = measure_.lacks_census && WantsCensus(round.next());
    uint64_t light = measure_.bytes;
    for (const HeavySlot& heavy : measure_.heavy) light -= std::min(light, heavy.bytes);
    usual_ = light / round.next().map.SlotsOf(id).size() + 1;
  }

  bool is_known() const { return !measure_.lacks_census; }
  uint64_t usual() const { return usual_; }

  uint64_t Of(const discovery::SlotSet& slots) const {
    if (!is_known()) return measure_.bytes;  // One slot may have them all.
    uint64_t bytes = usual_ * slots.size();
    for (const HeavySlot& heavy : measure_.heavy)
      bytes += slots.Contains(heavy.slot) ? heavy.bytes : 0;
    return bytes;
  }

  discovery::SlotSet HeavierThan(uint64_t bytes) const {
    discovery::SlotSet slots;
    for (const HeavySlot& heavy : measure_.heavy) {
      if (heavy.bytes + usual_ > bytes) slots = slots.With({heavy.slot, heavy.slot});
    }
    return slots;
  }

 private:
  PartitionMeasure measure_;
  uint64_t usual_ = 0;
};

// Shares the free memory of the nodes among moves. The target's nodes need it in full, because the
// source deletes its keys only afterwards.
class RoomLedger {
 public:
  explicit RoomLedger(const Round& round) : round_(round) {
    for (const discovery::SlotMove& move : round.next().map.moves())
      Charge(move.to, SlotBytes(round, move.from).Of(move.slots));
  }

  // A slot that does not fit stays, and others move in its place.
  discovery::SlotSet Reserve(const discovery::SlotMove& offered, uint32_t count) {
    // Each move walks the whole source, so many small ones would cost too much.
    constexpr uint32_t kMovesMax = 64;
    const Registry& next = round_.next();
    const raft::NodeId fullest = std::ranges::min(
        next.NodesOf(offered.to), {}, [this](raft::NodeId node) { return RoomOf(node); });
    const uint64_t room = RoomOf(fullest);
    const SlotBytes bytes(round_, offered.from);
    if (!bytes.is_known() && bytes.Of(offered.slots) > room) return {};
    discovery::SlotSet movable = offered.slots.Without(bytes.HeavierThan(room));
    // The keys that are kept together should stay with the master, where their clients are.
    if (!next.map.home().rules.empty() && movable.size() > count)
      movable = movable.Without({discovery::kHomeSlot, discovery::kHomeSlot});
    const uint64_t fitting = std::min<uint64_t>(count, room / bytes.usual());
    const discovery::SlotSet alone =
        offered.slots.Without(bytes.HeavierThan(RoomForOneSlot(offered)));
    const discovery::SlotSet stuck = offered.slots.Without(alone);
    // Half a merge would only leave the partitions uneven.
    const bool cannot_end =
        alone.empty() || (offered.from >= WantedPartitions(next) && !stuck.empty());
    if (!cannot_end && movable.empty()) {
      discovery::SlotSet slot = PickSlots(alone, {}, 1);
      Charge(offered.to, bytes.Of(slot));
      return slot;
    }
    if (cannot_end || fitting <= count / kMovesMax) {
      refusal_ = "node " + next.Find(fullest)->name + " has no room for slots " +
                 (cannot_end ? stuck.ToString() + " of " : "of ") + PartitionName(offered.from);
      return {};
    }
    const uint64_t moves = (count + fitting - 1) / fitting;
    auto slots = static_cast<uint32_t>((count + moves - 1) / moves);
    const auto pick = [&] { return PickSlots(movable, next.map.SlotsOf(offered.to), slots); };
    while (bytes.Of(pick()) > room) slots -= slots / 8 + 1;  // Any one of them fits.
    Charge(offered.to, bytes.Of(pick()));
    return pick();
  }

  const std::string& refusal() const { return refusal_; }

 private:
  // A heavy slot that has to move may take most of the room of a node that does not hold it yet.
  uint64_t RoomForOneSlot(const discovery::SlotMove& move) {
    const auto holders = round_.next().NodesOf(move.from);
    uint64_t room = UINT64_MAX;
    for (const raft::NodeId node : round_.next().NodesOf(move.to))
      room =
          std::min(room, std::ranges::count(holders, node) != 0 ? RoomOf(node) : RoomOf(node, 7));
    return room;
  }
  // Usually half of the room is left to the clients.
  uint64_t RoomOf(raft::NodeId node, uint64_t eighths = 4) {
    const NodeFacts* facts = round_.FactsOf(*round_.next().Find(node));
    const uint64_t room = facts == nullptr ? 0 : facts->room / 8 * eighths;
    return room - std::min(room, charged_[node]);
  }
  void Charge(uint32_t id, uint64_t bytes) {
    for (const raft::NodeId node : round_.next().NodesOf(id)) charged_[node] += bytes;
  }

  const Round& round_;
  std::map<raft::NodeId, uint64_t> charged_;
  std::string refusal_;
};

struct PlannedSlots {
  std::vector<discovery::SlotMove> moves;
  std::string refusal;
};

PlannedSlots PlanSlots(const Round& round) {
  const Registry& next = round.next();
  const size_t copies = std::min<size_t>(next.replication_factor, RingOf(next).size());
  RoomLedger room(round);
  const auto is_ready = [&](uint32_t id) {
    const bool is_short =
        next.map.SlotsOf(id).empty() && next.placements[id].replicas.size() < copies;
    return !is_short && round.IsSettled(id) && MeasureAtRest(next, round.facts(), id) != nullptr;
  };
  std::vector<discovery::SlotMove> moves =
      PlanSlotMoves(next.map, GoalOf(next, round.facts()),
                    {.moves_max = round.facts().moves_max,
                     .is_ready = is_ready,
                     .reserve = std::bind_front(&RoomLedger::Reserve, &room)});
  return {std::move(moves), room.refusal()};
}

// Whether a group without a leader may never get one.
bool IsStalled(const Round& round, uint32_t id) {
  if (FindRecoverySource(round.next(), round.facts(), id)) return true;
  return std::ranges::any_of(round.next().placements[id].replicas, [&](raft::NodeId replica) {
    const auto is_this = [&](const LostReplica& lost) {
      return lost.partition == id && lost.generation == GenerationOf(replica);
    };
    return !round.IsConnected(replica) ||
           std::ranges::any_of(round.FactsOf(*round.next().Find(replica))->lost, is_this);
  });
}

}  // namespace

bool AllUseTransactions(const Round& round) {
  const Registry& registry = round.registry();
  if (registry.map.version() != 0) return true;
  return std::ranges::none_of(round.facts().nodes, [&](const NodeFacts& node) {
    return node.connected && node.registry < registry.revision && registry.IsMember(node.name);
  });
}

bool NeverHadSlots(const Registry& registry, uint32_t id) {
  return registry.map.EpochOf(id) < registry.placements[id].founding.epoch &&
         registry.map.MoveOf(id) == nullptr;
}

void CompleteSlotMoves(Round& round) {
  for (const discovery::SlotEpoch epoch : round.facts().decided_moves)
    round.next().map.Complete(epoch);
}

void ChangeSizing(Round& round) {
  Registry& next = round.next();
  for (const ResizeRequest& request : round.facts().resize) {
    if (request.serial != next.sizing.serial || WhyNotResize(next, round.facts(), request))
      continue;
    Grant(request, next);
  }
  // Nodes often join or leave one shortly after another.
  if (round.facts().calm != Calm::kNo) next.sizing = ChooseSizing(next, round.facts());
  const Registry& before = round.registry();
  if (WantedPartitions(next) != WantedPartitions(before))
    round.Log("it is to have " + std::to_string(WantedPartitions(next)) + " partitions");
  if (next.replication_factor != before.replication_factor) {
    round.Log("the replication factor is " + std::to_string(next.replication_factor) +
              round.UnderReplicationWarning());
  }
  RetireGroups(round);
}

void FoundGroups(Round& round, TargetCache& cache) {
  Registry& next = round.next();
  if (next.sizing.partitions == 0 || round.facts().moves_max == 0) return;
  if (next.retired_generation == kGenerationMask || FoundersAmong(round, {}).empty()) return;
  uint32_t empty = 0;
  for (uint32_t id = 0; id < next.map.groups(); ++id) {
    empty += next.map.SlotsOf(id).empty() ? 1 : 0;
    if (!NeverHadSlots(next, id) || !round.facts().leaderless.contains(id) || !IsStalled(round, id))
      continue;
    RetireGenerations(next, next.placements[id]);
    if (next.retired_generation == kGenerationMask) return;
    Found(round, id, FoundersAmong(round, cache.Of(next).replicas[id]));
  }
  // Waiting for room in the batch makes Place run less often.
  if (empty > kEmptyGroupsMax / 2) return;
  const uint32_t first = next.map.groups();
  for (; next.map.groups() < next.sizing.partitions && empty < kEmptyGroupsMax; ++empty) {
    next.map.AddGroup();
    next.placements.emplace_back();
  }
  for (uint32_t id = first; id < next.map.groups(); ++id)
    Found(round, id, FoundersAmong(round, cache.Of(next).replicas[id]));
}

void StartSlotMoves(Round& round) {
  Registry& next = round.next();
  if (next.sizing.partitions == 0) return;
  if (!AllUseTransactions(round)) return;
  const PlannedSlots planned = PlanSlots(round);
  for (const discovery::SlotMove& move : planned.moves) {
    next.map.Plan(move.from, move.to, move.slots);
    round.Log("slots " + move.slots.ToString() + " move from " + PartitionName(move.from) + " to " +
              PartitionName(move.to));
  }
  if (next.map.moves().empty() && !planned.refusal.empty()) round.Log(planned.refusal);
}

void WeighPlacement(const Round& round, TargetCache& cache) {
  const Registry& next = round.next();
  const ControlFacts& facts = round.facts();
  if (facts.calm != Calm::kLong || facts.moves_max == 0 || next != round.registry()) return;
  std::vector<discovery::Weight> weights;
  for (uint32_t id = 0; id < next.placements.size(); ++id) {
    const PartitionMeasure* measure = MeasureAtRest(next, facts, id);
    if (measure == nullptr || !round.IsSettled(id)) return;
    weights.push_back({measure->bytes, measure->load});
  }
  if (cache.Of(next) != SeatsOf(next)) return;
  std::vector<uint64_t> room;
  for (const discovery::RingNode& seat : cache.ring) {
    const NodeFacts* node = round.FactsOf(*next.Find(NodeOnSeat(next, seat.id)));
    if (node == nullptr || !node->connected) return;
    room.push_back(node->room);
  }
  cache.placement = discovery::EvenOut(cache.ring, room, weights, cache.placement);
}

ResizeProgress ResizeProgressOf(const Registry& registry, const ControlFacts& facts) {
  ResizeProgress progress{.wanted_partitions = WantedPartitions(registry)};
  if (registry.sizing.partitions == 0) return progress;
  const discovery::PartitionMap& map = registry.map;
  SlotGoal goal = GoalOf(registry, facts);
  progress.wanted_partitions = goal.partitions = ChooseSizing(registry, facts).partitions;
  const size_t misfits = CountMisfits(map, goal);
  const bool is_purging = std::ranges::any_of(facts.measures, [&](const auto& entry) {
    return map.EpochOf(entry.first) != 0 && MeasureAtRest(registry, facts, entry.first) == nullptr;
  });
  progress.slot_moves = map.moves().size() + (misfits + 1) / 2;
  if (progress.slot_moves == 0 && is_purging) progress.slot_moves = 1;
  for (const discovery::SlotMove& move : map.moves()) {
    for (const raft::NodeId id : registry.NodesOf(move.to)) {
      const auto node = std::ranges::find(facts.nodes, registry.Find(id)->name, &NodeFacts::name);
      if (node != facts.nodes.end() && node->connected && node->room == 0)
        progress.waiting =
            "node " + node->name + " has no room for more keys of " + PartitionName(move.from);
    }
  }
  if (misfits == 0 || !map.moves().empty()) return progress;
  progress.waiting =
      facts.moves_max == 0 ? "rebalance-max-moves is 0" : PlanSlots(Round(registry, facts)).refusal;
  if (progress.waiting.empty()) progress.waiting = "some partitions are not ready";
  return progress;
}

}  // namespace server
