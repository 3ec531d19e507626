// Runs a partition's deferred commands in arrival order, and queues them while it has no reachable
// leader, their keys are locked, or their values are on disk.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/call/cold_values.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/blocked_calls.h"
#include "server/partition/host/gated_replies.h"
#include "server/partition/host/tiering/awaited_values.h"
#include "server/partition/participant/lock_queue.h"
#include "server/partition/participant/participant.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"

namespace server {

class DeferredCommands {
 public:
  DeferredCommands(HostStatus& status, Partition& partition, GatedReplies& replies,
                   const HostOptions& options);

  void set_election_wait_ms(int64_t wait_ms) { election_wait_ms_ = wait_ms; }
  void Submit(Deferred command);
  bool has_waiting() const { return !waiting_.empty(); }  // Some commands wait for a leader.
  // A pause does not hold these writes, because their sessions have passed them on already.
  bool MayWriteLater() const { return has_waiting() || lock_queue_.HasWrites(); }
  void RefuseAllWaiting();
  bool idle() const {
    return waiting_.empty() && blocked_.empty() && lock_queue_.empty() && participant_.idle();
  }
  // Blocked clients keep the host from being idle, but need no tick until one of them ends.
  bool WantsTick(uint64_t monotonic_ms) const {
    return !waiting_.empty() || !lock_queue_.empty() || !participant_.idle() ||
           blocked_.WantsTick(monotonic_ms);
  }
  // False if the command may bypass Submit.
  bool MayDelay(const KeyUse& use, uint64_t client) const {
    if (partition_.keyspace().has_cold_values() && values_.MayAwait(use)) [[unlikely]]
      return true;
    return has_waiting() || (HasLocks() && lock_queue_.MayDelay(use.command, use.args, client));
  }
  bool MayDelayAny() const {
    return has_waiting() || HasLocks() || partition_.keyspace().has_cold_values();
  }
  void OnValuesArrived() { lock_queue_.OnValuesArrived(); }
  void OnRoom(const ReceiptKey& call, const RoomAnswer& answer);
  void OnLinkBroken(raft::NodeId node);  // Returns the calls that wait for its RoomAnswer.
  // Call it after a command that bypassed Submit, once its reply is complete.
  void AfterDirectCommand() {
    status_.RequestFlush();
    ServeBlocked();
  }
  // Runs the commands whose keys are no longer locked. Call it once per event loop iteration.
  void ServeUnlocked();
  const Participant& participant() const { return participant_; }
  void RunWaiting();
  // Serves blocked clients whose keys have changed.
  void ServeBlocked() {
    if (partition_.key_waits().has_changed()) [[unlikely]]
      blocked_.ServeChanged();
  }
  BlockedCalls::Counts CountBlocked() const { return blocked_.Count(); }

  void Tick(uint64_t monotonic_ms);
  void OnRoleChanged();
  void OnSlotsChanged() { blocked_.EndMisrouted(); }  // In the node's map.
  // Unblocks all blocked clients and returns the commands that have not run.
  std::vector<Deferred> Close();
  void set_waiting_bytes_max(size_t bytes) {
    waiting_bytes_max_ = bytes;
    lock_queue_.set_bytes_max(bytes);
  }

 private:
  bool HasLocks() const {
    return !lock_queue_.empty() || !partition_.locked().empty() || !blocked_.owed().empty();
  }
  Admission Admit(const Deferred& command);
  void Run(Deferred command, bool has_waited = false);
  bool DelayForStandbyStep(Deferred& command);
  void RunAtOnce(Deferred command, bool has_waited, bool is_nested);
  void AwaitRoom(Deferred command, size_t bytes, bool has_waited);
  void RunStep(Deferred command, bool has_waited);
  void RunChunk(Deferred command);
  void RunChanges(Deferred command);
  void RunStreamNote(Deferred command);
  discovery::SlotEpoch slot_epoch() const { return partition_.state().slot_record().epoch; }
  void RequeueLockWaiters();
  void RefuseRemoteWaiting();
  void ExpireWaiting();

  HostStatus& status_;
  Partition& partition_;
  GatedReplies& replies_;
  const size_t waiting_commands_max_;
  size_t waiting_bytes_max_;
  int64_t election_wait_ms_;
  BlockedCalls blocked_;
  Participant participant_;
  AwaitedValues values_{status_, partition_, participant_};
  LockQueue lock_queue_;
  std::deque<Deferred> waiting_;
  size_t waiting_bytes_ = 0;
  bool running_ = false;
};

}  // namespace server
