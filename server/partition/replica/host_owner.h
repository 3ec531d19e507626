// The interface through which a PartitionHost calls its shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "discovery/partition_map.h"
#include "server/call/protocol_version.h"
#include "server/partition/execution/command_services.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/partition/replica/stranded.h"

namespace server {

class MemoryShortage;
class PartitionHost;

class HostOwner : public CommandServices {
 public:
  // The host needs a Flush at the end of this event loop iteration.
  virtual void OnActive(PartitionHost& host) = 0;
  virtual void OnGatesOpened(PartitionHost& host) = 0;
  virtual void OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) = 0;
  virtual void OnRoleChanged(PartitionHost& host) = 0;
  // The first gate of each of these connections has opened.
  virtual void OnReady(const std::vector<uint64_t>& connections) = 0;
  virtual void OnNotifications(PartitionHost& /*host*/,
                               const std::vector<KeyNotification>& /*notifications*/) {}
  // Returns an empty string while the leader's address is unknown, which makes the command wait.
  // `encrypted` means that the client uses TLS.
  virtual std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const = 0;
  // May forward `command`, which has a call, to a remote leader. On false the client gets MOVED.
  virtual bool TakeElsewhere(PartitionHost& /*host*/, raft::NodeId /*leader*/,
                             Deferred& /*command*/) {
    return false;
  }
  // See Coordinator::Recover. It is repeated until the transaction is settled.
  virtual void OnOverdue(PartitionHost& /*host*/, const Overdue& /*transaction*/) {}
  // Takes a command to the leader of another partition, and answers it in a later iteration. Only
  // the source of a move of slots needs this.
  virtual void SubmitTo(PartitionHost& /*host*/, uint32_t /*partition*/, Deferred /*command*/) {}
  // Runs a step that walks keys for a move of slots, when the owner has time for background work.
  virtual void ScheduleMoveStep(const std::function<void()>& step) { step(); }
  // The move of this epoch is decided. All nodes must complete it in their maps, and the
  // partition admits no command until its own node has. The owner must not do so from within this
  // call.
  virtual void OnSlotsMoved(PartitionHost& /*host*/, discovery::SlotEpoch /*epoch*/) {}
  // GroupMembership::settled_revision has changed.
  virtual void OnSettled(PartitionHost& /*host*/) {}
  // The re-created replica's checkpoint is on disk. See HostOptions::recreated.
  virtual void OnRecreated(PartitionHost& /*host*/) {}
  // The group has had no leader for seconds, or has one (nullopt). Called when the state is first
  // known and at each change.
  virtual void OnStranded(PartitionHost& /*host*/, const std::optional<Stranded>& /*stranded*/) {}
  // CheckpointSchedule::Conclude has checkpointed the whole log, up to `last`. The owner must close
  // the host.
  virtual void OnConcluded(PartitionHost& /*host*/, const raft::Position& /*last*/) {}
  // Logs an event of this partition. `error` means that an operator must act.
  virtual void Report(PartitionHost& host, bool error, const std::string& event) = 0;
  // The log or checkpoint is unusable, so the replica may have lost votes or acknowledged entries.
  // The owner must close, wipe and re-create it. Called once, from within any host function.
  virtual void OnLost(PartitionHost& host, const std::string& reason) {
    Report(host, true, reason);
  }
  // The replica's data does not fit into memory. `cause` is for clients, and empty at the end.
  virtual void OnShortage(PartitionHost& /*host*/, const std::string& /*cause*/) {}
  // Whether a snapshot should be sent to this node now. OnBulkEnded reports the result.
  virtual bool AdmitBulk(raft::NodeId /*node*/) { return true; }
  virtual void OnBulkEnded(raft::NodeId /*node*/, bool /*ok*/) {}
  // Rate-limits the snapshots that move replicas. Returns true if the bytes may be sent now.
  virtual bool TakeMoveBytes(size_t /*bytes*/) { return true; }
  // Whether disk space is too low to retain entries that only followers need.
  virtual bool DiskIsShort() const { return false; }
  virtual uint32_t ProtocolVersionOf(raft::NodeId /*node*/) const { return kProtocolVersion; }
  // Sends a report to this partition's verifier on another node. It may be lost.
  virtual void SendDigest(PartitionHost& /*host*/, raft::NodeId /*to*/,
                          const std::string& /*report*/) {}
};

// Tracks whether a PartitionHost is quiet or lost, and lets its components report to the owner.
class HostStatus {
 public:
  HostStatus(PartitionHost& host, HostOwner& owner) : host_(host), owner_(owner) {}

  HostOwner& owner() const { return owner_; }
  PartitionHost& host() const { return host_; }  // Identifies the host in calls to the owner.
  void RequestFlush() { owner_.OnActive(host_); }
  void Report(const std::string& event) { owner_.Report(host_, /*error=*/false, event); }

  // Reports the first reason only. See HostOwner::OnLost.
  void Lose(const std::string& reason) {
    if (!std::exchange(lost_, true)) owner_.OnLost(host_, reason);
  }
  bool lost() const { return lost_; }
  MemoryShortage& shortage() const { return *shortage_; }
  void set_shortage(MemoryShortage& shortage) { shortage_ = &shortage; }

  // A component clears the flag when it gets work that needs a full Tick.
  void set_quiet(bool quiet) { quiet_ = quiet; }
  bool quiet() const { return quiet_; }

 private:
  PartitionHost& host_;
  HostOwner& owner_;
  MemoryShortage* shortage_ = nullptr;
  bool quiet_ = false;
  bool lost_ = false;
};

}  // namespace server
