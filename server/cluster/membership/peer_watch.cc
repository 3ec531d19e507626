#include "server/cluster/membership/peer_watch.h"

#include <algorithm>
#include <vector>

namespace server {

PeerWatch::Options PeerWatch::OptionsOf(const Settings& settings) {
  const auto heartbeat_ms = static_cast<uint64_t>(settings.heartbeat_interval_ms);
  return {.phi = {.threshold = static_cast<double>(settings.phi_threshold),
                  .window = static_cast<size_t>(settings.phi_window),
                  .min_std_deviation_ms = static_cast<uint64_t>(settings.phi_min_std_deviation_ms),
                  .acceptable_pause_ms = static_cast<uint64_t>(settings.phi_acceptable_pause_ms),
                  .first_interval_ms = heartbeat_ms,
                  // By then Raft has timed out any silent leader.
                  .silence_max_ms = 4 * static_cast<uint64_t>(settings.election_timeout_ms)},
          .step_max_ms = std::max<uint64_t>(2 * heartbeat_ms, 100)};
}

PeerWatch::PeerWatch(const Options& options, Events events)
    : options_(options), events_(std::move(events)) {}

void PeerWatch::OnHeard(raft::NodeId node, uint64_t monotonic_ms) {
  auto found = peers_.find(node);
  if (found == peers_.end()) {
    if (peers_.size() >= kPeersMax) return;
    found = peers_.try_emplace(node, Peer{discovery::PhiDetector(options_.phi)}).first;
  }
  // Cap the time since the last tick, because it may include a pause of this process.
  const uint64_t since_ms =
      std::min(std::max(monotonic_ms, ticked_at_ms_) - ticked_at_ms_, options_.step_max_ms);
  const uint64_t early_ms = std::min(ticked_at_ms_ - std::min(monotonic_ms, ticked_at_ms_),
                                     std::min(options_.step_max_ms, attentive_ms_));
  Peer& peer = found->second;
  peer.detector.Heard(attentive_ms_ + since_ms - early_ms);
  if (!peer.suspected) return;
  peer.suspected = false;
  events_.trusted(node);
}

void PeerWatch::Tick(uint64_t monotonic_ms, bool deaf) {
  if (ticked_at_ms_ != 0 && !deaf) {
    attentive_ms_ += std::min(monotonic_ms - ticked_at_ms_, options_.step_max_ms);
  }
  ticked_at_ms_ = monotonic_ms;
  std::vector<raft::NodeId> suspected;  // Reported after the loop: a callback may call Forget.
  for (auto& [node, peer] : peers_) {
    if (peer.suspected || !peer.detector.Suspects(attentive_ms_)) continue;
    peer.suspected = true;
    ++peer.suspicions;
    suspected.push_back(node);
  }
  for (const raft::NodeId node : suspected) events_.suspected(node);
}

bool PeerWatch::Suspects(raft::NodeId node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.suspected;
}

void PeerWatch::Describe(PeerStatus& status) const {
  const auto found = peers_.find(status.id);
  if (found == peers_.end()) return;
  const Peer& peer = found->second;
  status.heard = true;
  status.phi = peer.detector.Phi(attentive_ms_);
  status.suspected = peer.suspected;
  status.silent_ms = attentive_ms_ - std::min(attentive_ms_, peer.detector.last_heard_ms());
  status.interval_mean_ms = peer.detector.mean_ms();
  status.interval_deviation_ms = peer.detector.deviation_ms();
  status.suspicions = peer.suspicions;
}

}  // namespace server
