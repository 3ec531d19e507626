#include "server/cluster/placement/slot_planner.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace server {
namespace {

using discovery::SlotSet;

bool Touches(const SlotSet& slots, int slot) {
  return slot >= 0 && slot < static_cast<int>(discovery::kSlots) &&
         slots.Contains(static_cast<uint16_t>(slot));
}

// The partitions as they will be once the planned moves are complete.
class SlotLayout {
 public:
  SlotLayout(const discovery::PartitionMap& map, const SlotGoal& goal) : goal_(goal) {
    for (uint32_t id = 0; id < std::max(map.groups(), goal.partitions); ++id)
      parts_.push_back({.slots = map.SlotsOf(id), .busy = id >= map.groups()});
    for (const discovery::SlotMove& move : map.moves()) Apply(move);
    AssignRoles();
    SetQuota();
  }

  size_t CountMisfits() const {
    const auto misfits = std::ranges::count_if(parts_, [this](const Part& part) {
      return part.role == Role::kReserved || MustGive(part) || MustTake(part);
    });
    return static_cast<size_t>(misfits);
  }

  std::vector<discovery::SlotMove> Plan(size_t moves_max, const SlotLimits& limits) {
    // Fan-out commands ask every partition below the last one with slots. So no partition gets its
    // first slots while an earlier one is still being founded.
    bool has_gap = false;
    for (uint32_t id = 0; id < parts_.size(); ++id) {
      Part& part = parts_[id];
      part.busy = part.busy || (has_gap && part.slots.empty()) || !limits.is_ready(id);
      has_gap = has_gap || (part.busy && part.slots.empty());
    }
    for (const discovery::SlotMove& move : special_) {
      // Any half of the slots will do for halving.
      const Part& giver = parts_[move.from];
      const bool halves =
          giver.role == Role::kSkewed && move.slots.Without(goal_.isolated) == move.slots;
      if (planned_.size() < moves_max)
        TryMove(move.from, move.to, halves ? giver.slots.Without(giver.kept) : move.slots,
                move.slots.size(), limits);
    }
    while (planned_.size() < moves_max && EvenOut(limits)) {
    }
    return std::move(planned_);
  }

 private:
  enum class Role {
    kEven,      // It should have the quota.
    kHome,      // It should have only `kept`, which is an isolated slot.
    kReserved,  // It is empty, and waits for one of special_.
    kSkewed,
    kSurplus,  // It should have nothing.
  };
  struct Part {
    SlotSet slots;
    bool busy = false;
    bool has_refused = false;  // It has no room for slots of the present giver.
    Role role = Role::kEven;
    SlotSet kept = {};  // Its isolated slots, which only special_ moves.
  };

  void Apply(const discovery::SlotMove& move) {
    parts_[move.from].slots = parts_[move.from].slots.Without(move.slots);
    parts_[move.to].slots = parts_[move.to].slots.With(move.slots);
    parts_[move.from].busy = parts_[move.to].busy = true;
  }

  std::optional<uint32_t> FindSmallestEven() const {
    std::optional<uint32_t> best;
    for (uint32_t id = 0; id < goal_.partitions; ++id) {
      if (parts_[id].role != Role::kEven) continue;
      if (!best || parts_[id].slots.size() < parts_[*best].slots.size()) best = id;
    }
    return best;
  }

  void AssignRoles() {
    std::vector<discovery::SlotMove> homeless;
    for (uint32_t id = 0; id < parts_.size(); ++id) {
      Part& part = parts_[id];
      if (!goal_.isolated.empty())
        part.kept = part.slots.Without(part.slots.Without(goal_.isolated));
      if (id >= goal_.partitions) part.role = Role::kSurplus;
      if (id < goal_.partitions && part.slots.size() == 1 && !part.kept.empty()) {
        part.role = Role::kHome;
        continue;
      }
      for (const SlotSet::Range& range : part.kept.ranges()) {
        for (uint16_t slot = range.first; slot <= range.last; ++slot)
          homeless.push_back({.from = id, .slots = {slot, slot}});
      }
    }
    for (const discovery::SlotMove& move : homeless) FindHome(move);
    for (const uint32_t id : goal_.skewed) AssignSkewed(id);
  }

