#include "server/tiering/host/replica_tier.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/slot_editor.h"
#include "server/tiering/call/cold_values.h"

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
        if (send) send(to, base::EncodeFields(message));
      }),
      repair_(status, partition, snapshots, send_),
      readers_(environment.readers),
      on_arrived_(std::move(on_arrived)) {
  if (readers_ != nullptr) partition.keyspace().set_value_reader(this);
}

void ReplicaTier::Start(std::shared_ptr<storage::ValueRead> read, storage::Urgency urgency) {
  (urgency == storage::Urgency::kCommand ? for_commands_ : for_scans_).push_back(std::move(read));
  is_used_ = true;
  status_.RequestFlush();
}

void ReplicaTier::Anticipate(int database, const storage::Item& item, storage::Urgency urgency) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  if (tier.fetched_bytes() + item.location().value_bytes() > kAnticipatedBytesMax) return;
  anticipated_.push_back({database, std::string(item.key()), tier.Fetch(item, urgency), urgency});
  is_used_ = true;
}

void ReplicaTier::StartReads() {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ValueTier& tier = keyspace.tier();
  std::erase_if(anticipated_, [&](const Anticipated& each) {
    if (!each.ticket->has_arrived) return false;
    storage::Item* item = keyspace.database(each.database).Find(keyspace.Hash(each.key));
    // The command that needs the value reports a failure.
    if (item != nullptr && tier.IsAtHand(*item))
      (void)tier.Load(each.database, *item, each.urgency);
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
  // One job at a time leaves the disk to the commands, and lets neighbours share a read.
  if (!is_scanning_ && !for_scans_.empty()) {
    is_scanning_ = true;
    readers_->Read(std::exchange(for_scans_, {}), storage::Urgency::kScan,
                   lifetime_.Guard([this](ValueReaders::Reads reads) {
                     is_scanning_ = false;
                     OnArrived(reads);
                   }));
  }
  if (partition_.started() && entry_.index <= partition_.state().executed()) entry_values_.clear();
  tier.ForgetReads();
  is_used_ = tier.fetched_bytes() != 0 || !for_scans_.empty() || !anticipated_.empty();
}

void ReplicaTier::OnArrived(ValueReaders::Reads reads) {
  for (const std::shared_ptr<storage::ValueRead>& read : reads) {
    read->has_arrived = true;
    if (!read->value && storage::IsDamage(read->value.error()))
      repair_.OnDamage(read->value.error());
  }
  is_used_ = true;
  status_.RequestFlush();
  on_arrived_();
}

uint64_t ReplicaTier::waited_ms() const {
  return awaited_.empty() ? 0 : partition_.state().slow_ms() - awaited_.begin()->first;
}

void ReplicaTier::Tick() {
  constexpr size_t kRescueBytes = 4 << 20;
  const bool was_repairing = repair_.active();
  repair_.Tick(
      /*may_load=*/was_repairing && !is_behind_ &&
      base::MayAllocate(partition_.options().memory, base::MemoryUse::kUpkeep, kRescueBytes));
  if (was_repairing) on_arrived_();  // Commands may have waited for the repair.
}

void ReplicaTier::OnMessage(raft::NodeId node, std::string_view bytes) {
  const std::optional<TierMessage> message = base::DecodeFields<TierMessage>(bytes);
  if (!message) return;
  if (message->kind == TierMessage::kWarmUp) handover_.OnAsked(node);
  if (message->kind == TierMessage::kWarm) handover_.OnWarm(node);
  if (message->kind == TierMessage::kValueWanted) repair_.rescue().OnWanted(node, *message);
  if (message->kind != TierMessage::kValue || !repair_.rescue().OnValue(*message)) return;
  entry_values_.clear();  // One of them may have failed.
  status_.RequestFlush();
}

bool ReplicaTier::HasValuesFor(const raft::Entry& entry) {
  storage::Keyspace& keyspace = partition_.keyspace();
  if (!keyspace.has_cold_values() || entry.kind != raft::EntryKind::kCommands || !entry.payload)
    return true;
  const raft::Position position{entry.term, entry.index};
  if (std::exchange(entry_, position) != position) entry_values_.clear();
  const auto has_arrived = [](const storage::ValueTicket& ticket) { return ticket->has_arrived; };
  if (!std::ranges::all_of(entry_values_, has_arrived)) return false;
  const size_t known = entry_values_.size();
  ForEachEffectOf(entry, [&](const KeyUse& use) {
    ForEachColdValue(keyspace, use, [&](storage::Item& item) {
      if (known == 0 || !keyspace.tier().IsAtHand(item))
        entry_values_.push_back(keyspace.tier().Fetch(item, storage::Urgency::kCommand));
    });
  });
  if (!std::ranges::all_of(entry_values_, has_arrived)) return false;
  const auto failed =
      std::ranges::find_if(entry_values_, [](const auto& each) { return !each->value; });
  if (failed == entry_values_.end()) return true;
  const storage::Error error = (*failed)->value.error();
  if (!storage::IsDamage(error)) {
    entry_values_.clear();  // A later Flush reads them again.
    return false;
  }
  // The entry waits for a snapshot, if a peer could send one.
  repair_.OnDamage(error);
  repair_.OnEntryBlocked();
  return partition_.state().core().configuration().voters.size() == 1 &&
         partition_.state().IsLeader();
}

void ReplicaTier::set_behind(bool behind) {
  if (std::exchange(is_behind_, behind) || behind) status_.RequestFlush();
}

}  // namespace server
