// This node's cluster and announcement. They decide which peers and frames it accepts.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "raft/frame.h"
#include "server/cluster/announcement.h"
#include "server/cluster/peer_frame.h"
#include "server/peer/peer_events.h"

namespace server {

class LocalIdentity {
 public:
  LocalIdentity();

  void SetCluster(const std::string& cluster_id);
  void set_features(FeatureSet features) { features_ = features; }
  void set_removed(std::set<raft::NodeId> nodes) { removed_ = std::move(nodes); }
  void set_fenced(std::set<raft::NodeId> nodes) { fenced_ = std::move(nodes); }
  void SetAnnouncement(const Announcement& announcement);

  const std::string& name() const { return announcement_.node; }
  bool has_cluster() const { return !cluster_id_.empty(); }
  // The announcement as a frame. Every connection starts with it.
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
  // Logs an incompatible version, and reports a node of another cluster to `observer`.
  bool Accepts(const Announcement& announcement, const std::string& host,
               PeerObserver& observer) const;

 private:
  std::string cluster_id_;
  uint64_t incarnation_ = 0;
  FeatureSet features_;  // The cluster's.
  std::set<raft::NodeId> removed_;
  std::set<raft::NodeId> fenced_;
  Announcement announcement_;
  std::string frame_;
  uint64_t version_ = 0;
};

}  // namespace server
