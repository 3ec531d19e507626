#include "server/peer/local_identity.h"

#include "base/parse_number.h"
#include "server/logging/logging.h"

namespace server {
namespace {

constexpr raft::FrameHeader kAnnouncementHeader{.kind =
                                                    static_cast<uint8_t>(PeerFrame::kAnnouncement)};

// Takes the same time wherever the texts differ.
bool IsSameSecret(std::string_view own, std::string_view other) {
  if (own.size() != other.size()) return false;
  int difference = 0;
  for (size_t i = 0; i < own.size(); ++i) difference |= own[i] ^ other[i];
  return difference == 0;
}

}  // namespace

LocalIdentity::LocalIdentity() { raft::AppendFrame(kAnnouncementHeader, "", frame_); }

void LocalIdentity::SetCluster(const std::string& cluster_id) {
  cluster_id_ = cluster_id;
  incarnation_ =
      base::ParseNumber<uint64_t>(std::string_view(cluster_id).substr(0, 16), 16).value_or(0);
}

void LocalIdentity::SetAnnouncement(const Announcement& announcement) {
  if (announcement == announcement_) return;
  announcement_ = announcement;
  ++version_;
  frame_.clear();
  raft::AppendFrame(kAnnouncementHeader, Encode(announcement), frame_);
}

bool LocalIdentity::Accepts(const Announcement& announcement, const std::string& host,
                            PeerObserver& observer) const {
  if (!announcement_.key.empty() && !IsSameSecret(announcement_.key, announcement.key)) {
    observer.OnForeignNode(announcement, host);
    return false;
  }
  if (!CanSpeakWith(announcement)) {
    logging::Warn("node {} is refused: it speaks peer protocols {} to {}, this node {} to {}",
                  announcement.node, announcement.protocol_min, announcement.protocol,
                  kPeerProtocolMin, kPeerProtocol);
    return false;
  }
  if (const FeatureSet missing = features_.Without(announcement.features); !missing.empty()) {
    logging::Warn(
        "node {} is refused: it lacks features that the cluster uses ({}): "
        "it runs an older version than all members have run",
        announcement.node, missing.Names());
    return false;
  }
  // Nodes of different clusters refuse each other. A node without a cluster is compatible with all.
  const bool foreign =
      !announcement.cluster.empty() && !cluster_id_.empty() && announcement.cluster != cluster_id_;
  if (foreign) observer.OnForeignNode(announcement, host);
  return !foreign;
}

}  // namespace server
