// One partition of the keyspace on this node, as commands see it. It joins the keyspace with the
// components that make replies linearizable (docs/internals/replication.md). RaftDriver feeds it
// the events of its Raft group. It uses neither sockets nor libuv, so the simulator runs it
// unchanged.
//
// Admit decides whether a command may run. Execute runs it at once, adds its effects to the open
// entry and returns the gate of its reply. Seal proposes the entry once per event loop iteration.
// The caller polls the gate with IsOpen or adds a waiter to gates().
#pragma once

#include <cstdint>
#include <memory>

#include "server/partition/execution/active_expiry.h"
#include "server/partition/execution/admission_control.h"
#include "server/partition/execution/digest_task.h"
#include "server/partition/execution/entry_applier.h"
#include "server/partition/execution/entry_feed.h"
#include "server/partition/execution/execution.h"
#include "server/partition/execution/gates.h"
#include "server/partition/execution/key_notifier.h"
#include "server/partition/execution/memory/eviction.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/execution/slot_editor.h"
#include "server/partition/execution/watches.h"
#include "server/partition/notification/key_waits.h"

namespace server {

class Partition final : private storage::ChangeObserver {
 public:
  using Options = PartitionOptions;

  Partition(const Options& options, PartitionOwner& owner, CommandServices& services);

  // Decides whether a command may run; once it has changed memory it can no longer be refused. Read
  // `monotonic_ms` after the command's bytes, or a pause in between could allow a stale read. May
  // evict keys if the command needs memory.
  Admission Admit(const Command& command, bool stale, uint64_t monotonic_ms) {
    return admission_.Admit(command, stale, monotonic_ms, execution_.running() != nullptr);
  }
  // Runs an admitted command and appends its reply, which may be sent once the gate is open.
  Gate Execute(const Request& request, resp::Writer& reply) {
    return execution_.Execute(request, reply);
  }
  // Runs `work`, and undoes its changes to the keyspace. Only `observer` learns of them.
  void Try(storage::ChangeObserver& observer, base::FunctionRef<void()> work);
  bool IsOpen(const Gate& gate) const { return gates_.IsOpen(gate); }
  raft::Index commit() const { return gates_.commit(); }

  // Proposes the open entry. Call it before anything that may change the role.
  void Seal() { entry_.Seal(); }
  // See raft::Core::ProposeConfiguration.
  bool ProposeConfiguration(const raft::Configuration& target);
  bool idle() const { return entry_.empty() && !gates_.has_waiters(); }

  // Once the replica has started, the caller must tell it if the log position changes. Returns the
  // old keyspace, which any thread may destroy.
  std::unique_ptr<storage::Keyspace> ReplaceKeyspace(std::unique_ptr<storage::Keyspace> loaded);
  void InstallSnapshot(std::unique_ptr<storage::Keyspace> loaded, const raft::SnapshotInfo& info);
  void OnKeysRestored();  // The replica has become complete; see MissingKeys.

  void SetMap(discovery::PartitionMap map);

  PartitionState& state() { return state_; }
  const PartitionState& state() const { return state_; }
  // The parts of the state that the path of a command reads.
  const Options& options() const { return state_.options(); }
  storage::PartitionId id() const { return state_.id(); }
  storage::Keyspace& keyspace() { return state_.keyspace(); }
  const storage::Keyspace& keyspace() const { return state_.keyspace(); }
  Claims& locked() { return state_.locked(); }
  bool started() const { return state_.started(); }
  bool serving() const { return state_.serving(); }
  bool CanPropose() const { return state_.CanPropose(); }
  raft::NodeId leader() const { return state_.leader(); }
  raft::Term term() const { return state_.term(); }
  uint64_t monotonic_ms() const { return state_.monotonic_ms(); }

  CommandServices& services() { return execution_.services(); }
  OpenEntry& entry() { return entry_; }
  KeyNotifier& notifier() { return notifier_; }
  Gates& gates() { return gates_; }
  const Gates& gates() const { return gates_; }
  Eviction& eviction() { return eviction_; }
  AdmissionControl& admission() { return admission_; }
  Execution& execution() { return execution_; }
  Digests& digests() { return digests_; }
  SlotEditor& slots() { return slots_; }
  // Loads what a command on this key reads. Its bucket should have been prefetched a while ago.
  void PrefetchItem(const storage::Database& database, uint64_t hash) {
    database.PrefetchItem(hash, /*lines=*/3);
    gates_.hazards().Prefetch(hash);
  }
  EntryApplier& applier() { return applier_; }
  Watches& watches() { return watches_; }
  KeyWaits& key_waits() { return key_waits_; }
  ActiveExpiry& expiry() { return expiry_; }
  CallBarriers& barriers() { return barriers_; }
  EntryFeed& feed() { return feed_; }

 private:
  // storage::ChangeObserver
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override;

  // Returns the index of the entry that the current change belongs to, or 0 if it is committed.
  raft::Index changing_index() const {
    return applier_.applying() ? applier_.uncommitted_index() : entry_.index();
  }

  PartitionState state_;
  OpenEntry entry_;
  KeyNotifier notifier_;
  Gates gates_;
  Eviction eviction_;
  AdmissionControl admission_;
  Execution execution_;
  Digests digests_;
  Watches watches_;
  SlotEditor slots_;
  EntryApplier applier_;
  KeyWaits key_waits_;
  ActiveExpiry expiry_;
  CallBarriers barriers_;
  EntryFeed feed_;
};

// Starts a planned change of leader, which watches survive. The core must not be transferring.
void BeginTransfer(Partition& partition, raft::NodeId to);

}  // namespace server
