#include "server/partition/host/replica_tier.h"

#include <algorithm>
#include <utility>

#include "server/call/cold_values.h"
#include "server/partition/execution/effect_batch.h"

namespace server {
namespace {

// A job's reads follow each other, so few reads get a thread each.
constexpr size_t kJobsMax = 16;
constexpr size_t kReadsPerJobMax = 32;
constexpr size_t kAnticipatedBytesMax = 2 << 20;
constexpr size_t kWarmingBytes = 1 << 20;
constexpr size_t kWarmedKeysPerStep = 128;

}  // namespace

ReplicaTier::ReplicaTier(HostStatus& status, Partition& partition, Snapshots& snapshots,
                         Executor* readers, std::function<void()> on_arrived)
    : status_(status),
      partition_(partition),
      repair_(status, partition, snapshots),
      readers_(readers),
      on_arrived_(std::move(on_arrived)) {
  if (readers != nullptr) partition.keyspace().set_value_reader(this);
}

void ReplicaTier::Start(std::shared_ptr<storage::ValueRead> read, storage::Urgency urgency) {
  (urgency == storage::Urgency::kCommand ? for_commands_ : for_scans_).push_back(std::move(read));
  is_used_ = true;
  status_.RequestFlush();
}

void ReplicaTier::Anticipate(int database, const storage::Item& item, storage::Urgency urgency) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  if (tier.fetched_bytes() + item.place().value_bytes() > kAnticipatedBytesMax) return;
  anticipated_.push_back({database, std::string(item.key()), tier.Fetch(item, urgency), urgency});
  is_used_ = true;
}

void ReplicaTier::StartReads() {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ValueTier& tier = keyspace.tier();
  std::erase_if(anticipated_, [&](const Warming& each) {
    if (!each.ticket->has_arrived) return false;
    storage::Item* item = keyspace.database(each.database).Find(keyspace.Hash(each.key));
    // The command that needs the value reports a failure.
    if (item != nullptr && tier.IsAtHand(*item))
      (void)tier.Load(each.database, *item, each.urgency);
    return true;
  });
  const size_t count = for_commands_.size();
  const size_t per_job = std::min((count + kJobsMax - 1) / kJobsMax, kReadsPerJobMax);
  for (size_t first = 0; first < count; first += per_job) {
    const auto reads = std::span(for_commands_).subspan(first, std::min(per_job, count - first));
    Submit({reads.begin(), reads.end()}, storage::Urgency::kCommand);
  }
  for_commands_.clear();
  // One job at a time leaves the disk to the commands, and lets neighbours share a read.
  if (!is_scanning_ && !for_scans_.empty())
    Submit(std::exchange(for_scans_, {}), storage::Urgency::kScan);
  if (partition_.started() && entry_.index <= partition_.state().executed()) entry_values_.clear();
  tier.ForgetReads();
  is_used_ = tier.fetched_bytes() != 0 || !for_scans_.empty() || !anticipated_.empty();
}

void ReplicaTier::Submit(Reads reads, storage::Urgency urgency) {
  const bool is_scan = urgency == storage::Urgency::kScan;
  is_scanning_ = is_scanning_ || is_scan;
  const auto since =
      is_scan ? submitted_ms_.end() : submitted_ms_.insert(partition_.state().slow_ms());
  const auto job = std::make_shared<const Reads>(std::move(reads));
  readers_->Run([job] { storage::ReadValues(*job); }, lifetime_.Guard([this, job, is_scan, since] {
    if (is_scan) is_scanning_ = false;
    if (!is_scan) submitted_ms_.erase(since);
    OnArrived(*job);
  }));
}

void ReplicaTier::OnArrived(const Reads& reads) {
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
  return submitted_ms_.empty() ? 0 : partition_.state().slow_ms() - *submitted_ms_.begin();
}

void ReplicaTier::Tick() {
  repair_.Tick();
  if (repair_.active()) on_arrived_();  // Commands may have waited for a handover that has failed.
}

bool ReplicaTier::HasValuesFor(const raft::Entry& entry) {
  storage::Keyspace& keyspace = partition_.keyspace();
  if (!keyspace.has_cold_values() || entry.kind != raft::EntryKind::kCommands || !entry.payload)
    return true;
  const raft::Position position{entry.term, entry.index};
  if (std::exchange(entry_, position) != position) entry_values_.clear();
  const auto has_arrived = [](const storage::ValueTicket& ticket) { return ticket->has_arrived; };
  if (!std::ranges::all_of(entry_values_, has_arrived)) return false;
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  const size_t known = entry_values_.size();
  for (int database = 0; reader.Next(database, effect);) {
    const Command* command = database == kMarkerDatabase ? nullptr : CommandOf(effect.args);
    if (command == nullptr || database >= storage::kDatabases) continue;
    ForEachColdValue(keyspace, {*command, effect.args, database}, [&](storage::Item& item) {
      if (known == 0 || !keyspace.tier().IsAtHand(item))
        entry_values_.push_back(keyspace.tier().Fetch(item, storage::Urgency::kCommand));
    });
  }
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
  return partition_.state().core().configuration().voters.size() == 1 &&
         partition_.state().IsLeader();
}

bool ReplicaTier::Warm(bool unplaces) {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ValueTier& tier = keyspace.tier();
  if (keyspace.has_undo_log()) return false;
  for (size_t count = 0; !warming_.empty(); warming_.pop_front()) {
    const Warming& next = warming_.front();
    if (next.ticket && !next.ticket->has_arrived) return false;
    if (++count > kWarmedKeysPerStep) return true;
    storage::Item* item = keyspace.database(next.database).Find(keyspace.Hash(next.key));
    if (item == nullptr || !tier.IsAtHand(*item)) continue;
    if (tier.Load(next.database, *item, storage::Urgency::kScan) && unplaces && item->is_placed())
      tier.Unplace(next.database, *item);
  }
  if (walk_.done()) {
    walk_ = {};
    return false;
  }
  size_t bytes = 0;
  for (size_t step = 0; step < 16 && bytes < kWarmingBytes && !walk_.done(); ++step) {
    walk_.Next(keyspace, kWarmedKeysPerStep / 2, [&](int database, const storage::Item& item) {
      if (!item.is_cold() && !(unplaces && item.is_placed())) return;
      bytes += item.full_bytes();
      warming_.push_back({database, std::string(item.key()),
                          item.is_cold() ? tier.Fetch(item, storage::Urgency::kScan) : nullptr});
    });
  }
  return true;
}

void ReplicaTier::set_behind(bool behind) {
  if (std::exchange(is_behind_, behind) || behind) status_.RequestFlush();
}

}  // namespace server
