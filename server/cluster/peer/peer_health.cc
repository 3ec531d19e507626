#include "server/cluster/peer/peer_health.h"

#include "base/system_random.h"

namespace server {

PeerHealth::Health& PeerHealth::HealthOf(raft::NodeId node) {
  const auto found = health_.find(node);
  if (found != health_.end()) return found->second;
  discovery::CircuitBreaker::Options options;
  options.seed = base::RandomBits();
  return health_.try_emplace(node, Health{discovery::CircuitBreaker(options)}).first->second;
}

bool PeerHealth::Admit(raft::NodeId node) {
  const auto found = health_.find(node);
  return found == health_.end() || found->second.breaker.Admit(env_.state.time.monotonic_ms);
}

void PeerHealth::OnOutcome(raft::NodeId node, bool answered) {
  if (answered) return HealthOf(node).breaker.OnGood();
  HealthOf(node).breaker.OnFailure(env_.state.time.monotonic_ms);
}

void PeerHealth::OnSuspected(raft::NodeId node) {
  Health& health = HealthOf(node);
  health.suspected = true;
  // Abandoning a call leaves its outcome unknown to the client. Wait until the other nodes have had
  // time to elect a new leader.
  call_deadlines_ms_[node] = env_.state.time.monotonic_ms +
                             static_cast<uint64_t>(env_.state.settings->election_timeout_ms);
  health.breaker.OnSuspected(env_.state.time.monotonic_ms);
}

void PeerHealth::OnTrusted(raft::NodeId node, bool connected) {
  Health& health = HealthOf(node);
  health.suspected = false;
  call_deadlines_ms_.erase(node);
  if (connected) health.breaker.OnGood();
}

void PeerHealth::OnBeat(raft::NodeId node) {
  const auto found = health_.find(node);
  if (found != health_.end()) found->second.breaker.OnGood();
}

void PeerHealth::OnLinkUp(raft::NodeId node) {
  Health& health = HealthOf(node);
  health.link_failures = 0;
  if (!health.suspected) health.breaker.OnGood();
}

void PeerHealth::OnLinkFailed(raft::NodeId node) {
  Health& health = HealthOf(node);
  ++health.link_failures;
  health.breaker.OnFailure(env_.state.time.monotonic_ms);
}

void PeerHealth::Forget(raft::NodeId node) {
  health_.erase(node);
  call_deadlines_ms_.erase(node);
}

void PeerHealth::Tick(uint64_t monotonic_ms) {
  for (auto at = call_deadlines_ms_.begin(); at != call_deadlines_ms_.end();) {
    const auto [node, deadline_ms] = *at++;
    if (monotonic_ms < deadline_ms) continue;
    call_deadlines_ms_.erase(node);
    env_.events.AbandonCalls(node);
  }
}

void PeerHealth::Describe(PeerStatus& status) const {
  const auto found = health_.find(status.id);
  if (found == health_.end()) return;
  status.link_failures = found->second.link_failures;
  status.breaker = found->second.breaker.StateAt(env_.state.time.monotonic_ms);
  status.breaker_opened = found->second.breaker.times_opened();
}

}  // namespace server
