#include "server/transfer/redis/entry_merger.h"

#include <algorithm>
#include <cassert>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/slot_record.h"

namespace server {
namespace {

// Returns the markers that raise the epoch.
std::vector<SlotEdit> EpochChangesIn(const raft::Entry& entry, discovery::SlotEpoch epoch) {
  std::vector<SlotEdit> edits;
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload ||
      std::string_view(*entry.payload).find(kSlotsMarker) == std::string_view::npos)
    return edits;
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    if (database != kMarkerDatabase || effect.args[0] != kSlotsMarker) continue;
    std::optional<SlotEdit> edit = base::DecodeFields<SlotEdit>(effect.args.back());
    assert(edit && "a marker of slots does not parse");
    if (edit->kind == SlotEdit::Kind::kKeys || edit->record.epoch <= epoch) continue;
    epoch = edit->record.epoch;
    edits.push_back(std::move(*edit));
  }
  return edits;
}

}  // namespace

EntryMerger::EntryMerger(const discovery::PartitionMap& map, discovery::SlotSet served)
    : served_(std::move(served)) {
  for (uint32_t id = 0; id < map.contents().shares.size(); ++id) {
    const bool is_served = map.SlotsOf(id).Without(served_).empty();
    logs_[id] = {.epoch = map.EpochOf(id),
                 .slots = is_served ? map.SlotsOf(id) : discovery::SlotSet()};
  }
}

void EntryMerger::Add(uint32_t partition, raft::Entry entry) {
  waiting_bytes_ += entry.payload_bytes();
  waiting_[partition].push_back(std::move(entry));
}

std::optional<EntryMerger::Merged> EntryMerger::Next() {
  for (auto each = waiting_.begin(); each != waiting_.end(); ++each) {
    auto& [partition, entries] = *each;
    Log& log = logs_[partition];
    if (log.awaits != 0 && !in_transit_.contains(log.awaits)) continue;
    const bool had_slots = !log.slots.empty();
    const bool had_all = log.slots == served_;
    const discovery::SlotEpoch before = log.epoch;
    if (!FollowMarkers(entries.front(), log)) continue;
    Merged merged{.partition = partition,
                  .entry = std::move(entries.front()),
                  .epoch = log.epoch,
                  .counts = had_slots || log.epoch != before,
                  .has_all_slots = had_all};
    waiting_bytes_ -= merged.entry.payload_bytes();
    entries.pop_front();
    if (entries.empty()) waiting_.erase(each);
    return failed_ ? std::nullopt : std::optional(std::move(merged));
  }
  return std::nullopt;
}

// A partition takes part in its next move only after a commit, so an entry has one such marker.
bool EntryMerger::FollowMarkers(const raft::Entry& entry, Log& log) {
  const std::vector<SlotEdit> edits = EpochChangesIn(entry, log.epoch);
  if (edits.empty()) return true;
  const SlotRecord& record = edits[0].record;
  if (edits.size() > 1 || edits[0].kind == SlotEdit::Kind::kRecount) {
    failed_ = true;
  } else if (edits[0].kind == SlotEdit::Kind::kLeave) {
    // A regrouping names the slots of its target, and moves none.
    const discovery::KeySet keys = record.foreign_keys();
    const bool regroups =
        !keys.homes.empty() && !log.slots.empty() && log.slots.Without(keys.slots) == log.slots;
    const discovery::SlotSet& slots = in_transit_[record.epoch] =
        regroups ? discovery::SlotSet() : keys.slots;
    failed_ = failed_ || !slots.Without(log.slots).empty();
    log.slots = log.slots.Without(slots);
  } else if (const auto arrived = in_transit_.extract(record.epoch)) {
    log.slots = log.slots.With(arrived.mapped());
  } else {
    log.awaits = record.epoch;
    return false;
  }
  log.epoch = record.epoch;
  log.awaits = 0;
  return true;
}

discovery::SlotEpoch EntryMerger::EpochOf(uint32_t partition) const {
  const auto found = logs_.find(partition);
  return found == logs_.end() ? 0 : found->second.epoch;
}

bool EntryMerger::Needs(uint32_t partition) const {
  const auto found = logs_.find(partition);
  return waiting_.contains(partition) || (found != logs_.end() && !found->second.slots.empty());
}

discovery::SlotEpoch EntryMerger::awaited() const {
  discovery::SlotEpoch oldest = in_transit_.empty() ? 0 : in_transit_.begin()->first;
  for (const auto& [partition, log] : logs_) {
    if (log.awaits != 0) oldest = oldest == 0 ? log.awaits : std::min(oldest, log.awaits);
  }
  return oldest;
}

}  // namespace server
