#include "server/cluster/placement/home_rules.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "server/cluster/placement/resize_rules.h"
#include "server/cluster/placement/sizing.h"
#include "server/cluster/placement/slot_planner.h"

namespace server {
namespace {

using discovery::HomeKeys;
using discovery::HomeRule;
using discovery::SlotSet;

// Each regrouping walks all partitions, so the list must stop changing even if the names never do.
constexpr size_t kLearnedRulesMax = 64;

// An operator who has chosen the number of partitions wants the keys spread.
bool LearnsPatterns(const Registry& registry, const ControlFacts& facts) {
  return facts.together.learns && registry.sizing.automatic;
}

const PatternBytes* FindBytes(const PartitionMeasure& measure, const std::string& pattern) {
  const auto found = std::ranges::find(measure.patterns, pattern, &PatternBytes::pattern);
  return found == measure.patterns.end() ? nullptr : &*found;
}

struct KeyBytes {
  uint64_t all = 0;
  uint64_t largest = 0;

  KeyBytes With(KeyBytes other) const {
    return {all + other.all, std::max(largest, other.largest)};
  }
  // The largest key, such as a long queue, must lie in some partition anyway.
  uint64_t divisible() const { return all - std::min(all, largest); }
};

// Every partition must be at rest.
class Regrouping {
 public:
  explicit Regrouping(const Round& round)
      : round_(round), map_(round.next().map), facts_(round.facts()), wanted_(map_.home()) {
    const std::vector<std::string>& named = facts_.together.named;
    const bool learns = LearnsPatterns(round.next(), facts_);
    for (HomeRule& rule : wanted_.rules) rule.leaves = !IsNamed(rule) && (rule.leaves || !learns);
    for (const std::string& pattern : named) {
      const std::optional<KeyBytes> bytes = BytesOf(pattern);
      if (!bytes || IsListed(pattern) || wanted_.rules.size() == discovery::kHomeRulesMax) continue;
      // Gathering only a part would fill the nodes for nothing.
      if (bytes->all / 2 > FreeBytesOf(home_) && bytes->all > MeanBytes() / 4) {
        NoteLack(home_);
      } else {
        wanted_.rules.push_back({pattern});
      }
    }
    if (learns) Learn();
  }

  // Keys leave first, because that frees memory for those that arrive.
  std::optional<discovery::SlotMove> Next() {
    for (const bool leaves : {true, false}) {
      for (uint32_t id = 0; id < map_.partitions(); ++id) {
        if (id == home_ || map_.SlotsOf(id).empty()) continue;
        if (auto move = MoveWith(id, leaves)) return move;
      }
    }
    return std::nullopt;
  }
  const std::string& refusal() const { return refusal_; }

 private:
  bool IsNamed(const HomeRule& rule) const {
    return std::ranges::count(facts_.together.named, rule.pattern) != 0;
  }
  bool IsListed(const std::string& pattern) const {
    return std::ranges::count(wanted_.rules, pattern, &HomeRule::pattern) != 0;
  }

  void NoteLack(uint32_t partition) {
    refusal_ =
        "partition " + std::to_string(partition) + " lacks the memory for keys of keep-together";
  }

  uint64_t MeanBytes() const {
    uint64_t bytes = 0;
    for (const auto& [id, measure] : facts_.measures) bytes += measure.bytes;
    return bytes / map_.partitions();
  }

  std::optional<KeyBytes> BytesOf(const std::string& pattern) const {
    KeyBytes bytes;
    for (uint32_t id = 0; id < map_.partitions(); ++id) {
      if (map_.SlotsOf(id).empty()) continue;
      const PatternBytes* its = FindBytes(facts_.measures.at(id), pattern);
      if (its == nullptr) return std::nullopt;
      bytes = bytes.With({its->bytes, its->largest});
    }
    return bytes;
  }

  // Learned keys arrive while they take an eighth of an average partition, and leave at a half.
  void Learn() {
    const uint64_t arrival_max = MeanBytes() / 8;
    KeyBytes kept;
    std::vector<std::pair<KeyBytes, HomeRule*>> learned;
    for (HomeRule& rule : wanted_.rules) {
      if (rule.leaves || IsNamed(rule)) continue;
      const std::optional<KeyBytes> bytes = BytesOf(rule.pattern);
      if (!bytes) return;
      learned.emplace_back(*bytes, &rule);
    }
    std::ranges::sort(learned, {}, [](const auto& each) { return each.first.all; });
    for (const auto& [bytes, rule] : learned) {
      rule->leaves = kept.With(bytes).divisible() > 4 * arrival_max;
      if (!rule->leaves) kept = kept.With(bytes);
    }
    if (facts_.calm == Calm::kNo) return;
    // A prefix sorts before the longer patterns that it covers.
    for (const std::string& pattern : facts_.joined) {
      if (wanted_.rules.size() >= kLearnedRulesMax) return;
      const std::optional<KeyBytes> bytes = BytesOf(pattern);
      if (!bytes || IsListed(pattern) || wanted_.Covers(pattern)) continue;
      if (bytes->divisible() > arrival_max || kept.With(*bytes).divisible() > 2 * arrival_max)
        continue;
      kept = kept.With(*bytes);
      wanted_.rules.push_back({pattern});
    }
  }

