#include "server/partition/execution/savepoint.h"

#include "discovery/partition_map.h"
#include "discovery/slots.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/partition.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

Savepoint::Savepoint(Partition& partition, bool may_span)
    : partition_(partition),
      may_span_(may_span),
      entry_bytes_(partition.entry().bytes()),
      notifications_(partition.notifier().size()),
      counts_(partition.state().key_counts()),
      loaded_bytes_(partition.keyspace().tier().loaded_bytes()),
      changed_(std::in_place, partition.keyspace()),
      messages_(partition.services()) {
  partition.execution().set_savepoint(this);
}

void Savepoint::OnWatchedChange(int database, std::string_view key) {
  if (!partition_.watches().list().empty()) watched_.emplace(database, key);
}

bool Savepoint::MayRun(const Command& command, std::span<const std::string_view> args) {
  if (abandoned()) return false;
  if (!may_span_ || command.Has(kPubSub)) return true;
  abandoned_ = UsesUnnamedKeys(command, args);
  (void)ForEachKey(command, args, [&](std::string_view key) {
    abandoned_ =
        abandoned_ || !IsHere(key) || partition_.locked().Conflicts(key, command.Has(kWrite));
  });
  return !abandoned_;
}

bool Savepoint::abandoned() const {
  return abandoned_ || partition_.keyspace().tier().has_missed() || lacks_memory();
}

bool Savepoint::lacks_memory() const {
  return !abandoned_ && partition_.execution().memory().lacks();
}

bool Savepoint::IsHere(std::string_view key) {
  const uint16_t slot = partition_.state().map().SlotOf(key);
  const bool here = partition_.state().map().PartitionOf(slot) == partition_.id();
  if (!std::exchange(has_used_key_, true) && !here) wanted_slot_ = slot;
  return here;
}

void Savepoint::Keep() {
  End();
  variables_.Keep();
  for (const auto& [database, key] : watched_)
    partition_.watches().list().KeyChanged(database, key);
  ran_.Report(partition_.services());
  messages_.Publish();
}

void Savepoint::Undo() {
  const bool has_changed = !changed_->empty();
  changed_->Undo();
  variables_.Undo();
  End();
  partition_.state().key_counts() = counts_;
  partition_.notifier().DropEventsFrom(notifications_);
  partition_.entry().Truncate(entry_bytes_);
  // Reads of the restored keys wait for the open entry, so it has to be proposed.
  if (has_changed) Ledger(partition_.state(), partition_.entry()).LogNothing();
  Execution& execution = partition_.execution();
  if (!lacks_memory()) return execution.memory().Forget();
  if (has_changed)
    partition_.keyspace().TakeGarbage().reset();  // The budget must see what the run has left free.
  const storage::ValueTier& tier = partition_.keyspace().tier();
  execution.set_wanted_bytes(
      execution.memory().End(tier.loaded_bytes() - loaded_bytes_ + tier.fetched_bytes()));
}

void Savepoint::End() {
  changed_.reset();
  partition_.execution().set_savepoint(nullptr);
}

}  // namespace server
