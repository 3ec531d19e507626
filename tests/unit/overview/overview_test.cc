#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "server/commands/overview/busy_watch.h"
#include "server/commands/overview/progress_watch.h"
#include "server/commands/overview/status.h"
#include "server/commands/overview/timeline.h"

namespace server::overview {
namespace {

constexpr uint64_t kNowMs = 1'000'000'000;

// Three healthy nodes, a:1 to c:1, and one partition with ten keys, which the first leads.
struct Trio {
  Trio() {
    topology.cluster_enabled = topology.formed = true;
    topology.self = 1;
    for (raft::NodeId id = 1; id <= 3; ++id) {
      ClusterNode& node = topology.nodes.emplace_back();
      node.id = id;
      node.host = std::string(1, static_cast<char>('a' + id - 1));
      node.port = 1;
      node.connected = true;
      reports[id].version = "0.2.0";
      reports[id].replicas.push_back({0, true, true, 10'000, 10, 500});
    }
    topology.control = {.leader = 1, .term = 1, .replicas = {1, 2, 3}, .last_leader = 1};
    topology.partitions = {topology.control};
    cluster.replication_factor = 3;
    cluster.backup = Backup{kNowMs, 1};
  }

  void Kill(raft::NodeId id) {
    topology.nodes[id - 1].connected = false;
    reports.erase(id);
  }
  Status status() const {
    Status all = StatusOf(topology, cluster, reports);
    all.now_ms = kNowMs;
    return all;
  }
  std::string codes() const {
    std::string text;
    for (const Finding& finding : FindingsOf(status()))
      text.append(text.empty() ? "" : " ").append(finding.code);
    return text;
  }
  std::string summary() const { return SummaryOf(status(), FindingsOf(status())); }

  Topology topology;
  ClusterFacts cluster;
  std::map<raft::NodeId, NodeFacts> reports;
};

TEST_CASE("overview: the advice after a lost majority names its cost") {
  Trio trio;
  trio.Kill(2);
  trio.Kill(3);
  CHECK(trio.summary().ends_with("which may lose the latest writes."));
  trio.topology.heals_with_misses = true;
  CHECK(trio.summary().contains("expect either to empty the cache"));
}

TEST_CASE("overview: the summary mentions a flush for an hour") {
  Status status = Trio().status();
  status.flushed_ms = kNowMs - 3 * uint64_t{60'000};
  CHECK(SummaryOf(status, FindingsOf(status)).ends_with("10 keys, after a flush 3 minutes ago."));
  status.flushed_ms = kNowMs - 60 * uint64_t{60'000};
  CHECK(FindingsOf(status).empty());
}

TEST_CASE("overview: a healthy cluster has no findings, and counts each key once") {
  const Trio trio;
  CHECK(trio.codes().empty());
  CHECK(trio.summary() == "All is well: 3 nodes hold 10 keys.");
}

TEST_CASE("overview: a dead node comes before its effects, and a lost majority before both") {
  Trio trio;
  trio.Kill(3);
  CHECK(trio.codes() == "node-down under-replicated");
  CHECK(trio.summary() ==
        "Node c:1 is down: start c:1 again, or run loomcache-admin remove c:1 if its disk is gone "
        "for "
        "good.");
  trio.cluster.healing.at_risk = 1;
  CHECK(trio.codes() == "node-down partitions-at-risk");
  trio.Kill(2);
  trio.topology.partitions[0].leader = raft::kNobody;
  CHECK(trio.codes() == "no-majority no-leader node-down");
}

TEST_CASE("overview: a peer without a report is silent") {
  Trio trio;
  trio.reports.erase(2);
  CHECK(trio.codes() == "node-silent under-replicated");
}

TEST_CASE("overview: nodes of two versions are a finding") {
  Trio trio;
  trio.reports[2].version = "0.3.0";
  CHECK(trio.codes() == "mixed-versions");
}

TEST_CASE("overview: each trouble that a node reports has its finding") {
  const auto codes_after = [](void (*change)(NodeFacts&)) {
    Trio trio;
    change(trio.reports[2]);
    return trio.codes();
  };
  CHECK(codes_after([](NodeFacts& n) { n.replicas_differ = true; }) == "replicas-differ");
  CHECK(codes_after([](NodeFacts& n) { n.log_failing = true; }) == "log-failing");
  CHECK(codes_after([](NodeFacts& n) { n.save_failing = true; }) == "save-failing");
  CHECK(codes_after([](NodeFacts& n) { n.data_does_not_fit = true; }) == "data-does-not-fit");
  CHECK(codes_after([](NodeFacts& n) { n.loading = true; }) == "node-loading");
  CHECK(codes_after([](NodeFacts& n) { n.oldest_lock_ms = 60'000; }) == "transaction-stuck");
  CHECK(codes_after([](NodeFacts& n) { n.disk_bytes = 100; }) == "disk-filling");
  CHECK(codes_after([](NodeFacts& n) { n.clients = n.clients_max = 99; }) == "too-many-clients");
  CHECK(codes_after([](NodeFacts& n) { n.busy.loop_limits = true; }) == "event-loop-busy");
  CHECK(codes_after([](NodeFacts& n) { n.busy.io_threads_limit = true; }) == "io-threads-busy");
  CHECK(codes_after([](NodeFacts& n) { n.master_service_failing = true; }) ==
        "master-service-failing");
  CHECK(codes_after([](NodeFacts& n) { n.certificate_expires_s = 1; }) == "certificate-expiring");
  CHECK(codes_after([](NodeFacts& n) { n.master_link_down = true; }) == "master-link-down");
  CHECK(codes_after([](NodeFacts& n) { n.replicas[0].applied = 1; }) == "replica-behind");
}

TEST_CASE("overview: full memory is a finding only where nothing is evicted") {
  Trio trio;
  trio.reports[1].data_bytes = trio.reports[1].data_limit_bytes = 1000;
  CHECK(trio.codes() == "memory-full");
  trio.reports[1].evicts = true;
  CHECK(trio.codes().empty());
}

TEST_CASE("overview: an old or missing backup is mentioned, but all is well") {
  Trio trio;
  trio.cluster.backup = Backup{kNowMs - 27 * 3'600'000, 1};
  REQUIRE(trio.codes() == "backup-old");
  CHECK(trio.summary().starts_with("All is well"));  // Only the alert knows the schedule.
  trio.cluster.backup.reset();
  CHECK(trio.codes() == "no-backup");
  CHECK(trio.summary().starts_with("All is well"));
}

TEST_CASE("overview: two nodes are a warning") {
  Trio trio;
  trio.topology.nodes.pop_back();
  trio.cluster.replication_factor = 2;
  CHECK(trio.codes() == "two-nodes");
}

TEST_CASE("overview: among three zones, a majority in one zone is a warning") {
  Trio trio;
  trio.topology.nodes.push_back(trio.topology.nodes[2]);
  trio.topology.nodes[3].id = 4;
  trio.reports[4].version = "0.2.0";
  const auto codes_with = [&trio](std::string_view zones) {
    for (size_t i = 0; i < zones.size(); ++i) trio.topology.nodes[i].zone = zones.substr(i, 1);
    return trio.codes();
  };
  CHECK(codes_with("abca").empty());  // The partition is on the first three nodes.
  CHECK(codes_with("aabc") == "uneven-zones");
  CHECK(codes_with("aabb").empty());  // No placement could survive the loss of either zone.
}

TEST_CASE("overview: a cluster of one node is well, although it lacks replicas") {
  Trio trio;
  trio.topology.nodes.resize(1);
  trio.topology.control.replicas = {1};
  CHECK(trio.codes() == "under-replicated");
  CHECK(trio.summary() == "All is well: 1 node holds 10 keys.");
}

TEST_CASE("overview: a removed node does not speak for the cluster") {
  Trio trio;
  trio.cluster.members = {{2, Membership::kActive}, {3, Membership::kActive}};
  CHECK(trio.codes() == "not-member");
}

TEST_CASE("overview: a report that is cut is refused") {
  const std::string packed = Pack(Trio().reports[1]);
  CHECK(Pack(Unpack<NodeFacts>(packed).value_or(NodeFacts())) == packed);
  // That of 0.4.0 ends before the last eight facts, which take a byte each.
  for (size_t size = 0; size < packed.size(); ++size) {
    const size_t missing = packed.size() - size;
    CHECK(Unpack<NodeFacts>(packed.substr(0, size)).has_value() == (missing == 8));
  }
}

TEST_CASE("overview: a task is stuck after 30 seconds without progress, and until it advances") {
  for (const auto& [kind, code] : {std::pair(PendingTask::kReplication, "replication-stuck"),
                                   std::pair(PendingTask::kCheckpoint, "checkpoint-stuck"),
                                   std::pair(PendingTask::kIndexing, "indexing-stuck"),
                                   std::pair(PendingTask::kControlElection, "control-stuck")}) {
    Trio trio;
    ProgressWatch watch;
    for (uint64_t seconds = 0; seconds <= 40; seconds += 5) {
      watch.Observe({{kind, 1, seconds}, {kind, 0, seconds / 40}});
      trio.reports[2].tasks = watch.tasks();
      const std::string expected = seconds == 30 || seconds == 35 ? code : "";
      CHECK(trio.codes() == expected);
    }
  }
}

TEST_CASE("overview: rebalancing is stuck only if it advances on no node") {
  Trio trio;
  trio.cluster.slot_moves = 1;
  for (auto& [id, report] : trio.reports)
    report.tasks = {{.kind = PendingTask::kRebalancing, .idle_ms = 60'000}};
  CHECK(trio.codes() == "rebalancing-stuck");
  trio.reports[3].tasks[0].idle_ms = 5000;
  CHECK(trio.codes() == "rebalancing");
}

TEST_CASE("overview: all is not well with an unready node, too much memory or lost keys") {
  Trio trio;
  trio.cluster.losses.tolerated = {0};
  CHECK(trio.summary() == "Serving after a loss of keys: 3 nodes hold 10 keys.");
  trio.cluster.losses = {.emptied = {0}, .recovered = {1}, .tolerated = {}};
  trio.reports[2].why_unready = trio.reports[3].why_unready = "it is behind";
  trio.reports[1].memory_bytes = 200;
  trio.reports[1].memory_limit_bytes = 100;
  CHECK(trio.codes() == "data-lost memory-exceeded writes-lost node-unready");
}

TEST_CASE("overview: latencies come from the commands of the interval only") {
  Sample before;
  before.latencies = {1000, 0};
  Sample after;
  after.latencies = {1000, 10};
  CHECK(LatencyNsOf(SampleBetween(before, after), 0.5) == std::optional<uint64_t>(1536));
  CHECK(!LatencyNsOf(SampleBetween(after, after), 0.5));
}

TEST_CASE("overview: a death, an election and a split are events") {
  Trio trio;
  EventFinder finder;
  CHECK(finder.Next(std::make_shared<Topology>(trio.topology), trio.cluster).empty());
  trio.Kill(1);
  trio.topology.partitions[0].last_leader = 2;
  discovery::PartitionMap& map = trio.topology.map;
  const uint32_t added = map.AddGroup();
  map.Complete(map.Plan(0, added, {0, 99}));
  const auto events = finder.Next(std::make_shared<Topology>(trio.topology), trio.cluster);
  REQUIRE(events.size() == 3);
  CHECK(events[0].text == "Node a:1 stopped answering.");
  CHECK(events[1].text == "Node b:1 now leads partition 0.");
  CHECK(events[2].kind == "split");
}

TEST_CASE("busy watch: a thread is the limit after 30 busy seconds, without background work") {
  BusyWatch watch;
  BusyTimes times{.io_threads = 2};
  const auto run = [&](int samples, const BusyTimes& each) {
    for (int i = 0; i < samples; ++i) {
      times.now_ms += kSampleMs;
      times.loop_ms += each.loop_ms;
      times.background_ms += each.background_ms;
      times.io_threads_ms += each.io_threads_ms;
      watch.Add({times, {.now_ms = times.now_ms}});
    }
    return watch.facts();
  };
  CHECK(run(10, {.loop_ms = kSampleMs, .background_ms = kSampleMs / 2}).loop_percent == 50);
  CHECK_FALSE(run(5, {.loop_ms = kSampleMs}).loop_limits);
  CHECK(run(1, {.loop_ms = kSampleMs, .io_threads_ms = kSampleMs}).loop_limits);
  CHECK(watch.facts().io_threads_percent == 50);
  CHECK_FALSE(run(1, {.io_threads_ms = 2 * kSampleMs}).loop_limits);
  CHECK(run(5, {.io_threads_ms = 2 * kSampleMs}).io_threads_limit);
}

}  // namespace
}  // namespace server::overview
