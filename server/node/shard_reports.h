// Carries the events of peer links and replicas from their shards to the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/cluster/peer/peer_events.h"
#include "server/node/membership.h"
#include "server/node/repeat_filter.h"
#include "server/shard/node_events.h"

namespace server {

// It also logs refused links.
class PeerReports final : public PeerObserver {
 public:
  PeerReports(ShardGroup& shards, Membership& membership)
      : shards_(shards), membership_(membership) {}

  void OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                      const std::string& from) override;
  void OnReached(const Announcement& announcement, const std::string& host) override;
  void OnFormingFrame(const std::string& from, PeerFrame kind, std::string_view payload) override;
  void OnForeignNode(const Announcement& announcement, const std::string& host) override;
  void OnIncompatible(const Announcement& peer, const std::string& host,
                      const std::string& why) override;
  void OnUnproven(Unproven what, const std::string& host) override;
  void OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) override;
  void OnCallerFailed(const std::string& caller, const std::string& why) override;

 private:
  void LogTlsFailure(RepeatFilter& filter, const std::string& text);

  ShardGroup& shards_;
  Membership& membership_;
  std::set<std::string> foreign_nodes_;  // Nodes of other clusters that have been logged.
  // Two filters, so that unknown callers cannot suppress the warnings about members.
  RepeatFilter dial_failures_;
  RepeatFilter caller_failures_;
};

class ReplicaReports final : public ReplicaEvents {
 public:
  ReplicaReports(ShardGroup& shards, Membership& membership, NodeReplicas& replicas,
                 OrderlyShutdown& shutdown)
      : shards_(shards), membership_(membership), replicas_(replicas), shutdown_(shutdown) {}

  void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) override;
  void OnLost(uint32_t partition, const std::string& reason, raft::Position last,
              raft::Position log_end) override;
  void OnUnloadable(uint32_t partition, const std::string& reason) override;
  void OnSettled(uint32_t partition, raft::Term term, uint64_t revision) override;
  void OnRecreated(uint32_t partition) override;
  void OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) override;
  void OnConcluded(uint32_t partition, const raft::Position& last) override;
  void OnSlotsMoved(discovery::SlotEpoch epoch) override;
  void OnMeasured(uint32_t shard, const NodeMeasures& measures) override;

 private:
  void Post(std::function<void()> task);
  void Abort(uint32_t partition, const std::string& reason);
  // Returns null unless the reports of this partition's replica matter to the cluster.
  Cluster* ClusterFor(uint32_t partition) const;

  ShardGroup& shards_;
  Membership& membership_;
  NodeReplicas& replicas_;
  OrderlyShutdown& shutdown_;
  std::vector<NodeMeasures> measures_;  // By shard.
};

}  // namespace server
