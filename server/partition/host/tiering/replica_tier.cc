#include "server/partition/host/tiering/replica_tier.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/field_codec.h"
#include "server/call/cold_values.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/slot_editor.h"
#include "storage/checkpoint/tiering/spill.h"
#include "storage/keyspace/tiering/value_reference.h"

namespace server {
namespace {

constexpr size_t kAnticipatedBytesMax = 2 << 20;

// Includes the effects on keys that are arriving from another partition.
void ForEachEffectOf(const raft::Entry& entry, base::FunctionRef<void(const KeyUse&)> visit) {
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    if (database == kMarkerDatabase && effect.args[0] == kSlotsMarker) {
      if (const auto edit = base::DecodeFields<SlotEdit>(effect.args.back()))
        ForEachEffect(*edit, visit);
    }
    const Command* command = database == kMarkerDatabase ? nullptr : CommandOf(effect.args);
    if (command != nullptr && database < storage::kDatabases)
      visit({*command, effect.args, database});
  }
}

}  // namespace

ReplicaTier::ReplicaTier(HostStatus& status, Partition& partition, Snapshots& snapshots,
                         const HostEnvironment& environment, std::function<void()> on_arrived)
    : status_(status),
      partition_(partition),
      send_([send = environment.send_to_tier](raft::NodeId to, const TierMessage& message) {
        if (send) send(to, message.Encode());
      }),
      snapshots_(snapshots),
      repair_(status, partition, send_),
      readers_(environment.readers),
      store_(environment.store),
      on_arrived_(std::move(on_arrived)) {
  if (readers_ != nullptr) partition.keyspace().set_value_reader(this);
}

void ReplicaTier::Start(std::shared_ptr<storage::ValueRead> read, storage::Urgency urgency) {
  (urgency == storage::Urgency::kCommand ? for_commands_ : for_scans_).push_back(std::move(read));
  is_used_ = true;
  status_.RequestFlush();
}

void ReplicaTier::Anticipate(int database, const storage::ItemHead& item,
                             storage::Urgency urgency) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  if (tier.fetched_bytes() + item.location().value_bytes() > kAnticipatedBytesMax) return;
  anticipated_.push_back({database, std::string(item.key()), tier.Fetch(item, urgency), urgency});
  is_used_ = true;
}

void ReplicaTier::StartReads() {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ValueTier& tier = keyspace.tier();
  std::erase_if(anticipated_, [&](const Anticipated& each) {
    if (!each.handle->has_arrived) return false;
    storage::ItemHead* item = keyspace.database(each.database).Find(keyspace.Hash(each.key));
    // The command that needs the value reports a failure.
    if (item != nullptr && tier.IsAtHand(*item))
      (void)tier.Load(each.database, *item, {partition_.options().memory, base::MemoryUse::kWork},
                      each.urgency);
    return true;
  });
  if (!for_commands_.empty()) {
    const uint64_t now_ms = partition_.state().slow_ms();
    awaited_[now_ms] += for_commands_.size();
    readers_->Read(for_commands_, storage::Urgency::kCommand,
                   lifetime_.Guard([this, now_ms](ValueReaders::Reads reads) {
                     if ((awaited_[now_ms] -= reads.size()) == 0) awaited_.erase(now_ms);
                     OnArrived(reads);
                   }));
    for_commands_.clear();
  }
  StartScanReads();
  if (partition_.started() && entry_.index <= partition_.state().executed()) {
    entry_values_.clear();
    entry_memory_ = {};
  }
  tier.ForgetReads();
  is_used_ = tier.fetched_bytes() != 0 || !for_scans_.empty() || !anticipated_.empty();
}

// One job at a time leaves the disk to the commands, and lets neighbours share a read. A scan asks
// for a number of keys, whatever their sizes, so its reads slow down while memory is short.
void ReplicaTier::StartScanReads() {
  constexpr size_t kJobBytes = 1 << 20;
  constexpr size_t kBytesPerMsWhileShort = 16 << 10;
  if (is_scanning_ || for_scans_.empty()) return;
  size_t bytes = 0;
  auto end = for_scans_.begin();
  for (; end != for_scans_.end() && bytes < 2 * kJobBytes; ++end)
    bytes += (*end)->location.load_bytes();
  scan_memory_ = base::Reservation(partition_.options().memory, base::MemoryUse::kUpkeep);
  const uint64_t now_ms = partition_.monotonic_ms();
  if (scan_memory_.GrowOrWait(bytes) != base::Grant::kYes) {
    if (next_scan_ms_ == 0) next_scan_ms_ = now_ms + bytes / kBytesPerMsWhileShort;
    if (now_ms < next_scan_ms_) return;
  }
  next_scan_ms_ = 0;
  const Reads job(for_scans_.begin(), end);
  for_scans_.erase(for_scans_.begin(), end);
  if (scan_memory_.bytes() == 0 && bytes > 6 * kJobBytes) {  // The process might not survive it.
    for (const auto& read : job)
      read->value = std::unexpected(
          storage::Error{storage::Code::kNoMemory, "there is no memory for a value"});
    return OnArrived(job);
  }
  is_scanning_ = true;
  readers_->Read(job, storage::Urgency::kScan, lifetime_.Guard([this](ValueReaders::Reads reads) {
    is_scanning_ = false;
    scan_memory_ = {};
    OnArrived(reads);
  }));
}

