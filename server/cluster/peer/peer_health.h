// A circuit breaker for each peer (discovery/circuit_breaker.h), and the deadline for calls that
// were forwarded to a suspected peer.
#pragma once

#include <cstdint>
#include <map>

#include "discovery/circuit_breaker.h"
#include "server/api/peer_status.h"
#include "server/cluster/peer/peer_events.h"

namespace server {

class PeerHealth {
 public:
  explicit PeerHealth(const PeerEnvironment& env) : env_(env) {}

  // See Peers::Admit.
  bool Admit(raft::NodeId node);
  void OnOutcome(raft::NodeId node, bool answered);

  void OnSuspected(raft::NodeId node);
  void OnTrusted(raft::NodeId node, bool connected);
  // Call this only for a connected peer. A heartbeat does not prove that its sender can be reached.
  void OnBeat(raft::NodeId node);
  void OnLinkUp(raft::NodeId node);
  // A link broke or a dial failed, and no other link reaches the node.
  void OnLinkFailed(raft::NodeId node);
  void Forget(raft::NodeId node);
  void Tick(uint64_t monotonic_ms);

  bool idle() const { return call_deadlines_ms_.empty(); }
  void Describe(PeerStatus& status) const;

 private:
  struct Health {
    discovery::CircuitBreaker breaker;
    bool suspected = false;
    uint64_t link_failures = 0;
  };

  Health& HealthOf(raft::NodeId node);

  const PeerEnvironment& env_;
  std::map<raft::NodeId, Health> health_;
  std::map<raft::NodeId, uint64_t> call_deadlines_ms_;  // When pending calls are abandoned.
};

}  // namespace server
