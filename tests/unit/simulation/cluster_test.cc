// The simulator itself. tests/run simulate examines the product, over many more seeds.
#include <doctest/doctest.h>

#include "tests/simulation/cluster/draw.h"
#include "tests/simulation/cluster/run.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace {

// Has the named traits and workloads, and no others.
sim::PlanLimits Only(const std::set<std::string>& names, std::string_view faults = "") {
  sim::PlanLimits limits{
      .nodes_max = 3, .faults = *sim::FaultSet::Parse(faults), .duration = 8 * sim::kSecond};
  for (const sim::Trait& trait : sim::kTraits) limits.traits[std::string(trait.name)] = false;
  for (const sim::Workload* each : sim::kWorkloads) limits.traits[std::string(each->name)] = false;
  for (const std::string& name : names) limits.traits.at(name) = true;
  return limits;
}

std::map<std::string, uint64_t> SumsOfRuns(uint64_t seeds, const sim::PlanLimits& limits) {
  sim::Tally total;
  for (const uint64_t seed : sim::Seeds(seeds)) {
    CAPTURE(seed);
    sim::SimCluster cluster(sim::Draw(seed, limits).value());
    sim::Run(cluster);
    CHECK(cluster.violation() == "");
    total += cluster.tally;
  }
  return total.sums;
}

}  // namespace

TEST_CASE("simulation: a seed reproduces its trace, and another seed has another") {
  const auto trace_of = [](uint64_t seed) {
    sim::SimCluster cluster(sim::Draw(seed, {.duration = 4 * sim::kSecond}).value());
    sim::Run(cluster);
    CHECK(cluster.queue.done() > 1000);
    return cluster.journal.hash();
  };
  uint64_t previous = 0;
  for (const uint64_t seed : sim::Seeds(3)) {
    CAPTURE(seed);
    const uint64_t trace = trace_of(seed);
    CHECK(trace_of(seed) == trace);
    CHECK(std::exchange(previous, trace) != trace);
  }
}

TEST_CASE("simulation: a node's memory is what it has allocated, without its disk") {
  sim::SimCluster cluster(
      {.traits = {"single"}, .nodes = 1, .settings = {{"wal-memory-size", "1"}}});
  cluster.Start();
  sim::Client client(cluster);
  client.Insist({"SET", "key", "value"});
  const uint64_t empty_bytes = cluster.node(1).used_bytes();
  for (int number = 0; number < 200; ++number)
    client.Insist({"SET", std::to_string(number), std::string(50'000, '.')});
  client.Insist({"SAVE"});
  CHECK(cluster.node(1).used_bytes() > empty_bytes + 10'000'000);
  for (int number = 0; number < 200; ++number) client.Insist({"DEL", std::to_string(number)});
  cluster.Sleep(5 * sim::kSecond);
  CHECK(cluster.node(1).used_bytes() < empty_bytes + 2'000'000);
}

TEST_CASE("simulation: a node that exceeds its container is killed") {
  sim::SimCluster cluster({.traits = {"single"}, .nodes = 1});
  cluster.Start();
  sim::Client(cluster).Insist({"SETRANGE", "key", "20000000", "x"});
  cluster.node(1).hardware.container_bytes = 20'000'000;
  cluster.Sleep(sim::kSecond);
  CHECK_FALSE(cluster.node(1).running());
  CHECK(cluster.violation().find("out of memory") != std::string::npos);
}

TEST_CASE("simulation: traits that exclude each other are refused") {
  CHECK_FALSE(sim::Draw(1, Only({"single", "moves"})));
}

TEST_CASE("simulation: without faults every command is carried out") {
  auto sums = SumsOfRuns(2, Only({"registers"}));
  CHECK(sums["registers: done"] > 100);
  CHECK(sums["registers: not executed"] * 50 < sums["registers: done"]);
  CHECK(sums["registers: histories checked"] > 0);
  CHECK(sums["raft: states compared"] > 0);
}

TEST_CASE("simulation: a fault that is asked for comes") {
  for (const std::string fault : {"kill", "pause", "power-all", "partition", "no-space"}) {
    CAPTURE(fault);
    CHECK(SumsOfRuns(1, Only({"registers"}, fault))["faults: " + fault] > 0);
  }
}

TEST_CASE("simulation: without faults transactions succeed, and pipelines keep their order") {
  auto sums = SumsOfRuns(4, Only({"forwarding", "transactions", "chains", "queues", "tags"}));
  CHECK(sums["transactions: across partitions"] > 100);
  CHECK(sums["transactions: done"] * 10 > sums["transactions: asked"] * 8);
  CHECK(sums["chains: operations done"] > 100);
  CHECK(sums["queues: elements popped"] > 10);
  CHECK(sums["tags: fresh reads"] > 10);
  CHECK(sums["tags: invalidations"] > 10);
}

TEST_CASE("simulation: faults at the steps of transactions leave locks without an owner") {
  auto sums = SumsOfRuns(8, Only({"forwarding", "transactions"}, "crash-at-step,lost-steps"));
  CHECK(sums["locks: without owner"] > 0);
  CHECK(sums["faults: lost-steps"] > 0);
}

TEST_CASE("simulation: partitions split and merge under transactions") {
  auto sums = SumsOfRuns(4, Only({"forwarding", "transactions", "moves"}));
  CHECK(sums["moves: splits"] > 0);
  CHECK(sums["moves: merges"] > 0);
  CHECK(sums["moves: keys"] > 0);
}