void ReplicaTier::OnArrived(ValueReaders::Reads reads) {
  for (const std::shared_ptr<storage::ValueRead>& read : reads) read->has_arrived = true;
  is_used_ = true;
  status_.RequestFlush();
  on_arrived_();
}

uint64_t ReplicaTier::waited_ms() const {
  return awaited_.empty() ? 0 : partition_.state().slow_ms() - awaited_.begin()->first;
}

void ReplicaTier::Tick() {
  if (awaited_.empty() && for_commands_.empty()) entry_memory_ = {};  // Its values have arrived.
  if (awaits_room_ || next_scan_ms_ != 0 || read_again_ms_ != 0) status_.RequestFlush();
  awaits_room_ = false;  // That Flush asks again.
  if (partition_.state().slow_ms() >= read_again_ms_) read_again_ms_ = 0;
  OfferCheckpoint();
  if (partition_.keyspace().has_undo_log()) return;
  scrub_.Tick(partition_.keyspace(), partition_.state().slow_ms());
  const bool repairs = !repair_.idle() || !wanted_.idle();
  if (repairs) {
    partition_.Seal();
    status_.RequestFlush();
  }
  wanted_.Tick();
  repair_.Tick();
  if (repairs) on_arrived_();  // Commands may wait for a suspect.
}

void ReplicaTier::OfferCheckpoint() {
  constexpr uint64_t kOfferEveryMs = 100;
  const std::optional<raft::SnapshotInfo>& kept = snapshots_.kept();
  if (!kept || partition_.leader() == raft::kNobody || partition_.monotonic_ms() < offer_due_ms_)
    return;
  offer_due_ms_ = partition_.monotonic_ms() + kOfferEveryMs;
  send_(partition_.leader(), {.kind = TierMessage::kCheckpointOffered,
                              .term = kept->last.term,
                              .index = kept->last.index});
}

void ReplicaTier::OnMessage(raft::NodeId node, std::string_view bytes) {
  std::optional<TierMessage> message = base::DecodeFields<TierMessage>(bytes);
  if (!message || !partition_.started()) return;
  const raft::Position position{message->term, message->index};
  switch (message->kind) {
    case TierMessage::kWarmUp:
      return handover_.OnAsked(node);
    case TierMessage::kWarm:
      return handover_.OnWarm(node);
    case TierMessage::kKeyWanted:
      return wanted_.OnWanted(node, std::move(*message));
    case TierMessage::kKey:
    case TierMessage::kKeyUnreadable:
    case TierMessage::kKeyNotNow:
      return repair_.OnAnswer(node, std::move(*message));
    case TierMessage::kCheckpointOffered:
      if (!partition_.serving()) return;
      message->kind = snapshots_.OnOffered(node, position) ? TierMessage::kCheckpointAccepted
                                                           : TierMessage::kCheckpointRefused;
      return send_(node, *message);
    case TierMessage::kCheckpointAccepted:
    case TierMessage::kCheckpointRefused:
      return snapshots_.OnOfferAnswered(node, position,
                                        message->kind == TierMessage::kCheckpointAccepted);
    default:
      return;
  }
}

// Returns false while the entry should wait for room.
bool ReplicaTier::FetchFor(const raft::Entry& entry) {
  constexpr uint64_t kRoomWaitMs = 2000;
  storage::ValueTier& tier = partition_.keyspace().tier();
  std::vector<const storage::ItemHead*> items;
  std::unordered_set<const storage::ItemHead*> seen;
  size_t bytes = 0;
  size_t load_bytes = 0;
  size_t arrived_bytes = 0;
  ForEachEffectOf(entry, [&](const KeyUse& use) {
    ForEachColdValue(partition_.keyspace(), use, [&](storage::ItemHead& item) {
      if (!seen.insert(&item).second) return;
      if (!entry_values_.empty() && tier.IsAtHand(item)) {
        arrived_bytes += item.location().value_bytes();
        return;
      }
      items.push_back(&item);
      bytes += item.location().value_bytes();
      load_bytes += item.location().load_bytes();
    });
  });
  const bool takes_steps = bytes + arrived_bytes > EntryApplier::kStepBytes;
  if (items.empty() && !takes_steps) return true;

  base::Reservation memory(partition_.options().memory, base::MemoryUse::kUpkeep);
  const base::Grant grant = items.empty() ? base::Grant::kYes : memory.GrowOrWait(load_bytes);
  // Between its steps, an entry cannot free the values of other partitions.
  const bool awaits_step = takes_steps && (items.empty() || grant == base::Grant::kNever) &&
                           memory.GrowOrWait(2 * EntryApplier::kStepBytes) != base::Grant::kYes;
  const uint64_t now_ms = partition_.monotonic_ms();
  if (grant != base::Grant::kLater && !awaits_step) {
    if (!takes_steps || items.empty() || grant == base::Grant::kNever) room_due_ms_.reset();
  } else {
    if (!room_due_ms_ || now_ms > *room_due_ms_ + 10 * kRoomWaitMs)
      room_due_ms_ = now_ms + kRoomWaitMs;
    if (now_ms < *room_due_ms_) return false;
  }
  if (grant != base::Grant::kYes && bytes > EntryApplier::kStepBytes) return true;
  memory.ShrinkTo(bytes);
  entry_memory_ = std::move(memory);
  for (const storage::ItemHead* item : items)
    entry_values_.push_back(tier.Fetch(*item, storage::Urgency::kCommand));
  return true;
}

