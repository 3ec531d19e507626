#include "server/partition/partition.h"

#include <cassert>
#include <string_view>
#include <utility>

#include "server/partition/savepoint.h"

namespace server {

Partition::Partition(const Options& options, PartitionOwner& owner, CommandServices& services)
    : PartitionState(options),
      owner_(owner),
      entry_(*this),
      notifier_(entry_, owner),
      gates_(*this, owner),
      eviction_(*this, entry_, notifier_),
      admission_(*this, entry_, gates_, eviction_),
      execution_(*this, entry_, gates_, notifier_, admission_, services),
      digests_(*this, entry_),
      applier_(*this, gates_, digests_, owner),
      watches_(execution_, options.random_seed),
      key_waits_(options.random_seed),
      expiry_(*this, entry_, notifier_, execution_) {}

void Partition::Start(const raft::Replica::Restored& restored, raft::Transport& transport,
                      raft::LogStorage& log) {
  assert(!started());
  keyspace().set_observer(this);
  raft::StateMachine& machine = *this;
  set_replica(std::make_unique<raft::Replica>(options().raft, restored, transport, log, machine));
  gates_.OnCommitted(core().commit());
  entry_.FollowLog();
}

std::unique_ptr<storage::Keyspace> Partition::ReplaceKeyspace(
    std::unique_ptr<storage::Keyspace> loaded) {
  watches_.list().AllChanged();
  applier_.OnGap();
  digests_.DropTask();
  loaded->set_access_clock(keyspace().access_clock());
  SwapKeyspace(loaded);
  keyspace().set_observer(this);
  eviction_.OnKeyspaceReplaced();
  expiry_.OnKeyspaceReplaced();
  return loaded;
}

void Partition::Rebuilt(std::unique_ptr<storage::Keyspace> loaded, raft::Index index) {
  ReplaceKeyspace(std::move(loaded));
  replica().Rebuilt(index);
}

void Partition::InstallSnapshot(std::unique_ptr<storage::Keyspace> loaded,
                                const raft::SnapshotInfo& info) {
  Seal();  // If the log is kept, these commands are applied again on top of the snapshot.
  // A log that lacks the snapshot's position is dropped, and its indexes become meaningless.
  const bool keeps_log = core().log().TermAt(info.last.index) == info.last.term;
  if (!keeps_log && info.last.index > core().commit()) {
    gates_.OnLogDropped();
  }
  ReplaceKeyspace(std::move(loaded));
  replica().SnapshotInstalled(info);
  entry_.FollowLog();
}

bool Partition::ProposeConfiguration(const raft::Configuration& target) {
  Seal();  // Earlier commands must precede the configuration in the log.
  const bool proposed = replica().ProposeConfiguration(target);
  entry_.FollowLog();
  return proposed;
}

void Partition::OnMessage(raft::NodeId from, const raft::Message& message) {
  Seal();
  // The core needs a time from after the message arrived (core.h). With a time from before a pause,
  // our promise not to vote would end before the lease that depends on it.
  replica().Tick(monotonic_ms());
  replica().OnMessage(from, message);
  entry_.FollowLog();
}

bool Partition::TakeQuietly(raft::NodeId from, const raft::Message& message) {
  return idle() && replica().TakeQuietly(monotonic_ms(), from, message);
}

bool Partition::BeatQuietly() { return idle() && replica().BeatQuietly(monotonic_ms()); }

void Partition::Tick(uint64_t now_ms) {
  AdvanceTime(now_ms);
  if (!started()) return;
  Seal();
  replica().Tick(monotonic_ms());
  entry_.FollowLog();
  // Without leadership or disk space, a reply could wait indefinitely.
  if (!IsLeader() || admission_.disk_full()) gates_.FailUndecided();
}

void Partition::OnStored(uint64_t ticket) {
  Seal();  // Stored entries may commit, and a commit may end leadership.
  replica().OnStored(ticket);
  entry_.FollowLog();
}

void Partition::Flush() {
  if (!started()) return;
  Seal();
  replica().Flush();
  gates_.CloseRound();
  if (const bool serves = replica().IsServing(); serves != serving()) {
    set_serving(serves);
    owner_.OnRoleChanged();
  }
  entry_.FollowLog();
  notifier_.SendUpTo(gates_.commit());
  if (gates_.HasConfirmedRead()) owner_.OnGatesOpened();
}

void Partition::OnCommitted(raft::Index commit) {
  gates_.OnCommitted(commit);
  if (feed_.active()) feed_.OnCommitted(core().log(), commit);
  notifier_.SendUpTo(gates_.commit());
  if (gates_.has_waiters()) owner_.OnGatesOpened();
}

void Partition::OnTruncated(const raft::Core::Truncation& truncation) {
  notifier_.OnTruncated(truncation.last_kept);
  applier_.OnGap();
  watches_.list().AllChanged();
  set_serving(false);
  gates_.OnTruncated(truncation);
  owner_.OnStateLost(truncation.last_kept);
}

void Partition::OnReplacedStored() {
  if (gates_.FailReplaced()) OnCommitted(core().commit());
}

void Partition::OnRoleChanged() {
  set_serving(replica().IsServing());
  if (!serving()) watches_.list().AllChanged();
  gates_.OnRoleChanged();
  owner_.OnRoleChanged();
}

// The keyspace calls this before the change, so an absent key is about to be created.
void Partition::OnChange(int database, const storage::HashedKey& key) {
  const auto exists = [&] { return keyspace().database(database).Find(key) != nullptr; };
  Savepoint* const savepoint = execution_.savepoint();
  if (savepoint != nullptr) [[unlikely]]
    savepoint->BeforeChange(database, key);
  if (notifier_.Wants(KeyEvent::kNew) && !applier_.applying() && !exists()) [[unlikely]]
    notifier_.OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
  const raft::Index index = changing_index();
  if (index != 0) gates_.hazards().Wrote(key.hash, index);
  if (notifier_.tracking() || !watches_.list().empty() || !key_waits_.empty()) [[unlikely]] {
    const Request* running = execution_.running();
    const Flags flags = execution_.running_flags();
    const bool is_quiet = (flags & kKeepsWatches) != 0 && exists();
    if (!is_quiet || (flags & kEndsWaits) != 0) key_waits_.KeyChanged(database, key.key);
    if (!is_quiet && savepoint != nullptr) savepoint->OnWatchedChange(database, key.key);
    if (!is_quiet && savepoint == nullptr) watches_.list().KeyChanged(database, key.key);
    if (!is_quiet && notifier_.tracking()) {
      notifier_.Invalidate(index, database, key.key, running != nullptr ? running->client : 0);
    }
  }
  if (DigestTask* task = digests_.task()) [[unlikely]]
    task->walk().BeforeChange(database, key);
}

void Partition::OnClear(int database) {
  const auto exists = [&](std::string_view key) {
    return keyspace().database(database).Find(keyspace().Hash(key)) != nullptr;
  };
  const raft::Index index = changing_index();
  if (index != 0) gates_.hazards().WroteAll(index);
  if (DigestTask* task = digests_.task()) task->walk().BeforeClear(database);
  key_waits_.DatabaseChanged(database, exists);
  if (notifier_.tracking()) notifier_.InvalidateAll(index, database);
  if (!watches_.list().empty()) watches_.list().DatabaseCleared(database, exists);
}

}  // namespace server
