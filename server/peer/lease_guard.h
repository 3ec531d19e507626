// Decides whether the shard's leaders may serve reads from their leases, and reports changes to
// LinkEvents::OnLeasesChanged.
#pragma once

#include <cstdint>
#include <string>

#include "server/cluster/election_timeouts.h"
#include "server/peer/peer_environment.h"

namespace server {

class LeaseGuard {
 public:
  explicit LeaseGuard(const PeerEnvironment& env);

  void HearElectionTimeout(const std::string& name, uint64_t timeout_ms);
  void ForgetElectionTimeout(raft::NodeId node);
  // Suspends leases after a pause of this thread.
  void DoubtLeases(uint64_t monotonic_ms);
  void Tick(uint64_t monotonic_ms);

  bool in_doubt() const { return doubt_end_ms_ != 0; }
  bool leases_hold() const { return !in_doubt() && election_timeouts_.leases_hold(); }

 private:
  const PeerEnvironment& env_;
  ElectionTimeouts election_timeouts_;
  uint64_t doubt_end_ms_ = 0;
};

}  // namespace server
