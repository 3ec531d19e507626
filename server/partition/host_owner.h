// The interface through which a PartitionHost calls its shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/partition/command_services.h"
#include "server/partition/deferred.h"
#include "server/partition/stranded.h"

namespace server {

class PartitionHost;

class HostOwner : public CommandServices {
 public:
  virtual void OnActive(PartitionHost& host) = 0;  // Wants Flush at the end of this turn.
  virtual void OnGatesOpened(PartitionHost& host) = 0;
  virtual void OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) = 0;
  virtual void OnRoleChanged(PartitionHost& host) = 0;
  virtual void OnReady(const std::vector<uint64_t>& connections) = 0;  // Their first gate opened.
  virtual void OnNotifications(PartitionHost& /*host*/,
                               const std::vector<KeyNotification>& /*notifications*/) {}
  // Empty while the leader's address is not known: then the command waits for that.
  // `encrypted`: for a client that came with TLS.
  virtual std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const = 0;
  // May take `command`, which has a call, to the leader on another node. False: it is told where
  // to go.
  virtual bool TakeElsewhere(PartitionHost& /*host*/, raft::NodeId /*leader*/,
                             Deferred& /*command*/) {
    return false;
  }
  // settled_revision() moved.
  virtual void OnSettled(PartitionHost& /*host*/) {}
  // See Options::recreated: what made it so is on the disk now.
  virtual void OnRecreated(PartitionHost& /*host*/) {}
  // Its group has had no leader for seconds; nullopt: it has one. Once that is known, and again
  // when it changes.
  virtual void OnStranded(PartitionHost& /*host*/, const std::optional<Stranded>& /*stranded*/) {}
  // What Conclude asked for: its checkpoint is of this place, the end of its log. It is to be
  // closed.
  virtual void OnConcluded(PartitionHost& /*host*/, const raft::Position& /*last*/) {}
  // One event for the log: what happened to this partition. `error` asks for somebody to act.
  virtual void Report(PartitionHost& host, bool error, const std::string& event) = 0;
  // Its log or checkpoint cannot be used, or not any more: this replica may have forgotten what
  // it promised, and is to be closed, wiped and born again. Said once; from within any call.
  virtual void OnLost(PartitionHost& host, const std::string& reason) {
    Report(host, true, reason);
  }
  // Whether a snapshot for this node is of use now; if so, what came of it is told.
  virtual bool AdmitBulk(raft::NodeId /*node*/) { return true; }
  virtual void OnBulkEnded(raft::NodeId /*node*/, bool /*ok*/) {}
  // Whether so many bytes of a snapshot may leave now that is sent to move a replica.
  virtual bool TakeMoveBytes(size_t /*bytes*/) { return true; }
  // Too little is left of it to keep a log there that only others need.
  virtual bool DiskIsShort() const { return false; }
  // To the verifier of this partition on another node; may be lost.
  virtual void SendDigest(PartitionHost& /*host*/, raft::NodeId /*to*/,
                          const std::string& /*report*/) {}
};

}  // namespace server
