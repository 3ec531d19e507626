#include "server/admin/probes.h"

#include <utility>

#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kShardTimeoutMs = 2000;
// A busy follower always lacks the entries that are in flight, so allow for that many.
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
    facts.followers.push_back({replica.id, replica.executed, replica.known_commit});
  }
}

}  // namespace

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
    home->loop().mailbox().Post([poll, report, index = static_cast<size_t>(shard.index())] {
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
