// Peers: what nodes say of themselves, and whom this one listens to.
#include "server/cluster/registry.h"
#include "server/cluster/text_lines.h"
#include "server/logging/logging.h"
#include "server/peer/peers.h"

namespace server {

bool Peers::Acceptable(const Announcement& announcement, const std::string& host) const {
  if (!CanSpeakWith(announcement)) {
    logging::Warn("node {} is refused: it speaks peer protocols {} to {}, this node {} to {}",
                  announcement.node, announcement.protocol_min, announcement.protocol,
                  kPeerProtocolMin, kPeerProtocol);
    return false;
  }
  if (announcement.features < feature_level_) {
    logging::Warn(
        "node {} is refused: it has features of level {}, and the cluster uses level {}: "
        "it runs an older version than all members have run",
        announcement.node, announcement.features, feature_level_);
    return false;
  }
  // Two clusters that meet by mistake refuse each other; one that knows none yet may listen.
  const bool foreign =
      !announcement.cluster.empty() && !cluster_id_.empty() && announcement.cluster != cluster_id_;
  if (foreign) env_.observer.OnForeignNode(announcement, host);
  return !foreign;
}

void Peers::SetCluster(const std::string& cluster_id) {
  cluster_id_ = cluster_id;
  incarnation_ = ParseNumber<uint64_t>(std::string_view(cluster_id).substr(0, 16), 16).value_or(0);
}

std::string Peers::Greeting() const {
  std::string frame;
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kAnnouncement)}, announcement_text_,
                    frame);
  return frame;
}

void Peers::Announce(const Announcement& announcement) {
  std::string text = Encode(announcement);
  announced_ += text == announcement_text_ ? 0 : 1;
  announcement_ = announcement;
  announcement_text_ = std::move(text);
  const std::string whole = Greeting();
  std::string again;
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kAnnouncementAgain)}, "", again);
  for (const auto& link : links_) {
    link->set_greeting(whole, announced_);
    std::string* buffer = link->Buffer();
    if (buffer == nullptr) continue;
    const bool known = link->said() == announced_ && link->features() >= kFeatureAgain;
    buffer->append(known ? again : whole);
    link->set_said(announced_);
  }
  for (const auto& [node, spare] : spares_) spare.link->set_greeting(whole, announced_);
}

void Peers::HearElectionTimeout(const std::string& name, uint64_t timeout_ms) {
  const raft::NodeId node = *NodeIdOf(name);
  if (name == announcement_.node || !election_timeouts_.Hear(node, timeout_ms)) return;
  env_.events.OnLeasesChanged();
  const uint64_t own_ms = election_timeouts_.own_ms();
  if (env_.state.index != 0 || timeout_ms == own_ms) return;
  logging::Warn("node {} has election-timeout-ms {}, this node {}: they should be equal; {}", name,
                timeout_ms, own_ms,
                timeout_ms < own_ms
                    ? "meanwhile reads are confirmed by a round of heartbeats, not by a lease"
                    : "reads of that node's leaders are confirmed by a round of heartbeats");
}

// What a leader promised before the pause is over by the end of an election timeout.
void Peers::DoubtLeases(uint64_t monotonic_ms) {
  // Amid a command nothing is changed. It does not see the time pass, so this is noticed again.
  if (cluster_id_.empty() || mid_iteration_ || env_.state.busy_with) return;
  const bool is_new = doubt_end_ms_ == 0;
  doubt_end_ms_ = monotonic_ms + election_timeouts_.own_ms();
  if (is_new) env_.events.OnLeasesChanged();
}

void Peers::ForgetElectionTimeout(raft::NodeId node) {
  election_timeouts_.Forget(node);
  env_.events.OnLeasesChanged();
}

}  // namespace server
