#include "server/peer/lease_guard.h"

#include "server/logging/logging.h"

namespace server {

LeaseGuard::LeaseGuard(const PeerEnvironment& env)
    : env_(env),
      election_timeouts_(static_cast<uint64_t>(env.state.settings->election_timeout_ms)) {}

void LeaseGuard::HearElectionTimeout(const std::string& name, uint64_t timeout_ms) {
  const raft::NodeId node = *NodeIdOf(name);
  if (!election_timeouts_.Hear(node, timeout_ms)) return;
  env_.events.OnLeasesChanged();
  const uint64_t own_ms = election_timeouts_.own_ms();
  if (env_.state.index != 0 || timeout_ms == own_ms) return;
  logging::Warn("node {} has election-timeout-ms {}, this node {}: they should be equal; {}", name,
                timeout_ms, own_ms,
                timeout_ms < own_ms
                    ? "meanwhile reads are confirmed by a round of heartbeats, not by a lease"
                    : "reads of that node's leaders are confirmed by a round of heartbeats");
}

void LeaseGuard::ForgetElectionTimeout(raft::NodeId node) {
  election_timeouts_.Forget(node);
  env_.events.OnLeasesChanged();
}

// Every lease from before the pause ends within one election timeout.
void LeaseGuard::DoubtLeases(uint64_t monotonic_ms) {
  const bool is_new = doubt_end_ms_ == 0;
  doubt_end_ms_ = monotonic_ms + election_timeouts_.own_ms();
  if (is_new) env_.events.OnLeasesChanged();
}

void LeaseGuard::Tick(uint64_t monotonic_ms) {
  if (!in_doubt() || monotonic_ms < doubt_end_ms_) return;
  doubt_end_ms_ = 0;
  env_.events.OnLeasesChanged();
}

}  // namespace server
