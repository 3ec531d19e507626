#include "server/shard/shard_report.h"

#include <algorithm>

#include "server/shard/shard.h"

namespace server {
namespace {

PartitionReport ReportOf(const PartitionHost& host, bool control) {
  PartitionReport report{.id = host.id(), .control = control};
  const Partition& partition = host.partition();
  report.loaded = partition.started() && !host.lost();
  if (!report.loaded) return report;
  const raft::Replica& replica = partition.replica();
  const raft::Core& core = replica.core();
  const auto& voters = core.configuration().voters;
  report.serving = partition.serving();
  // One that leads and does not serve yet has its log to run first.
  report.has_leader = report.serving || (core.leader() != raft::kNobody && !partition.IsLeader());
  report.voter = std::find(voters.begin(), voters.end(), core.id()) != voters.end();
  report.term = core.term();
  report.last = core.last().index;
  report.commit = core.commit();
  report.executed = replica.executed();
  const raft::Index end = std::max(core.known_commit(), report.last);
  report.entries_behind = end - std::min(end, report.executed);
  return report;
}

}  // namespace

uint64_t LogBytes(const storage::SharedLog* log, const std::set<uint32_t>& partitions) {
  uint64_t bytes = 0;
  for (const uint32_t partition : partitions) bytes += log ? log->bytes_since(partition) : 0;
  return bytes;
}

ShardReport Shard::Report(ReportKind kind) const {
  ShardReport report;
  if (kind == ReportKind::kAlive) return report;
  for (const auto& host : hosts_) report.partitions.push_back(ReportOf(*host, !HasSlots(*host)));
  if (kind == ReportKind::kPartitions) return report;
  for (const auto& host : hosts_) {
    if (!HasSlots(*host)) continue;
    report.checkpoint_failed += host->checkpoints().failed() ? 1 : 0;
    const storage::Keyspace& keyspace = host->partition().keyspace();
    for (int index = 0; index < keyspace.databases_in_use(); ++index) {
      const storage::Database& database = keyspace.database(index);
      if (database.size() == 0) continue;
      report.databases[index].keys += database.size();
      report.databases[index].expiring += database.expiring_size();
    }
  }
  report.commands = history_.commands_before_reset;
  for (const auto& stat : command_times().all()) report.commands.push_back(*stat);
  report.sync_times = sync_times_;
  report.gate_times = gate_times_;
  report.links = peers_->Status();
  report.traffic = peers_->traffic();
  return report;
}

}  // namespace server