// The event loop does not run meanwhile, so no reader sees a part of the entry.
void ReplicaTier::MakeRoomWithin(const raft::Entry& entry) {
  constexpr size_t kSampleKeys = 256;
  constexpr size_t kWantedBytes = 2 * EntryApplier::kStepBytes;
  storage::Keyspace& keyspace = partition_.keyspace();
  const auto has_room = [this] {
    return base::MayAllocate(partition_.options().memory, base::MemoryUse::kUpkeep, kWantedBytes);
  };
  if (keyspace.tier().files().empty() || has_room()) return;
  const size_t before = keyspace.memory_bytes();
  // The first sample may begin at the end of the table.
  for (int empty = 0; empty < 2 && keyspace.memory_bytes() + kWantedBytes > before;) {
    std::vector<storage::ValueTier::Candidate> sample;
    keyspace.tier().Sample(kSampleKeys, storage::EvictionPolicy::Order::kRandom, sample);
    std::ranges::for_each(sample, storage::ValueTier::Drop);
    if (sample.empty()) ++empty;
  }
  if (has_room()) return;

  storage::SpilledKeys keys;
  ForEachEffectOf(entry, [&](const KeyUse& use) {
    (void)ForEachKey(use.command, use.args, [&](std::string_view key) {
      const storage::ItemHead* item = keyspace.database(use.database).Find(keyspace.Hash(key));
      if (item != nullptr && !item->is_placed() && storage::IsMovable(*item))
        keys.emplace(use.database, key);
    });
  });
  const storage::Status spilled =
      storage::SpillValues(keyspace, keys, *store_->tiered(), partition_.id());
  if (!spilled) status_.Report("cannot write the values of a large entry: " + spilled.error().what);
}

bool ReplicaTier::HasValuesFor(const raft::Entry& entry) {
  storage::Keyspace& keyspace = partition_.keyspace();
  if (!keyspace.has_cold_values() || entry.kind != raft::EntryKind::kCommands || !entry.payload)
    return true;
  if (read_again_ms_ != 0) return false;
  repair_.TakeAnswers();
  const raft::Position position{entry.term, entry.index};
  if (std::exchange(entry_, position) != position) entry_values_.clear();
  const auto has_arrived = [](const storage::ValueHandle& handle) { return handle->has_arrived; };
  if (!std::ranges::all_of(entry_values_, has_arrived)) return false;
  entry_memory_ = {};
  awaits_room_ = !FetchFor(entry);
  if (awaits_room_ || !std::ranges::all_of(entry_values_, has_arrived)) return false;
  if (!ShouldReadAgain()) return true;
  constexpr uint64_t kPauseMs = 100;
  read_again_ms_ = partition_.state().slow_ms() + kPauseMs;
  entry_values_.clear();
  is_used_ = true;
  return false;
}

// An entry that is applied without its values costs this replica their keys. So it waits for an
// error to pass.
bool ReplicaTier::ShouldReadAgain() {
  bool may_pass = false;
  for (const storage::ValueHandle& handle : entry_values_) {
    if (handle->value || handle->value.error().code == storage::Code::kCorrupt) continue;
    if (!storage::IsDiskFault(handle->value.error())) return true;
    may_pass = true;
  }
  if (!may_pass || partition_.eviction().policy().evicts_any()) return false;
  const uint64_t now_ms = partition_.state().slow_ms();
  if (failed_ms_ == 0 || now_ms > failed_ms_ + ValueRepair::kLastingMs) failing_since_ms_ = now_ms;
  failed_ms_ = now_ms;
  return now_ms < failing_since_ms_ + ValueRepair::kLastingMs;
}

void ReplicaTier::set_behind(bool behind) {
  if (std::exchange(is_behind_, behind) || behind) status_.RequestFlush();
}

}  // namespace server
