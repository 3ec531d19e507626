#include "server/admin/shard_report.h"

#include <algorithm>

#include "server/shard/shard.h"

namespace server {
namespace {

PartitionReport ReportOf(const PartitionHost& host, bool control) {
  PartitionReport report{.id = host.id(), .replica = host.replica_id(), .control = control};
  const Partition& partition = host.partition();
  report.loaded = partition.started() && !host.lost();
  if (!report.loaded) return report;
  const raft::Replica& replica = partition.replica();
  const raft::Core& core = replica.core();
  const raft::Configuration& members = core.configuration();
  report.serving = partition.serving();
  // A leader that is still applying its log does not count.
  report.has_leader = report.serving || (core.leader() != raft::kNobody && !partition.IsLeader());
  report.voter = std::ranges::count(members.voters, core.id()) != 0 &&
                 (!members.joint() || std::ranges::count(members.outgoing, core.id()) != 0);
  report.term = core.term();
  report.last = core.last().index;
  report.commit = core.commit();
  report.known_commit = core.known_commit();
  report.executed = replica.executed();
  const raft::Index end = std::max(core.known_commit(), report.last);
  report.entries_behind = end - std::min(end, report.executed);
  return report;
}

}  // namespace

ShardReport ReportOf(Shard& shard, ReportKind kind) {
  ShardReport report;
  if (kind == ReportKind::kAlive) return report;
  for (const auto& host : shard.hosts().all())
    report.partitions.push_back(ReportOf(*host, !HasSlots(*host)));
  if (kind == ReportKind::kPartitions) return report;
  for (const auto& host : shard.hosts().all()) {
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
  report.commands = shard.command_stats().before_reset();
  for (const auto& stat : shard.command_stats().observations().command_times.all())
    report.commands.push_back(*stat);
  report.sync_times = shard.log().sync_times();
  report.gate_times = shard.command_stats().gate_times();
  report.transactions = TransactionStatusOf(shard);
  report.links = shard.peers().Status();
  report.traffic = shard.peers().traffic();
  return report;
}

}  // namespace server
