#include "server/partition/execution/partition.h"

#include <string_view>
#include <utility>

#include "server/partition/execution/savepoint.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/undo_log.h"

namespace server {
namespace {

// Committed entries count too, so that a follower can check a ReadVoucher.
raft::Index IndexOfChange(const EntryApplier& applier, const OpenEntry& entry) {
  return applier.applying() ? applier.index() : entry.index();
}

}  // namespace

Partition::Partition(const Options& options, PartitionOwner& owner, CommandServices& services)
    : state_(options),
      entry_(state_),
      notifier_(entry_, owner),
      gates_(state_, owner),
      eviction_(state_, entry_, notifier_),
      admission_(state_, entry_, gates_, eviction_),
      execution_(state_, entry_, gates_, notifier_, admission_, eviction_, services),
      digests_(state_, entry_),
      watches_(state_, execution_, options.random_seed),
      slots_(state_, entry_, gates_, notifier_, watches_),
      applier_(state_, gates_, eviction_, digests_, slots_, watches_, owner),
      key_waits_(options.random_seed),
      expiry_(state_, entry_, notifier_, execution_) {
  keyspace().set_observer(this);
}

std::unique_ptr<storage::Keyspace> Partition::ReplaceKeyspace(
    std::unique_ptr<storage::Keyspace> loaded) {
  watches_.list().AllChanged();
  applier_.OnGap();
  applier_.missing().Clear();
  digests_.DropTask();
  loaded->set_access_clock(keyspace().access_clock());
  loaded->access().set_density(keyspace().access().density());
  loaded->set_rates(keyspace().rates());
  loaded->set_value_reader(keyspace().value_reader());
  if (const storage::Compressor* compressor = keyspace().compressor())
    storage::Compressor::Start(*loaded).SetTerms(compressor->terms());
  state_.SwapKeyspace(loaded);
  keyspace().set_observer(this);
  state_.ReadStandbyState();
  slots_.OnKeyspaceReplaced();
  eviction_.OnKeyspaceReplaced();
  expiry_.OnKeyspaceReplaced();
  loaded->LoseReaders();  // Replies and slot moves stay on this thread.
  return loaded;
}

// The omitted effects have told no client which keys they changed.
void Partition::OnKeysRestored() {
  applier_.missing().Clear();
  slots_.ReadRecord();  // Keys may have become foreign while they were missing.
  state_.ReadStandbyState();
  watches_.list().AllChanged();
  gates_.hazards().WroteAll(state_.executed());
  if (notifier_.tracking()) notifier_.InvalidateAll(/*index=*/0, /*database=*/0);
  entry_.FollowLog();
}

void Partition::SetMap(discovery::PartitionMap map) {
  state_.map_ = std::move(map);
  state_.set_slot_record(state_.slot_record());  // It is compared with the map.
  execution_.set_savepoint(nullptr);  // The keys that a script may use depend on the map.
}

void Partition::InstallSnapshot(std::unique_ptr<storage::Keyspace> loaded,
                                const raft::SnapshotInfo& info) {
  Seal();  // If the log is kept, these commands are applied again on top of the snapshot.
  // A log that lacks the snapshot's position is dropped, and its indexes become meaningless.
  const bool keeps_log = state_.TermAt(info.last.index) == info.last.term;
  if (!keeps_log && info.last.index > state_.core().commit()) {
    gates_.OnLogDropped();
    notifier_.OnTruncated(state_.core().commit());
  }
  // The entries that the snapshot skips may have changed any key.
  if (notifier_.tracking()) notifier_.InvalidateAll(/*index=*/0, /*database=*/0);
  ReplaceKeyspace(std::move(loaded));
  state_.replica().SnapshotInstalled(info);
  entry_.FollowLog();
}

bool Partition::ProposeConfiguration(const raft::Configuration& target) {
  Seal();  // Earlier commands must precede the configuration in the log.
  const bool proposed = state_.replica().ProposeConfiguration(target);
  entry_.FollowLog();
  return proposed;
}

void Partition::Try(storage::ChangeObserver& observer, base::FunctionRef<void()> work) {
  keyspace().set_observer(&observer);
  storage::UndoLog changed(keyspace());
  work();
  changed.Undo();
  keyspace().set_observer(this);
}

// The keyspace calls this before the change, so an absent key is about to be created.
void Partition::OnChange(int database, const storage::HashedKey& key) {
  if (DigestTask* task = digests_.task()) [[unlikely]]
    task->walk().BeforeChange(database, key);
  if (slots_.editing()) [[unlikely]]
    return;
  if (ChangeListener* listener = entry_.listener()) [[unlikely]]
    listener->OnChange(database, key);
  const auto exists = [&] { return keyspace().database(database).Find(key) != nullptr; };
  Savepoint* const savepoint = execution_.savepoint();
  if (notifier_.Wants(KeyEvent::kNew) && !applier_.applying() && !exists()) [[unlikely]] {
    const Request* running = execution_.running();
    if (running == nullptr || running->command->verb() != Verb::kLeaseKey)
      notifier_.OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
  }
  gates_.hazards().Wrote(key.hash, IndexOfChange(applier_, entry_));
  execution_.OnChange(database, key);
  if (notifier_.tracking() || !watches_.list().empty() || !key_waits_.empty()) [[unlikely]] {
    const Request* running = execution_.running();
    const Flags flags = execution_.running_flags();
    const bool is_quiet = (flags & kKeepsWatches) != 0 && exists();
    if (!is_quiet || (flags & kEndsWaits) != 0) key_waits_.KeyChanged(database, key.key);
    if (!is_quiet && savepoint != nullptr) savepoint->OnWatchedChange(database, key.key);
    if (!is_quiet && savepoint == nullptr) watches_.list().KeyChanged(database, key.key);
    if (!is_quiet && notifier_.tracking()) {
      notifier_.Invalidate(changing_index(), database, key.key,
                           running != nullptr ? running->caller.client : 0);
    }
  }
}

void Partition::OnClear(int database) {
  const auto exists = [&](std::string_view key) {
    return keyspace().database(database).Find(keyspace().Hash(key)) != nullptr;
  };
  gates_.hazards().WroteAll(IndexOfChange(applier_, entry_));
  if (DigestTask* task = digests_.task()) task->walk().BeforeClear(database);
  if (ChangeListener* listener = entry_.listener()) listener->OnClear(database);
  key_waits_.DatabaseChanged(database, exists);
  if (notifier_.tracking()) notifier_.InvalidateAll(changing_index(), database);
  watches_.list().DatabaseCleared(database, [&](std::string_view key) {
    Savepoint* const savepoint = execution_.savepoint();
    if (savepoint == nullptr) return exists(key);
    if (exists(key)) savepoint->OnWatchedChange(database, key);
    return false;
  });
  execution_.OnClear(database);
}

void BeginTransfer(Partition& partition, raft::NodeId to) {
  partition.Seal();
  // This entry may exceed the bound of a full log. Otherwise the watches would be lost.
  if (partition.serving() && partition.state().replica().IsServing() &&
      !partition.state().core().is_handing_over() && !partition.admission().disk_full()) {
    partition.watches().LogHandover(to, partition.entry());
    partition.Seal();
  }
  partition.state().replica().TransferLeadership(to);
}

}  // namespace server
