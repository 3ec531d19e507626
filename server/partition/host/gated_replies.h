// Holds the replies of deferred commands until their gates open, and wakes connections that hold
// gated replies themselves.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/replica/host_owner.h"

namespace server {

class GatedReplies {
 public:
  GatedReplies(HostStatus& status, Partition& partition);

  void AnswerWhenOpen(const Gate& gate, Outcome outcome, OnOutcome answer);
  // HostOwner::OnReady gets `connection` once the gate is open. Its top bit must be clear.
  void AddConnectionWaiter(const Gate& gate, uint64_t connection);
  // Call it at the end of the event loop iteration after HostOwner::OnGatesOpened.
  void ServeWaiters();
  void OnGatesFailed(raft::Index above, GateFailure failure);
  // Answers all held replies with UNCERTAIN.
  void FailAll();

 private:
  struct Held {  // A reply whose gate is not open yet.
    Gate gate;
    Outcome outcome;
    OnOutcome answer;
  };

  HostStatus& status_;
  Partition& partition_;
  std::unordered_map<uint64_t, Held> held_;
  uint64_t last_held_ = 0;
  std::vector<uint64_t> ready_;
};

}  // namespace server