  // An empty partition takes the slot. If there is none, its owner gives away all other slots.
  void FindHome(discovery::SlotMove move) {
    const std::optional<uint32_t> smallest = FindSmallestEven();
    if (!smallest) return;
    const bool is_empty = parts_[*smallest].slots.empty();
    move.to = !is_empty && parts_[move.from].role == Role::kEven ? move.from : *smallest;
    parts_[move.to].role = is_empty ? Role::kReserved : Role::kHome;
    if (move.to != move.from) special_.push_back(std::move(move));
  }

  // Halving finds the large slots without knowing them, and ends after 14 steps at most.
  void AssignSkewed(uint32_t id) {
    Part& part = parts_[id];
    if (part.role != Role::kEven || CountEven() < 2) return;
    part.role = Role::kSkewed;
    halving_ = halving_ || (goal_.to_halve.contains(id) && part.slots.size() > 1);
    const std::optional<uint32_t> empty = FindSmallestEven();
    const SlotSet half = PickSlots(part.slots.Without(part.kept), {}, part.slots.size() / 2);
    if (!goal_.to_halve.contains(id) || half.empty() || !empty || CountEven() < 2) return;
    if (!parts_[*empty].slots.empty()) return;
    parts_[*empty].role = Role::kReserved;
    special_.push_back({.from = id, .to = *empty, .slots = half});
  }

  uint32_t CountEven() const {
    return static_cast<uint32_t>(std::ranges::count(parts_, Role::kEven, &Part::role));
  }

  void SetQuota() {
    uint32_t slots = 0;
    for (const Part& part : parts_) slots += part.role == Role::kSkewed ? 0 : Movable(part);
    const uint32_t takers = std::max(CountEven(), 1U);
    quota_low_ = slots / takers;
    quota_high_ = (slots + takers - 1) / takers;
    tolerance_ = quota_low_ / 32;
  }

  static uint32_t Movable(const Part& part) { return part.slots.size() - part.kept.size(); }
  static bool GivesAll(const Part& part) {
    return part.role == Role::kHome || part.role == Role::kSurplus;
  }
  uint32_t Surplus(const Part& part) const {
    if (GivesAll(part)) return Movable(part);
    return part.role == Role::kEven ? Movable(part) - std::min(Movable(part), quota_low_) : 0;
  }
  uint32_t Deficit(const Part& part) const {
    return part.role == Role::kEven ? quota_high_ - std::min(Movable(part), quota_high_) : 0;
  }
  bool MustGive(const Part& part) const {
    if (part.role == Role::kSurplus) return !part.slots.empty();
    if (GivesAll(part)) return Surplus(part) != 0;
    return !halving_ && Surplus(part) > quota_high_ - quota_low_ + tolerance_;
  }
  bool MustTake(const Part& part) const {
    if (halving_ && !part.slots.empty()) return false;
    return Deficit(part) > quota_high_ - quota_low_ + tolerance_;
  }

