// This node's cluster and announcement. They decide which peers and frames it accepts.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/frame.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/peer/peer_events.h"
#include "server/cluster/peer_frame.h"

namespace server {

struct PeerCredentials {
  std::vector<std::string> secrets;  // A link is proven if both ends share one.
  bool required = false;             // Otherwise a link also opens without a proof.
  bool may_join_unprotected = false;

  bool operator==(const PeerCredentials&) const = default;
};

class LocalIdentity {
 public:
  LocalIdentity();

  void SetCluster(const std::string& cluster_id);
  void set_cluster_version(uint32_t version) { cluster_version_ = version; }
  void set_removed(std::set<raft::NodeId> nodes) { removed_ = std::move(nodes); }
  void set_fenced(std::set<raft::NodeId> nodes) { fenced_ = std::move(nodes); }
  void SetAnnouncement(const Announcement& announcement);
  void SetCredentials(const PeerCredentials& credentials);

  const std::string& name() const { return announcement_.node; }
  bool has_cluster() const { return !cluster_id_.empty(); }
  const std::vector<std::string>& secrets() const { return credentials_.secrets; }
  // The payload of the first frame on a dialled connection. See link_proof.h.
  std::string NewGreeting() const;
  const std::string& announcement_frame() const { return frame_; }
  uint64_t announcement_version() const { return version_; }  // Grows with each change.

  raft::FrameHeader HeaderFor(PeerFrame kind, uint32_t partition = 0) const {
    return {
        .kind = static_cast<uint8_t>(kind), .partition = partition, .incarnation = incarnation_};
  }
  bool IsFromOwnCluster(const raft::FrameHeader& header) const {
    return has_cluster() && header.incarnation == incarnation_;
  }
  bool IsRemoved(raft::NodeId node) const { return removed_.contains(NodeOf(node)); }
  bool IsFenced(raft::NodeId node) const { return fenced_.contains(NodeOf(node)); }
  // Whether a link may open although the peer has proved no secret.
  bool AdmitsUnproven(const Announcement& peer, bool dialled) const;
  // Reports a node of an incompatible version or of another cluster to `observer`.
  bool Accepts(const Announcement& announcement, const std::string& host,
               PeerObserver& observer) const;

 private:
  Announcement WholeAnnouncement() const;
  void EncodeAnnouncement();

  std::string cluster_id_;
  uint64_t incarnation_ = 0;
  uint32_t cluster_version_ = 0;  // Registry::protocol_version
  std::set<raft::NodeId> removed_;
  std::set<raft::NodeId> fenced_;
  Announcement announcement_;
  PeerCredentials credentials_;
  std::string frame_;
  uint64_t version_ = 0;
};

}  // namespace server
