#include "server/http/protocol/readiness.h"

#include <algorithm>

namespace server::http {
namespace {

constexpr size_t kNamedMax = 8;
constexpr size_t kMetMax = 4096;

std::string Named(const std::vector<uint32_t>& partitions) {
  std::string text;
  for (size_t i = 0; i < partitions.size() && i < kNamedMax; ++i) {
    text += " " + std::to_string(partitions[i]);
  }
  return partitions.size() > kNamedMax ? text + " ..." : text;
}

// "3 of 16 partitions here <what>: 1 4 9"
std::string Some(const std::vector<uint32_t>& partitions, size_t all, const std::string& what) {
  return std::to_string(partitions.size()) + " of " + std::to_string(all) + " partitions here " +
         what + ":" + Named(partitions);
}

std::string All(size_t all, const std::string& what) {
  return "all " + std::to_string(all) + " partitions here " + what;
}

ReadyCheck PartitionCheck(const std::string& name, const std::vector<uint32_t>& failing, size_t all,
                          const std::string& good, const std::string& bad) {
  const bool ok = failing.empty();
  return {.name = name,
          .ok = ok,
          .reason = ok ? All(all, good) : Some(failing, all, bad),
          .is_about_replicas = true};
}

ReadyCheck MemberCheck(const ReadyFacts& facts) {
  const std::string here = std::to_string(facts.connected.size()) + " of " +
                           std::to_string(facts.expected_count) + " nodes are here" +
                           (facts.is_shut_out ? "; a link is refused, see the log" : "");
  return {.name = "member",
          .ok = facts.member,
          .reason = facts.member ? "a member of its cluster; " + here
                                 : (facts.expected.empty()
                                        ? "not a member of a cluster yet; "
                                        : "removed from its cluster, or not admitted yet; ") +
                                       here};
}

ReadyCheck CaughtUpCheck(const ReadyFacts& facts, const std::vector<uint32_t>& behind,
                         bool started) {
  ReadyCheck check = PartitionCheck("caught-up", behind, facts.partitions, "are caught up",
                                    "are behind their leaders");
  const auto fails = [](const std::string& why) {
    return ReadyCheck{.name = "caught-up", .reason = why, .is_about_replicas = true};
  };
  if (!check.ok) return check;
  if (const size_t absent = std::max(facts.lost_replicas, facts.missing_replicas); absent != 0) {
    return fails(std::to_string(absent) + " replicas wait to be restored by their peers");
  }
  if (facts.control_joins) return fails("its replica of the control group does not vote yet");
  if (!started && facts.short_partitions != 0) {
    return fails(std::to_string(facts.short_partitions) + " partitions wait for more replicas");
  }
  return check;
}

void WaiveReplicaChecks(std::vector<ReadyCheck>& checks) {
  for (ReadyCheck& check : checks) {
    if (check.ok || check.waived || !check.is_about_replicas) continue;
    check.waived = true;
    check.reason += "; waived: nodes are missing, and other partitions serve";
  }
}

ReadyCheck ShardsCheck(const ReadyFacts& facts) {
  ReadyCheck check{.name = "shards", .ok = facts.silent_shards.empty(), .reason = "all answer"};
  if (check.ok) return check;
  check.reason = "no answer in time from";
  for (const int shard : facts.silent_shards) check.reason += " " + std::to_string(shard);
  return check;
}

}  // namespace

// Stays true once it is true: a peer that has been seen is not waiting for this node to be ready.
bool Readiness::MetAll(const ReadyFacts& facts) {
  if (met_all_) return true;
  if (met_.size() < kMetMax) met_.insert(facts.connected.begin(), facts.connected.end());
  if (facts.expected.empty()) {
    met_all_ = met_.size() >= facts.expected_count;
  } else {
    met_all_ =
        std::includes(met_.begin(), met_.end(), facts.expected.begin(), facts.expected.end());
  }
  return met_all_;
}

std::vector<uint32_t> Readiness::Behind(const ReadyFacts& facts, uint64_t now_ms) {
  std::vector<uint32_t> behind = facts.behind;
  if (started_) return behind;
  for (const ReadyFacts::Follower& follower : facts.followers) {
    Goal& goal = goals_.try_emplace(follower.partition, Goal{.led_since_ms = now_ms}).first->second;
    if (now_ms - goal.led_since_ms >= kLearnCommitMs) {
      goal.index = std::min(goal.index, follower.commit);
    }
    if (follower.executed < goal.index || follower.indexing) behind.push_back(follower.partition);
  }
  return behind;
}

// It only delays the first readiness, so the faults of a peer never make this node unready.
ReadyCheck Readiness::PeersCheck(const ReadyFacts& facts, uint64_t now_ms) {
  ReadyCheck check{.name = "peers", .ok = true, .reason = "none is awaited"};
  if (was_ready_) return check;
  const auto unlinked = std::ranges::count_if(facts.missing_links, [](const auto& each) {
    return each.second.outgoing + each.second.inbound != 0;
  });
  if (unlinked != 0 || facts.refuses_to_lead) peers_notice_ms_ = now_ms + kPeersNoticeMs;
  if (!facts.member || !facts.listening) return check;  // Other checks report these.
  if (peers_deadline_ms_ == 0) peers_deadline_ms_ = now_ms + kPatienceMs;
  if (now_ms >= std::min(peers_notice_ms_, peers_deadline_ms_)) return check;
  return {.name = check.name,
          .reason = unlinked != 0
                        ? "links to or from " + std::to_string(unlinked) + " nodes are missing"
                        : "they would not hand leaderships over to this node yet"};
}

ReadyVerdict Readiness::Judge(const ReadyFacts& facts, uint64_t now_ms) {
  const bool awaits_dns = requires_dns_ && facts.lacks_dns && !MetAll(facts);
  if (began_ms_ == 0 || awaits_dns) began_ms_ = now_ms;
  ReadyVerdict verdict;
  auto& checks = verdict.checks;
  checks.push_back({.name = "running",
                    .ok = !facts.stopping,
                    .reason = facts.stopping ? "the node is shutting down" : "not asked to stop"});
  checks.push_back(ShardsCheck(facts));
  checks.push_back(
      PartitionCheck("loaded", facts.loading, facts.partitions, "are loaded", "are being loaded"));
  checks.push_back(
      {.name = "listening",
       .ok = facts.listening,
       .reason = facts.listening ? "clients are let in" : "clients are not let in yet"});
  const bool patient = now_ms - began_ms_ < kPatienceMs;
  const bool waives = !MetAll(facts) && facts.clustered && !patient && !facts.is_shut_out;
  const auto add_waivable = [&](ReadyCheck check) {
    check.waived = !check.ok && waives;
    if (check.waived) check.reason += "; waived: nodes that it waits for were never here";
    checks.push_back(std::move(check));
  };
  const std::vector<uint32_t> behind = Behind(facts, now_ms);
  if (facts.clustered) {
    add_waivable(MemberCheck(facts));
    if (facts.awaits_features)
      checks.push_back({.name = "protocol", .reason = "the cluster lacks features; see the log"});
    // A replica that has a leader catches up without the absent nodes.
    const ReadyCheck caught_up = CaughtUpCheck(facts, behind, started_);
    if (behind.empty()) add_waivable(caught_up);
    if (!behind.empty()) checks.push_back(caught_up);
    checks.push_back(PeersCheck(facts, now_ms));
  }
  add_waivable(PartitionCheck("leaders", facts.leaderless, facts.partitions, "have a leader",
                              "have no leader"));
  if (awaits_dns)
    checks.push_back({.name = "dns", .reason = "it lists no pod of discovery-dns-service"});
  const bool misses_members =
      facts.connected.size() + (facts.is_redundant ? facts.dead_count : 0) < facts.expected_count;
  if (was_ready_ && misses_members && facts.knows_leader) WaiveReplicaChecks(checks);
  verdict.may_stop = !misses_members && facts.is_redundant && facts.is_settled &&
                     std::ranges::all_of(checks, &ReadyCheck::ok);
  verdict.ready =
      std::ranges::all_of(checks, [](const ReadyCheck& check) { return check.ok || check.waived; });
  was_ready_ = was_ready_ || verdict.ready;
  const bool awaits_peers = now_ms < std::min(peers_notice_ms_, peers_deadline_ms_);
  verdict.progressing =
      patient || awaits_peers || !facts.listening || !facts.loading.empty() || !behind.empty();
  started_ = started_ || std::ranges::all_of(checks, &ReadyCheck::ok);
  return verdict;
}

std::string ReadyText(const ReadyVerdict& verdict) {
  std::string text = verdict.ready ? "ok\n" : "unready\n";
  for (const ReadyCheck& check : verdict.checks) {
    text += check.ok ? "[+] " : check.waived ? "[~] " : "[-] ";
    text += check.name + ": " + check.reason + "\n";
  }
  return text;
}

}  // namespace server::http
