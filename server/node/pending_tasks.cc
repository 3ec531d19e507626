#include "server/node/pending_tasks.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "server/info/probes.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

using overview::PendingTask;

struct ShardTasks {
  std::vector<PendingTask> tasks;
  uint64_t move_progress = 0;
};

// The steps of a move that send nothing: the checkpoint for a new replica, its loading, and the
// deletion of keys that have left.
uint64_t MoveProgressOf(PartitionHost& host, const PartitionReport& report) {
  uint64_t progress = host.loader().loaded_keys();
  if (!report.loaded) return progress;
  if (report.serving && !host.core().configuration().learners.empty())
    progress += host.checkpoints().progress().keys;
  for (const int index : host.keyspace().databases_in_use())
    progress += host.keyspace().database(index).foreign().keys;
  return progress;
}

ShardTasks TasksOf(Shard& shard) {
  ShardTasks found;
  for (const PartitionReport& report : ReportOf(shard, ReportKind::kPartitions).partitions) {
    PartitionHost& host = *shard.hosts().Find(report.id);
    found.move_progress += MoveProgressOf(host, report);
    // A leader executes an entry before its commit, and a follower afterwards.
    const raft::Index finished = std::min(report.commit, report.executed);
    if (report.voter && report.has_leader && finished < std::max(report.last, report.known_commit))
      found.tasks.push_back(
          {PendingTask::kReplication, report.id, finished + host.loader().loaded_keys()});
    if (host.checkpoints().running()) {
      const uint64_t progress =
          shard.stats().checkpoints.total() + host.checkpoints().progress().keys;
      found.tasks.push_back({PendingTask::kCheckpoint, report.id, progress});
    }
    if (host.indexing.progress != 0)
      found.tasks.push_back({PendingTask::kIndexing, report.id, host.indexing.progress});
  }
  return found;
}

}  // namespace

void PendingTasks::Survey(std::optional<uint64_t> rebalancing) {
  if (std::exchange(surveying_, true)) return;  // A shard is busy, and the node counts as silent.
  shards_.Gather<ShardTasks>(0, TasksOf, [this, rebalancing](const std::vector<ShardTasks>& parts) {
    surveying_ = false;
    ShardTasks sum;
    for (const ShardTasks& part : parts) {
      sum.tasks.insert(sum.tasks.end(), part.tasks.begin(), part.tasks.end());
      sum.move_progress += part.move_progress;
    }
    const Topology& topology = *shards_[0].state().topology;
    if (topology.cluster_enabled && topology.formed && topology.control.leader == raft::kNobody)
      sum.tasks.push_back({.kind = PendingTask::kControlElection});
    if (rebalancing) {
      sum.move_progress += base::MixBits(*rebalancing) + UsefulMoveBytes(*rebalancing);
      sum.tasks.push_back({.kind = PendingTask::kRebalancing, .progress = sum.move_progress});
    }
    watch_.Observe(std::move(sum.tasks));
  });
}

// A move that keeps starting again sends for ever. Each finished move changes the registry, so
// within one revision only a few times the node's data counts as progress.
uint64_t PendingTasks::UsefulMoveBytes(uint64_t revision) {
  const uint64_t sent = shards_.Sum(&ShardStats::move_bytes);
  if (std::exchange(revision_, revision) != revision)
    move_bytes_max_ = sent + 8 * (shards_.Sum(&ShardStats::keyspace_bytes) +
                                  SumOverShards(shards_, &ShardMemory::cold_bytes));
  return std::min(sent, move_bytes_max_);
}

}  // namespace server
