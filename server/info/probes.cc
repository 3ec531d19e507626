#include "server/info/probes.h"

#include <algorithm>
#include <utility>

#include "server/sampling/key_sampler.h"
#include "server/shard/shard.h"

namespace server {
namespace {

PartitionReport ReportOf(const PartitionHost& host, bool control) {
  PartitionReport report{.id = host.id(), .replica = ReplicaIdOf(host), .control = control};
  const PartitionState& state = host.state();
  report.loaded = state.started() && !host.lost() && !host.shortage().active();
  if (!report.loaded) return report;
  const raft::Replica& replica = state.replica();
  const raft::Core& core = replica.core();
  const raft::Configuration& members = core.configuration();
  report.serving = state.serving();
  // A leader that is still applying its log does not count.
  report.has_leader = report.serving || (core.leader() != raft::kNobody && !state.IsLeader());
  report.voter = std::ranges::count(members.voters, core.id()) != 0 &&
                 (!members.joint() || std::ranges::count(members.outgoing, core.id()) != 0);
  report.indexing = host.indexing.pending;
  report.term = core.term();
  report.last = core.last().index;
  report.commit = core.commit();
  report.known_commit = core.known_commit();
  report.executed = replica.executed();
  const raft::Index end = std::max(core.known_commit(), report.last);
  report.entries_behind = end - std::min(end, report.executed);
  return report;
}

constexpr uint64_t kShardTimeoutMs = 2000;
// A busy follower always lacks the entries that are in flight, so allow for that many. Entries can
// be large, so http::Readiness is stricter until the node has been ready once.
constexpr uint64_t kBehindEntries = 1000;

void AddReplica(const PartitionReport& replica, http::ReadyFacts& facts) {
  if (replica.control) {
    // Clients are served without the control group, so its lack of a leader does not count.
    if (replica.has_leader && !replica.voter) facts.control_joins = true;
    return;
  }
  ++facts.partitions;
  if (!replica.loaded) {
    facts.loading.push_back(replica.id);
  } else if (!replica.has_leader) {
    facts.leaderless.push_back(replica.id);
  } else if (!replica.voter || replica.entries_behind > kBehindEntries) {
    facts.behind.push_back(replica.id);
  } else if (!replica.serving) {
    facts.followers.push_back(
        {replica.id, replica.executed, replica.known_commit, replica.indexing});
  }
}

void AddLink(const LinkStatus& link, http::ReadyFacts& facts) {
  const auto peer = facts.missing_links.find(link.peer);
  if (peer == facts.missing_links.end()) return;
  size_t& missing = link.outgoing ? peer->second.outgoing : peer->second.inbound;
  if (missing != 0) --missing;
}

}  // namespace

ShardReport ReportOf(Shard& shard, ReportKind kind) {
  ShardReport report;
  if (kind == ReportKind::kAlive) return report;
  for (const auto& host : shard.hosts().all())
    report.partitions.push_back(ReportOf(*host, !HasSlots(*host)));
  report.links = shard.peers().Status();
  if (kind == ReportKind::kPartitions) return report;
  for (const auto& host : shard.hosts().all()) {
    if (!HasSlots(*host)) continue;
    report.checkpoint_failed += host->checkpoints().failed() ? 1 : 0;
    const storage::Keyspace& keyspace = host->keyspace();
    for (const int index : keyspace.databases_in_use()) {
      const storage::Database& database = keyspace.database(index);
      if (database.size() == 0) continue;
      report.databases[index].keys += database.Visible().keys;
      report.databases[index].expiring += database.Visible().expiring;
    }
  }
  report.commands = shard.command_stats().before_reset();
  for (const auto& stat : shard.command_stats().observations().command_times.all())
    report.commands.push_back(*stat);
  report.sync_times = shard.log().sync_times();
  report.gate_times = shard.command_stats().gate_times();
  report.reply_times = shard.command_stats().reply_times();
  report.transactions = TransactionStatusOf(shard);
  report.traffic = shard.peers().traffic();
  report.keys = shard.command_stats().observations().keys->Report(Topic::kMetrics);
  return report;
}

uint64_t Probes::now_ms() const { return shards_[0].loop().events().now_ms(); }

void Probes::AskShards(ReportKind kind, OnReports done) {
  std::shared_ptr<Poll>& last = polls_[kind];
  if (last && !last->finished) return last->waiting.push_back(std::move(done));
  last = std::make_shared<Poll>();
  last->reports.resize(shards_.size());
  last->missing = shards_.size();
  last->deadline_ms = now_ms() + kShardTimeoutMs;
  last->waiting.push_back(std::move(done));
  shards_.OnAll([kind, poll = last, home = &shards_[0]](Shard& shard) {
    auto report = std::make_shared<ShardReport>(ReportOf(shard, kind));
    // The home shard posts too, so that the probe also tests its mailbox.
    home->Post([poll, report, index = static_cast<size_t>(shard.index())] {
      if (poll->finished) return;  // Too late.
      poll->reports[index] = std::move(*report);
      if (--poll->missing == 0) Finish(poll);
    });
  });
}

// Takes a copy, because an answered client may start a new poll that replaces this one.
void Probes::Finish(std::shared_ptr<Poll> poll) {
  poll->finished = true;
  for (const OnReports& done : std::exchange(poll->waiting, {})) done(poll->reports);
}

void Probes::Tick() {
  for (const auto& [kind, poll] : polls_) {
    if (!poll->finished && now_ms() >= poll->deadline_ms) Finish(poll);
  }
}

// The registry says which replicas count. One that is being wiped has no host to report it, and one
// that has moved away may linger without a vote.
http::ReadyFacts Probes::FactsOf(const Reports& reports) const {
  http::ReadyFacts facts = node_.ReadyFacts();
  std::map<uint32_t, uint64_t> unreported = facts.placed;
  for (size_t i = 0; i < reports.size(); ++i) {
    if (!reports[i]) {
      facts.silent_shards.push_back(static_cast<int>(i));
      continue;
    }
    for (const LinkStatus& link : reports[i]->links) AddLink(link, facts);
    for (const PartitionReport& replica : reports[i]->partitions) {
      const auto placed = unreported.find(replica.id);
      const bool is_placed = placed != unreported.end() && placed->second == replica.replica;
      if (is_placed) unreported.erase(placed);
      if (is_placed || !facts.clustered) AddReplica(replica, facts);
    }
  }
  if (facts.silent_shards.empty()) facts.missing_replicas = unreported.size();
  return facts;
}

http::ReadyVerdict Probes::Judge(const http::ReadyFacts& facts) {
  return readiness_.Judge(facts, shards_[0].monotonic_ms());
}

}  // namespace server
