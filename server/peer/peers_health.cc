// Peers: what is sent to a peer only while it is of use (see discovery/circuit_breaker.h).
#include "server/io/system_random.h"
#include "server/peer/peers.h"

namespace server {

Peers::Health& Peers::HealthOf(raft::NodeId node) {
  const auto found = health_.find(node);
  if (found != health_.end()) return found->second;
  discovery::CircuitBreaker::Options options;
  options.seed = RandomBits();
  return health_.try_emplace(node, Health{discovery::CircuitBreaker(options)}).first->second;
}

bool Peers::Admit(raft::NodeId node) {
  const auto found = health_.find(node);
  return found == health_.end() || found->second.breaker.Admit(env_.state.time.monotonic_ms);
}

void Peers::OnOutcome(raft::NodeId node, bool answered) {
  if (answered) return HealthOf(node).breaker.OnGood();
  HealthOf(node).breaker.OnFailure(env_.state.time.monotonic_ms);
}

void Peers::OnSuspected(raft::NodeId node) {
  Health& health = HealthOf(node);
  health.suspected = true;
  // A moment of silence is no reason to leave a client in doubt; when others have surely elected
  // another leader it is.
  health.calls_end_ms = env_.state.time.monotonic_ms +
                        static_cast<uint64_t>(env_.state.settings->election_timeout_ms);
  health.breaker.OnSuspected(env_.state.time.monotonic_ms);
}

void Peers::OnTrusted(raft::NodeId node) {
  Health& health = HealthOf(node);
  health.suspected = false;
  health.calls_end_ms = 0;
  if (connected(node)) health.breaker.OnGood();
}

void Peers::AbandonCalls(uint64_t monotonic_ms) {
  for (auto& [node, health] : health_) {
    if (health.calls_end_ms == 0 || monotonic_ms < health.calls_end_ms) continue;
    health.calls_end_ms = 0;
    env_.events.AbandonCalls(node);
  }
}

// A peer that beats and cannot be reached is of no use to who wants to send it something.
void Peers::OnBeat(raft::NodeId node) {
  const auto found = health_.find(node);
  if (found != health_.end() && connected(node)) found->second.breaker.OnGood();
}

// Broken, or dialled in vain.
void Peers::OnLinkFailed(raft::NodeId node) {
  Health& health = HealthOf(node);
  ++health.link_failures;
  if (!connected(node)) health.breaker.OnFailure(env_.state.time.monotonic_ms);
}

void Peers::OnLinkIsUp(raft::NodeId node) {
  Health& health = HealthOf(node);
  health.link_failures = 0;
  if (!health.suspected) health.breaker.OnGood();
}

void Peers::ForgetHealth(raft::NodeId node) { health_.erase(node); }

void Peers::Describe(PeerStatus& status) const {
  status.link_up = connected(status.id);
  const auto found = health_.find(status.id);
  if (found == health_.end()) return;
  status.link_failures = found->second.link_failures;
  status.breaker = found->second.breaker.StateAt(env_.state.time.monotonic_ms);
  status.breaker_opened = found->second.breaker.times_opened();
}

}  // namespace server
