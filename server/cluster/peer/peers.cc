#include "server/cluster/peer/peers.h"

#include "server/cluster/peer/stand_in.h"
#include "server/platform/logging/logging.h"

namespace server {

ReadLeaseGuard::ReadLeaseGuard(const PeerEnvironment& env)
    : env_(env),
      election_timeouts_(static_cast<uint64_t>(env.state.settings->election_timeout_ms)) {}

void ReadLeaseGuard::HearElectionTimeout(const std::string& name, uint64_t timeout_ms) {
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

void ReadLeaseGuard::ForgetElectionTimeout(raft::NodeId node) {
  election_timeouts_.Forget(node);
  env_.events.OnLeasesChanged();
}

// Every lease from before the pause ends within one election timeout.
void ReadLeaseGuard::DoubtLeases(uint64_t monotonic_ms) {
  const bool is_new = std::exchange(resumed_ms_, monotonic_ms) != monotonic_ms;
  doubt_end_ms_ = monotonic_ms + election_timeouts_.own_ms();
  if (is_new) env_.events.OnLeasesChanged();
}

void ReadLeaseGuard::Tick(uint64_t monotonic_ms) {
  if (!in_doubt() || monotonic_ms < doubt_end_ms_) return;
  doubt_end_ms_ = 0;
  env_.events.OnLeasesChanged();
}

Peers::Peers(const PeerEnvironment& environment)
    : env_(environment),
      leases_(env_),
      health_(env_),
      outgoing_(env_, identity_, health_, traffic_),
      sender_(env_, identity_, outgoing_, health_),
      router_(env_, identity_),
      inbound_(env_, identity_, router_, traffic_, [this](raft::NodeId node) {
        if (connected(node)) health_.OnBeat(node);
      }) {}

void Peers::Announce(const Announcement& announcement) {
  identity_.SetAnnouncement(announcement);
  outgoing_.QueueAnnouncement();
  if (env_.state.index != 0) return;
  if (stand_in_version_ == identity_.announcement_version() && stand_in_tls_ == env_.tls) return;
  stand_in_version_ = identity_.announcement_version();
  stand_in_tls_ = env_.tls;
  env_.stand_in->SetIdentity(identity_, env_.state.settings->tls_cluster ? env_.tls : nullptr);
}

void Peers::HearElectionTimeout(const std::string& name, uint64_t timeout_ms) {
  if (name != identity_.name()) leases_.HearElectionTimeout(name, timeout_ms);
}

void Peers::DoubtLeases(uint64_t monotonic_ms) {
  // No state may change during a command. The shard's time stands still then, so the pause is
  // detected again afterwards.
  if (!identity_.has_cluster() || env_.state.busy_with) return;
  leases_.DoubtLeases(monotonic_ms);
}

void Peers::Tick(uint64_t monotonic_ms) {
  outgoing_.Tick(monotonic_ms);
  health_.Tick(monotonic_ms);
  leases_.Tick(monotonic_ms);
  inbound_.Tick(env_.state.time.slow_ms());
}

bool Peers::idle() const {
  return !leases_.in_doubt() && !sender_.has_unsent() && health_.idle() && outgoing_.idle();
}

size_t Peers::QueuedBytes(raft::NodeId to) const {
  const PeerLink* link = outgoing_.LinkTo(to);
  return link != nullptr ? link->queued_bytes() : 0;
}

std::vector<LinkStatus> Peers::Status() const {
  std::vector<LinkStatus> status;
  outgoing_.AppendStatus(status);
  inbound_.AppendStatus(status);
  return status;
}

void Peers::Describe(PeerStatus& status) const {
  status.link_up = connected(status.id);
  health_.Describe(status);
}

}  // namespace server
