#include "server/node/replica_reports.h"

#include <utility>

#include "server/shard/shard.h"

namespace server {

void ReplicaReports::OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) {
  shards_.On(0, [this, partition, leader, term](Shard&) {
    if (Cluster* cluster = membership_.cluster()) cluster->OnLeader(partition, leader, term);
  });
}

void ReplicaReports::OnLost(uint32_t partition, const std::string& reason, raft::Position last) {
  Post([this, partition, reason, last] {
    if (ReplicaKeeper* keeper = replicas_.keeper()) return keeper->OnLost(partition, reason, last);
    // A single server has no peer to restore it.
    shutdown_.Abort("partition " + std::to_string(partition) + " " + reason);
  });
}

void ReplicaReports::OnSettled(uint32_t partition, raft::Term term, uint64_t revision) {
  Post([this, partition, term, revision] {
    if (Cluster* cluster = membership_.cluster()) cluster->OnOwnSettled(partition, term, revision);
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

// The home shard uses its mailbox too, because the reporting replica is still on the call stack.
void ReplicaReports::Post(std::function<void()> task) { shards_[0].Post(std::move(task)); }

}  // namespace server
