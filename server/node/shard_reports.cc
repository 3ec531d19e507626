#include "server/node/shard_reports.h"

#include <algorithm>
#include <utility>

#include "discovery/static_seeds.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr size_t kForeignNodesMax = 1000;

}  // namespace

void PeerReports::OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                                 const std::string& from) {
  shards_.On(0, [this, announcement, from](Shard& home) {
    membership_.access().OnAccepted(*announcement, membership_.IsMember(announcement->node));
    membership_.OnAnnouncement(*announcement, from);
    const std::optional<raft::NodeId> node = NodeIdOf(announcement->node);
    if (node && home.state().topology->Find(*node) != nullptr)
      shards_.shared().memory_board.SetPeer(*node, {announcement, &announcement->memory},
                                            announcement->definitions);
  });
}

void PeerReports::OnReached(const Announcement& announcement, const std::string& host) {
  shards_.On(0, [this, announcement, host](Shard& home) {
    membership_.access().OnAccepted(announcement, membership_.IsMember(announcement.node));
    if (Cluster* cluster = membership_.cluster())
      cluster->OnReached(announcement, host, home.services().wall_ms());
  });
}

void PeerReports::OnFormingFrame(const std::string& from, PeerFrame kind,
                                 std::string_view payload) {
  shards_.On(0, [this, from, kind, own = std::string(payload)](Shard&) {
    if (Cluster* cluster = membership_.cluster()) cluster->OnFrame(from, kind, own);
  });
}

void PeerReports::OnForeignNode(const Announcement& announcement, const std::string& host) {
  shards_.On(0, [this, announcement, host](Shard&) {
    if (foreign_nodes_.size() == kForeignNodesMax ||
        !foreign_nodes_.insert(announcement.node).second) {
      return;
    }
    membership_.OnForeignNode(announcement, host);
  });
}

void PeerReports::OnIncompatible(const Announcement& peer, const std::string& host,
                                 const std::string& why) {
  shards_.On(
      0, [this, peer, host, why](Shard&) { membership_.access().OnIncompatible(peer, host, why); });
}

void PeerReports::OnUnproven(Unproven what, const std::string& host) {
  shards_.On(0, [this, what, host](Shard&) { membership_.access().OnUnproven(what, host); });
}

void PeerReports::OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) {
  LogTlsFailure(dial_failures_, "no link to " + discovery::ToString(endpoint) + ": " + why);
}

void PeerReports::OnCallerFailed(const std::string& caller, const std::string& why) {
  LogTlsFailure(caller_failures_, "no link from " + caller + ": " + why);
}

void PeerReports::LogTlsFailure(RepeatFilter& filter, const std::string& text) {
  shards_.On(0, [&filter, text](Shard& home) {
    if (filter.IsNew(text, home.monotonic_ms())) logging::Warn("tls-cluster: {}", text);
  });
}

void ReplicaReports::OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  shards_.On(0, [this, partition, leader, term](Shard&) {
    if (Cluster* cluster = ClusterFor(partition)) cluster->OnLeader(partition, leader, term);
  });
}

void ReplicaReports::OnLost(uint32_t partition, const std::string& reason, raft::Position last,
                            raft::Position log_end) {
  Post([this, partition, reason, last, log_end] {
    if (ReplicaKeeper* keeper = replicas_.keeper())
      return keeper->OnLost(partition, reason, last, log_end);
    Abort(partition, reason);
  });
}

void ReplicaReports::OnUnloadable(uint32_t partition, const std::string& reason) {
  Post([this, partition, reason] {
    if (replicas_.keeper() != nullptr) return replicas_.OnUnloadable(partition, reason);
    Abort(partition, reason);
  });
}

// A single server has no peer to restore a lost replica.
void ReplicaReports::Abort(uint32_t partition, const std::string& reason) {
  shutdown_.Abort("partition " + std::to_string(partition) + " " + reason);
}

void ReplicaReports::OnSettled(uint32_t partition, raft::Term term, uint64_t revision) {
  Post([this, partition, term, revision] {
    if (Cluster* cluster = ClusterFor(partition)) cluster->OnOwnSettled(partition, term, revision);
  });
}

void ReplicaReports::OnRecreated(uint32_t partition) {
  Post([this, partition] {
    if (ReplicaKeeper* keeper = replicas_.keeper()) keeper->OnRecreated(partition);
  });
}

void ReplicaReports::OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) {
  Post([this, partition, stranded] {
    if (ReplicaKeeper* keeper = replicas_.keeper()) keeper->OnStranded(partition, stranded);
  });
}

void ReplicaReports::OnConcluded(uint32_t partition, const raft::Position& last) {
  Post([this, partition, last] { replicas_.OnConcluded(partition, last); });
}

void ReplicaReports::OnSlotsMoved(discovery::SlotEpoch epoch) {
  shards_.On(0, [this, epoch](Shard&) {
    if (Cluster* cluster = membership_.cluster()) cluster->OnSlotsMoved(epoch);
  });
}

void ReplicaReports::OnMeasured(uint32_t shard, const NodeMeasures& measures) {
  shards_.On(0, [this, shard, measures](Shard&) {
    measures_.resize(shards_.size());
    measures_[shard] = measures;
    NodeMeasures all{.threads = measures.threads,
                     .room = measures.room,
                     .client_rate = measures_[0].client_rate};
    for (const NodeMeasures& each : measures_) {
      for (const std::string& pattern : each.joined) {
        if (all.joined.size() < kJoinedPatternsMax && std::ranges::count(all.joined, pattern) == 0)
          all.joined.push_back(pattern);
      }
      for (const PartitionMeasure& measure : each.partitions) {
        if (ClusterFor(measure.partition) != nullptr) all.partitions.push_back(measure);
      }
    }
    std::ranges::sort(all.partitions, {}, &PartitionMeasure::partition);
    if (Cluster* cluster = membership_.cluster()) cluster->SetMeasures(std::move(all));
  });
}

Cluster* ReplicaReports::ClusterFor(uint32_t partition) const {
  const ReplicaKeeper* keeper = replicas_.keeper();
  return keeper != nullptr && keeper->HoldsRetired(partition) ? nullptr : membership_.cluster();
}

// The home shard uses its mailbox too, because the reporting replica is still on the call stack.
void ReplicaReports::Post(std::function<void()> task) { shards_[0].Post(std::move(task)); }

}  // namespace server