  // Half of the free memory is left to the clients, or an eighth beside one large key.
  uint64_t FreeBytesOf(uint32_t partition) const {
    uint64_t least = kUnlimitedRoom;
    for (const raft::NodeId id : round_.next().NodesOf(partition)) {
      const NodeFacts* node = round_.FactsOf(*round_.next().Find(id));
      least = std::min(least, node == nullptr ? 0 : node->room);
    }
    return least / 2;
  }

  // Moves as many keys between the home partition and `other` as the target can hold.
  std::optional<discovery::SlotMove> MoveWith(uint32_t other, bool leaves) {
    constexpr uint32_t kMovesMax = 256;  // Each move walks the whole source.
    const uint32_t from = leaves ? home_ : other;
    const uint32_t to = leaves ? other : home_;
    uint64_t free_bytes = FreeBytesOf(to);
    HomeKeys after = wanted_;
    for (HomeRule& rule : after.rules) {
      const PatternBytes* size = FindBytes(facts_.measures.at(from), rule.pattern);
      if (rule.leaves != leaves || size == nullptr) continue;
      const SlotSet outside = map_.SlotsOf(other).Without(rule.slots);
      const SlotSet offered = leaves ? map_.SlotsOf(other).Without(outside) : outside;
      const uint32_t holding =
          leaves ? rule.slots.With(map_.SlotsOf(home_)).size() : offered.size();
      const uint64_t slot_bytes = size->bytes / std::max(holding, 1U) + 1;
      const auto count =
          static_cast<uint32_t>(std::min<uint64_t>(offered.size(), free_bytes / slot_bytes));
      if (count * kMovesMax < offered.size() ||
          (!offered.empty() && size->largest / 7 * 4 > free_bytes)) {
        NoteLack(to);
        continue;
      }
      free_bytes -= count * slot_bytes;
      // The keys of the home partition's own slots change only their slot.
      const SlotSet changed = PickSlots(offered, {}, count).With(map_.SlotsOf(home_));
      rule.slots = leaves ? rule.slots.Without(changed) : rule.slots.With(changed);
    }
    if (after == wanted_) return std::nullopt;
    std::erase_if(after.rules, [](const HomeRule& rule) { return rule.slots.empty(); });
    return discovery::SlotMove{.from = from, .to = to, .home = std::move(after)};
  }

  const Round& round_;
  const discovery::PartitionMap& map_;
  const ControlFacts& facts_;
  const uint32_t home_ = map_.PartitionOf(discovery::kHomeSlot);
  std::string refusal_;
  HomeKeys wanted_;  // The present slots of each rule, and the direction in which they change.
};

}  // namespace

std::vector<std::string> PatternsToWeigh(const Registry& registry, const ControlFacts& facts) {
  if (registry.map.partitions() == 1) return {};
  std::set<std::string> patterns(facts.together.named.begin(), facts.together.named.end());
  for (const HomeRule& rule : registry.map.home().rules) patterns.insert(rule.pattern);
  if (LearnsPatterns(registry, facts) && registry.map.home().rules.size() < kLearnedRulesMax)
    patterns.insert(facts.joined.begin(), facts.joined.end());
  return {patterns.begin(), patterns.end()};
}

void StartRegrouping(Round& round) {
  Registry& next = round.next();
  if (!next.map.moves().empty()) return;
  if (next.map.partitions() == 1) return next.map.ClearHome();
  if (round.facts().moves_max == 0 || !AllUseTransactions(round)) return;
  for (uint32_t id = 0; id < next.map.partitions(); ++id) {
    if (!round.IsSettled(id) || MeasureAtRest(next, round.facts(), id) == nullptr) return;
  }
  Regrouping regrouping(round);
  const std::optional<discovery::SlotMove> move = regrouping.Next();
  if (!move && !regrouping.refusal().empty()) round.Log(regrouping.refusal());
  if (!move) return;
  next.map.Plan(move->from, move->to, {}, move->home);
  round.Log("keys move from partition " + std::to_string(move->from) + " to partition " +
            std::to_string(move->to) + " for keep-together");
}

}  // namespace server
