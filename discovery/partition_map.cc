#include "discovery/partition_map.h"

#include <algorithm>
#include <set>
#include <utility>

namespace discovery {
namespace {

bool HasOneOwnerEach(const PartitionMap::Contents& contents) {
  std::vector<bool> owned(kSlots);
  for (size_t id = 0; id < contents.shares.size(); ++id) {
    const PartitionMap::Share& share = contents.shares[id];
    if (share.epoch > contents.last_epoch) return false;
    if (id >= contents.groups && !share.slots.empty()) return false;
    for (const SlotSet::Range& range : share.slots.ranges()) {
      for (uint32_t slot = range.first; slot <= range.last; ++slot) {
        if (owned[slot]) return false;
        owned[slot] = true;
      }
    }
  }
  return std::find(owned.begin(), owned.end(), false) == owned.end();
}

bool AreMovesPossible(const PartitionMap::Contents& contents) {
  std::set<uint32_t> busy;
  std::set<SlotEpoch> epochs;
  return std::ranges::all_of(contents.moves, [&](const SlotMove& move) {
    for (const uint32_t id : {move.from, move.to}) {
      if (id >= contents.groups || !busy.insert(id).second) return false;
      if (contents.shares[id].epoch >= move.epoch) return false;
    }
    if (move.epoch > contents.last_epoch || !epochs.insert(move.epoch).second) return false;
    if (move.home) {
      return contents.moves.size() == 1 && move.slots.empty() &&
             !contents.shares[move.from].slots.empty() && !contents.shares[move.to].slots.empty();
    }
    return !move.slots.empty() && move.slots.Without(contents.shares[move.from].slots).empty();
  });
}

}  // namespace

PartitionMap::PartitionMap(uint32_t partitions) {
  assert(partitions >= 1);
  assert(partitions <= kSlots);
  // The least slot s for which s * partitions / kSlots reaches `id`, as in version 0.1.0.
  const auto begin = [partitions](uint32_t id) {
    return static_cast<uint16_t>((id * kSlots + partitions - 1) / partitions);
  };
  Contents contents{.groups = partitions};
  for (uint32_t id = 0; id < partitions; ++id)
    contents.shares.push_back({0, SlotSet(begin(id), static_cast<uint16_t>(begin(id + 1) - 1))});
  Set(std::move(contents));
}

std::optional<PartitionMap> PartitionMap::From(Contents contents) {
  if (contents.groups > contents.shares.size() || contents.shares.size() > kSlots ||
      !HasOneOwnerEach(contents) || !AreMovesPossible(contents))
    return std::nullopt;
  PartitionMap map;
  map.Set(std::move(contents));
  return map;
}

void PartitionMap::Set(Contents contents) {
  auto table = std::make_shared<Table>(Table{std::move(contents), std::vector<uint16_t>(kSlots)});
  partitions_ = 0;
  version_ = 0;
  for (uint32_t id = 0; id < table->contents.shares.size(); ++id) {
    const Share& share = table->contents.shares[id];
    version_ += share.epoch;
    if (!share.slots.empty()) partitions_ = id + 1;
    for (const SlotSet::Range& range : share.slots.ranges())
      std::fill_n(table->owners.begin() + range.first, range.size(), static_cast<uint16_t>(id));
  }
  owners_ = table->owners.data();
  table_ = std::move(table);
}

uint16_t PartitionMap::FirstSlot(uint32_t partition) const {
  const SlotSet& slots = SlotsOf(partition);
  return slots.empty() ? uint16_t{0} : slots.ranges().front().first;
}

const SlotMove* PartitionMap::MoveOf(uint32_t partition) const {
  const auto found = std::ranges::find_if(moves(), [partition](const SlotMove& move) {
    return move.from == partition || move.to == partition;
  });
  return found == moves().end() ? nullptr : &*found;
}

KeySet PartitionMap::KeysOf(SlotSet slots) const {
  KeySet keys{std::move(slots)};
  if (!home().rules.empty()) keys.homes.push_back(home());
  return keys;
}

KeySet PartitionMap::LeavingKeys(const SlotMove& move) const {
  return move.home ? KeySet{SlotsOf(move.to), {*move.home}} : KeysOf(move.slots);
}

KeySet PartitionMap::ArrivingKeys(const SlotMove& move) const {
  return KeysOf(move.home ? SlotsOf(move.from) : move.slots);
}

void PartitionMap::ClearHome() {
  assert(partitions() == 1 && moves().empty());  // So no key changes its owner.
  if (home().rules.empty()) return;
  Contents next = contents();
  next.home = {};
  next.home_epoch = 0;
  Set(std::move(next));
}

uint32_t PartitionMap::AddGroup() {
  assert(groups() < kSlots);
  Contents next = contents();
  ++next.last_epoch;
  if (next.groups++ == next.shares.size()) next.shares.emplace_back();
  Set(std::move(next));
  return groups() - 1;
}

void PartitionMap::RetireLastGroup() {
  assert(partitions() < groups());
  assert(MoveOf(groups() - 1) == nullptr);
  Contents next = contents();
  --next.groups;
  Set(std::move(next));
}

SlotEpoch PartitionMap::Plan(uint32_t from, uint32_t to, SlotSet slots,
                             std::optional<HomeKeys> home) {
  Contents next = contents();
  next.moves.push_back({++next.last_epoch, from, to, std::move(slots), std::move(home)});
  assert(AreMovesPossible(next));
  Set(std::move(next));
  return last_epoch();
}

void PartitionMap::SkipEpochs(SlotEpoch count) {
  Contents next = contents();
  next.last_epoch += count;
  Set(std::move(next));
}

bool PartitionMap::Complete(SlotEpoch epoch) {
  const auto found = std::ranges::find(moves(), epoch, &SlotMove::epoch);
  if (found == moves().end()) return false;
  Contents next = contents();
  next.shares[found->from] = {epoch, SlotsOf(found->from).Without(found->slots)};
  next.shares[found->to] = {epoch, SlotsOf(found->to).With(found->slots)};
  if (const std::optional<HomeKeys>& home = found->home) {
    next.home = *home;
    next.home_epoch = home->rules.empty() ? 0 : epoch;
  }
  next.moves.erase(next.moves.begin() + (found - moves().begin()));
  Set(std::move(next));
  return true;
}

}  // namespace discovery
