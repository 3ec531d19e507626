#include "server/transaction/standby/step_parts.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ranges>
#include <span>
#include <unordered_set>
#include <utility>

#include "resp/split_args.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/effect_batch.h"
#include "server/transaction/coordinator/key_split.h"

namespace server {
namespace {

struct Owners {
  enum class Count : uint8_t { kNone, kOne, kSeveral };  // An effect without keys goes to all.

  Count count = Count::kNone;
  uint32_t only = 0;
};

struct SourceEffect {
  const Command* row;
  StoredCommand command;
  Owners owners;
};

// A command that may block logs its result instead, like one that draws a lease.
bool IsEffect(const Command* row, std::span<const std::string_view> args) {
  return row != nullptr && row->handler != nullptr && row->Has(kWrite) && !row->Has(kBlocking) &&
         (!row->Has(kInternal) || row->Has(kOwnEffect)) && ArityFits(*row, args.size());
}

Owners OwnersOf(const Command& row, std::span<const std::string_view> args,
                const discovery::PartitionMap& map) {
  using enum Owners::Count;
  if (map.partitions() == 1) return {kOne, 0};
  if (row.verb() == Verb::kStage) return {kOne, map.OwnerOf(commands::KeyOfStaged(args[1]))};
  if (row.Has(kKeyPatterns) && UsesUnnamedKeys(row, args)) return {kSeveral};
  Owners owners;
  (void)ForEachKey(row, args, [&](std::string_view key) {
    const uint32_t owner = map.OwnerOf(key);
    if (owners.count == kNone) owners = {kOne, owner};
    if (owners.only != owner) owners.count = kSeveral;
  });
  return owners;
}

std::expected<std::vector<SourceEffect>, std::string> ReadEffects(
    std::string_view effects, const discovery::PartitionMap& map) {
  std::vector<SourceEffect> listed;
  if (effects.empty()) return listed;
  EffectBatchReader reader(effects);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    const std::span<const std::string_view> args = effect.args;
    const Command* row = args.empty() ? nullptr : CommandOf(args);
    if (database >= storage::kDatabases || !IsEffect(row, args)) {
      std::string error = "ERR This release cannot apply ";
      resp::AppendQuoted(args.empty() ? "" : args[0].substr(0, 64), error);
      return std::unexpected(error);
    }
    const Owners owners = OwnersOf(*row, args, map);
    if (owners.count != Owners::Count::kSeveral || !row->Has(kEachKey)) {
      listed.push_back({row, {database, {args.begin(), args.end()}}, owners});
      continue;
    }
    for (const KeyPart& part : SplitKeys(*row, args, map))
      listed.push_back({row,
                        {database, {part.args.begin(), part.args.end()}},
                        {Owners::Count::kOne, part.partition}});
  }
  if (!reader.valid()) return std::unexpected(std::string(commands::kMalformedRequest));
  return listed;
}

// The keys that the later effects of a workspace use. A name stands for each database.
class NeededKeys {
 public:
  void Add(const SourceEffect& effect) {
    const std::vector<std::string_view> args = effect.command.views();
    has_all_ = has_all_ || UsesUnnamedKeys(*effect.row, args);
    (void)ForEachKey(*effect.row, args, [this](std::string_view key) { keys_.emplace(key); });
  }

  bool DependOn(const SourceEffect& effect) const {
    if (keys_.empty()) return false;
    bool depend = effect.row->Has(kAllKeys);
    (void)ForEachKey(*effect.row, effect.command.views(), [&](std::string_view key) {
      depend = depend || has_all_ || keys_.contains(std::string(key));
    });
    return depend;
  }

 private:
  std::unordered_set<std::string> keys_;
  bool has_all_ = false;
};

void Reverse(StepPart& part) {
  std::ranges::reverse(part.replayed.steps);
  for (std::vector<StoredCommand>& each : part.direct | std::views::values)
    std::ranges::reverse(each);
}

}  // namespace

std::vector<uint32_t> PartitionsWithSlots(const discovery::PartitionMap& map) {
  const auto has_slots = [&map](uint32_t partition) { return !map.SlotsOf(partition).empty(); };
  return {std::from_range, std::views::iota(0U, map.partitions()) | std::views::filter(has_slots)};
}

// It goes from the last effect to the first. A direct effect shares no key with a later replayed
// one, so it may follow them all.
std::expected<StepParts, std::string> DivideStep(std::string_view effects,
                                                 const discovery::PartitionMap& map,
                                                 size_t replayed_max) {
  auto listed = ReadEffects(effects, map);
  if (!listed) return std::unexpected(std::move(listed.error()));
  StepParts step{.parts = std::vector<StepPart>(1)};
  NeededKeys needed;
  for (SourceEffect& effect : *listed | std::views::reverse) {
    step.uses_all_keys = step.uses_all_keys || effect.row->Has(kAllKeys);
    bool is_needed = needed.DependOn(effect);
    const bool spans = effect.owners.count == Owners::Count::kSeveral;
    const bool fits = step.parts.back().replayed.steps.size() < replayed_max &&
                      !effect.row->Has(kAllKeys) && effect.row->verb() != Verb::kStoreStaged;
    if ((is_needed || spans) && !fits) {
      step.parts.emplace_back();
      needed = {};
      is_needed = false;
    }
    StepPart& part = step.parts.back();
    if (is_needed || spans) {
      needed.Add(effect);
      PartitionCall call = CallOf(*effect.row, effect.command.views(), effect.command.database, 2);
      part.replayed.transaction = true;
      part.replayed.steps.push_back(std::move(call.steps.front()));
    } else if (effect.owners.count == Owners::Count::kNone) {
      for (const uint32_t each : PartitionsWithSlots(map))
        part.direct[each].push_back(effect.command);
    } else {
      part.direct[effect.owners.only].push_back(std::move(effect.command));
    }
  }
  std::ranges::reverse(step.parts);
  std::ranges::for_each(step.parts, Reverse);
  return step;
}

}  // namespace server
