#include "server/cluster/peer/local_identity.h"

#include "base/parse_number.h"
#include "server/cluster/peer/link_proof.h"

namespace server {
namespace {

constexpr raft::FrameHeader kAnnouncementHeader{.kind =
                                                    static_cast<uint8_t>(PeerFrame::kAnnouncement)};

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
  EncodeAnnouncement();
}

void LocalIdentity::SetCredentials(const PeerCredentials& credentials) {
  credentials_ = credentials;
  EncodeAnnouncement();
}

Announcement LocalIdentity::WholeAnnouncement() const {
  Announcement whole = announcement_;
  whole.requires_proof = credentials_.required;
  return whole;
}

void LocalIdentity::EncodeAnnouncement() {
  ++version_;
  frame_.clear();
  raft::AppendFrame(kAnnouncementHeader, Encode(WholeAnnouncement()), frame_);
}

std::string LocalIdentity::NewGreeting() const {
  Announcement greeting = WholeAnnouncement();
  if (has_cluster()) greeting.knows.clear();  // The other side has proved nothing yet.
  // A first frame must be short, and these name keys. The next announcement has them.
  greeting.measures.joined.clear();
  for (PartitionMeasure& measure : greeting.measures.partitions) measure.patterns.clear();
  const std::string text = Encode(greeting);
  return secrets().empty() ? text : WithChallenge(text);
}

bool LocalIdentity::AdmitsUnproven(const Announcement& peer, bool dialled) const {
  if (!credentials_.required) return true;
  // A new node with a password must be able to join a cluster that is only now getting one. It
  // believes that only from the endpoints that it was given, because a caller could be anything.
  return dialled && credentials_.may_join_unprotected && !has_cluster() && !peer.cluster.empty() &&
         !peer.requires_proof;
}

bool LocalIdentity::Accepts(const Announcement& announcement, const std::string& host,
                            PeerObserver& observer) const {
  if (const auto why = WhyIncompatible(announcement, cluster_version_)) {
    observer.OnIncompatible(announcement, host, *why);
    return false;
  }
  // Nodes of different clusters refuse each other. A node without a cluster is compatible with all.
  const bool foreign =
      !announcement.cluster.empty() && !cluster_id_.empty() && announcement.cluster != cluster_id_;
  if (foreign) observer.OnForeignNode(announcement, host);
  return !foreign;
}

}  // namespace server
