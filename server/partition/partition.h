// One partition of the keyspace on this node. It connects the Raft replica and the keyspace to the
// components that make replies linearizable (docs/internals/replication.md). It runs on its shard's
// thread and uses neither sockets nor libuv, so the simulator runs it unchanged.
//
// Admit decides whether a command may run. Execute runs it at once, adds its effects to the open
// entry and returns the gate of its reply. Seal proposes the entry once per event loop iteration.
// The caller polls the gate with IsOpen or adds a waiter to gates().
#pragma once

#include <cstdint>
#include <memory>

#include "raft/replica.h"
#include "server/notification/key_waits.h"
#include "server/partition/active_expiry.h"
#include "server/partition/admission_control.h"
#include "server/partition/digest_task.h"
#include "server/partition/entry_applier.h"
#include "server/partition/entry_feed.h"
#include "server/partition/eviction.h"
#include "server/partition/execution.h"
#include "server/partition/gates.h"
#include "server/partition/key_notifier.h"
#include "server/partition/open_entry.h"
#include "server/partition/partition_state.h"
#include "server/partition/receipts.h"
#include "server/partition/watches.h"

namespace server {

class Partition final : public PartitionState,
                        public raft::StateMachine,
                        private storage::ChangeObserver {
 public:
  using Options = PartitionOptions;

  Partition(const Options& options, PartitionOwner& owner, CommandServices& services);

  // Joins the Raft group. The keyspace must be loaded up to `restored.executed`. `transport` and
  // `log` must outlive the partition.
  void Start(const raft::Replica::Restored& restored, raft::Transport& transport,
             raft::LogStorage& log);
  // Use it before Start. Afterwards use Rebuilt or InstallSnapshot, unless the log position stays
  // the same. Returns the old keyspace, which any thread may destroy.
  std::unique_ptr<storage::Keyspace> ReplaceKeyspace(std::unique_ptr<storage::Keyspace> loaded);
  // Answers PartitionOwner::OnStateLost with the committed state up to `index`.
  void Rebuilt(std::unique_ptr<storage::Keyspace> loaded, raft::Index index);
  void InstallSnapshot(std::unique_ptr<storage::Keyspace> loaded, const raft::SnapshotInfo& info);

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
  bool IsOpen(const Gate& gate) const { return gates_.IsOpen(gate); }
  raft::Index commit() const { return gates_.commit(); }

  // Proposes the open entry. Call it before anything that may change the role.
  void Seal() { entry_.Seal(); }
  // See raft::Core::ProposeConfiguration.
  bool ProposeConfiguration(const raft::Configuration& target);
  void OnMessage(raft::NodeId from, const raft::Message& message);
  void Tick(uint64_t now_ms);  // The time is monotonic.
  // Fast paths of OnMessage and Tick for an idle group, which need no Flush. They return false if
  // the full path is needed. See raft::Replica.
  bool TakeQuietly(raft::NodeId from, const raft::Message& message);
  bool BeatQuietly();
  bool idle() const { return entry_.empty() && !gates_.has_waiters(); }
  void OnStored(uint64_t ticket);
  void Flush();  // Seals, then lets the replica store, send and apply.

  OpenEntry& entry() { return entry_; }
  KeyNotifier& notifier() { return notifier_; }
  Gates& gates() { return gates_; }
  const Gates& gates() const { return gates_; }
  Eviction& eviction() { return eviction_; }
  AdmissionControl& admission() { return admission_; }
  Execution& execution() { return execution_; }
  Digests& digests() { return digests_; }
  EntryApplier& applier() { return applier_; }
  Watches& watches() { return watches_; }
  KeyWaits& key_waits() { return key_waits_; }
  ActiveExpiry& expiry() { return expiry_; }
  ReceiptFences& fences() { return fences_; }
  EntryFeed& feed() { return feed_; }

 private:
  // raft::StateMachine
  void Apply(const raft::Entry& entry) override { applier_.Apply(entry); }
  void OnCommitted(raft::Index commit) override;
  void OnTruncated(const raft::Core::Truncation& truncation) override;
  void OnReplacedStored() override;
  void OnRoleChanged() override;
  void OnForgot() override { owner_.OnForgot(); }
  void OnEntryGone(raft::Index index) override { owner_.OnEntryGone(index); }
  void OnSnapshotNeeded(raft::NodeId follower) override { owner_.OnSnapshotNeeded(follower); }
  void OnSnapshotChunk(raft::NodeId from, const raft::SnapshotChunk& chunk) override {
    owner_.OnSnapshotChunk(from, chunk);
  }
  // storage::ChangeObserver
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override;

  // Returns the index of the entry that the current change belongs to, or 0 if it is committed.
  raft::Index changing_index() const {
    return applier_.applying() ? applier_.uncommitted_index() : entry_.index();
  }

  PartitionOwner& owner_;
  OpenEntry entry_;
  KeyNotifier notifier_;
  Gates gates_;
  Eviction eviction_;
  AdmissionControl admission_;
  Execution execution_;
  Digests digests_;
  EntryApplier applier_;
  Watches watches_;
  KeyWaits key_waits_;
  ActiveExpiry expiry_;
  ReceiptFences fences_;
  EntryFeed feed_;
};

}  // namespace server
