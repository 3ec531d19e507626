#include "server/cluster/membership/registry_slots.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/parse_number.h"
#include "server/cluster/membership/text_lines.h"

namespace server {
namespace {

std::string SlotLine(std::string_view key, std::initializer_list<uint64_t> numbers,
                     const std::string& rest = "") {
  std::string line = std::string(key) + "=";
  for (const uint64_t number : numbers) line += std::to_string(number) + " ";
  line += rest;
  if (rest.empty()) line.pop_back();
  return line + "\n";
}

// Reads the fields of one line. A malformed field clears `valid`.
class SlotFields {
 public:
  SlotFields(std::string_view text, bool& valid) : rest_(text), valid_(valid) {}

  template <typename Number>
  Number Next() {
    const size_t end = std::min(rest_.find(' '), rest_.size());
    const std::optional<Number> number = base::ParseNumber<Number>(rest_.substr(0, end));
    rest_.remove_prefix(std::min(end + 1, rest_.size()));
    valid_ = valid_ && number;
    return number.value_or(0);
  }
  template <typename Value>
  Value Rest() {
    const std::optional<Value> value = Value::Parse(rest_);
    valid_ = valid_ && value;
    return value.value_or(Value());
  }

 private:
  std::string_view rest_;
  bool& valid_;
};

bool HasValidSizing(const Registry& registry) {
  const Sizing& sizing = registry.sizing;
  if (sizing == Sizing()) return true;
  return sizing.partitions > sizing.isolated.size() && sizing.partitions <= discovery::kSlots;
}

bool HasValidFoundings(const Registry& registry) {
  return std::ranges::all_of(registry.placements, [&](const GroupPlacement& placement) {
    const Founding& founding = placement.founding;
    if (founding == Founding()) return true;
    const auto is_own = [&](raft::NodeId id) { return GenerationOf(id) >= founding.generation; };
    return founding.revision != 0 && founding.revision <= placement.since && founding.epoch != 0 &&
           founding.epoch <= registry.map.last_epoch() &&
           std::ranges::all_of(placement.replicas, is_own);
  });
}

}  // namespace

std::string EncodeSlotLines(const Registry& registry) {
  std::string text;
  if (const Sizing& sizing = registry.sizing; sizing != Sizing()) {
    text += SlotLine("sizing",
                     {sizing.partitions, sizing.automatic ? 1U : 0U, sizing.nodes, sizing.serial},
                     sizing.isolated.ToString());
  }
  const discovery::PartitionMap& map = registry.map;
  if (map.last_epoch() == 0) return text;
  text += SlotLine("map", {map.last_epoch(), registry.retired_generation});
  for (const auto& share : map.contents().shares)
    text += SlotLine("share", {share.epoch}, share.slots.ToString());
  for (const discovery::SlotMove& move : map.moves()) {
    text += SlotLine(move.home ? "regroup" : "move", {move.epoch, move.from, move.to},
                     move.home ? move.home->ToString() : move.slots.ToString());
  }
  if (!map.home().rules.empty())
    text += SlotLine("home", {map.contents().home_epoch}, map.home().ToString());
  for (size_t id = 0; id < registry.placements.size(); ++id) {
    const auto& [revision, generation, epoch] = registry.placements[id].founding;
    if (revision != 0) text += SlotLine("founded", {id, revision, generation, epoch});
  }
  return text;
}

bool DecodeSlotLines(std::string_view text, Registry& registry) {
  const auto groups = static_cast<uint32_t>(registry.placements.size());
  discovery::PartitionMap::Contents contents{.groups = groups};
  bool valid = true;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    valid =
        valid && contents.shares.size() + contents.moves.size() <= size_t{2} * discovery::kSlots;
    if (!valid) return;
    SlotFields in(value, valid);
    if (key == "sizing") {
      registry.sizing = {.partitions = in.Next<uint32_t>(),
                         .automatic = in.Next<uint32_t>() != 0,
                         .nodes = in.Next<uint32_t>()};
      registry.sizing.serial = in.Next<uint64_t>();
      registry.sizing.isolated = in.Rest<discovery::SlotSet>();
    } else if (key == "map") {
      contents.last_epoch = in.Next<uint32_t>();
      registry.retired_generation = in.Next<Generation>();
      valid = valid && contents.last_epoch != 0;
    } else if (key == "share") {
      contents.shares.push_back({in.Next<uint32_t>(), in.Rest<discovery::SlotSet>()});
    } else if (key == "move") {
      contents.moves.push_back({in.Next<uint32_t>(), in.Next<uint32_t>(), in.Next<uint32_t>(),
                                in.Rest<discovery::SlotSet>()});
    } else if (key == "regroup") {
      contents.moves.push_back({in.Next<uint32_t>(),
                                in.Next<uint32_t>(),
                                in.Next<uint32_t>(),
                                {},
                                in.Rest<discovery::HomeKeys>()});
    } else if (key == "home") {
      contents.home_epoch = in.Next<uint32_t>();
      contents.home = in.Rest<discovery::HomeKeys>();
      valid = valid && contents.home_epoch != 0 && !contents.home.rules.empty();
    } else if (key == "founded") {
      const auto id = in.Next<uint32_t>();
      valid = valid && id < groups;
      if (!valid) return;
      registry.placements[id].founding = {in.Next<uint64_t>(), in.Next<Generation>(),
                                          in.Next<uint32_t>()};
    }
  });
  if (!valid) return false;
  std::optional<discovery::PartitionMap> map;
  if (contents.last_epoch != 0) {
    map = discovery::PartitionMap::From(std::move(contents));
  } else if (contents.shares.empty() && contents.moves.empty()) {
    map.emplace(groups);
  }
  if (!map) return false;
  registry.map = *std::move(map);
  return HasValidSizing(registry) && HasValidFoundings(registry);
}

}  // namespace server