  // Pairs the largest surplus with the largest deficit, which needs the fewest moves. Returns false
  // if no pair is left.
  bool EvenOut(const SlotLimits& limits) {
    std::optional<uint32_t> from;
    std::optional<uint32_t> to;
    uint32_t surplus_max = 0;
    uint32_t deficit_max = 0;
    const auto urgency = [this](const Part& part) {
      return GivesAll(part) ? UINT32_MAX : Surplus(part);
    };
    for (uint32_t id = 0; id < parts_.size(); ++id) {
      const Part& part = parts_[id];
      surplus_max = std::max(surplus_max, Surplus(part));
      if (!part.has_refused) deficit_max = std::max(deficit_max, Deficit(part));
      if (part.busy) continue;
      if (Surplus(part) != 0 && (!from || urgency(part) >= urgency(parts_[*from]))) from = id;
      if (!part.has_refused && Deficit(part) > (to ? Deficit(parts_[*to]) : 0)) to = id;
    }
    if (!from) return false;
    if (!to) return EndTurnOf(*from);
    const Part& giver = parts_[*from];
    if (!MustGive(giver) && !MustTake(parts_[*to])) return EndTurnOf(*from);
    uint32_t count = std::min(Surplus(giver), Deficit(parts_[*to]));
    // A few slots more save a move.
    if (GivesAll(giver) && Surplus(giver) - count <= tolerance_) count = Surplus(giver);
    // A busy partition is a much better partner, so wait for it.
    const bool empties = GivesAll(giver) && count == Surplus(giver);
    if (!empties && count * 4 < std::min(surplus_max, deficit_max)) return EndTurnOf(*from);
    // A full node may block this move, while another one would relieve it.
    constexpr int kRefusalsMax = 8;
    const bool has_moved = TryMove(*from, *to, giver.slots.Without(giver.kept), count, limits);
    parts_[*to].has_refused = !has_moved;
    refusals_ += has_moved ? 0 : 1;
    if (has_moved || refusals_ == kRefusalsMax) EndTurnOf(*from);
    return true;
  }

  // Returns true if it has met a refusal, so that another giver may do better.
  bool EndTurnOf(uint32_t giver) {
    if (refusals_ == 0) return false;
    refusals_ = 0;
    for (Part& part : parts_) part.has_refused = false;
    parts_[giver].busy = true;
    return true;
  }

  bool TryMove(uint32_t from, uint32_t to, const SlotSet& offered, uint32_t count,
               const SlotLimits& limits) {
    if (parts_[from].busy || parts_[to].busy) return false;
    SlotSet slots = limits.reserve({.from = from, .to = to, .slots = offered}, count);
    if (slots.empty()) return false;
    planned_.push_back({.from = from, .to = to, .slots = std::move(slots)});
    parts_[from].kept = parts_[from].kept.Without(planned_.back().slots);
    Apply(planned_.back());
    return true;
  }

  const SlotGoal& goal_;
  std::vector<Part> parts_;                   // By id.
  std::vector<discovery::SlotMove> special_;  // These isolate a slot or halve a partition.
  std::vector<discovery::SlotMove> planned_;
  uint32_t quota_low_ = 0;
  uint32_t quota_high_ = 0;
  uint32_t tolerance_ = 0;
  int refusals_ = 0;      // For the present giver.
  bool halving_ = false;  // Each halving changes the quota, so evening out waits for the last.
};

}  // namespace

SlotSet PickSlots(const SlotSet& offered, const SlotSet& receiver, uint32_t count) {
  std::vector<SlotSet::Range> ranges = offered.ranges();
  std::ranges::stable_sort(ranges, {}, [&](const SlotSet::Range& range) {
    const bool adjoins = Touches(receiver, range.first - 1) || Touches(receiver, range.last + 1);
    return std::pair(!adjoins, range.size());
  });
  SlotSet picked;
  for (const SlotSet::Range& range : ranges) {
    const uint32_t taken = std::min(count, range.size());
    if (taken == 0) break;
    count -= taken;
    const auto first = static_cast<uint16_t>(
        Touches(receiver, range.first - 1) ? range.first : range.last + 1U - taken);
    picked = picked.With({first, static_cast<uint16_t>(first + taken - 1)});
  }
  return picked;
}

std::vector<discovery::SlotMove> PlanSlotMoves(const discovery::PartitionMap& map,
                                               const SlotGoal& goal, const SlotLimits& limits) {
  if (map.moves().size() >= limits.moves_max) return {};
  if (!map.moves().empty() && map.moves().front().home) return {};  // A regrouping runs alone.
  return SlotLayout(map, goal).Plan(limits.moves_max - map.moves().size(), limits);
}

size_t CountMisfits(const discovery::PartitionMap& map, const SlotGoal& goal) {
  return SlotLayout(map, goal).CountMisfits();
}

}  // namespace server
