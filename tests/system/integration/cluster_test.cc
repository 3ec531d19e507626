// Tests of a local cluster of three nodes with static seeds.
#include "tests/system/integration/cluster.h"

#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "discovery/slots.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/paused_leader.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using discovery::SlotOf;
using integration::Client;
using integration::Cluster;
using integration::FreePorts;
using integration::ServerProcess;
using integration::SlotRange;
using integration::Steady;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

// Leadership spreads by itself. Nodes learn of it one after another.
bool AllKnowThatAllLead(const Cluster& cluster) {
  for (const uint16_t port : cluster.ports()) {
    std::set<uint16_t> leaders;
    for (const SlotRange& range : Cluster::Slots(port)) leaders.insert(range.ports.front());
    if (leaders.size() != Cluster::kNodes) return false;
  }
  return true;
}

// CLUSTER SLOTS covers every slot once, names three nodes, and all nodes agree.
void CheckSlotMap(Cluster& cluster) {
  for (const uint16_t port : cluster.ports()) {
    CAPTURE(port);
    int64_t next = 0;
    size_t with_leaders_alone = 0;  // The single-slot entries that introduce a node as a leader.
    for (const SlotRange& range : Cluster::Slots(port)) {
      CHECK(range.first == next);
      next = range.last + 1;
      CHECK(range.ports.size() == Cluster::kNodes);
      const size_t nodes = std::set(range.ports.begin(), range.ports.end()).size();
      CHECK(nodes == (range.first == range.last ? 1 : Cluster::kNodes));
      with_leaders_alone += nodes == 1 ? 1 : 0;
    }
    CHECK(next == discovery::kSlots);
    CHECK(with_leaders_alone <= Cluster::kNodes);
  }
}

// A key is served by its leader only, and MOVED names it.
void CheckRedirection(Cluster& cluster) {
  const uint16_t slot = SlotOf("some-key");
  const uint16_t leader = Cluster::LeaderOf(slot, cluster.ports()[0]);
  REQUIRE(leader != 0);
  CHECK(Client(leader).Call({"SET", "some-key", "v"}) == "OK");
  for (const uint16_t port : cluster.ports()) {
    const std::string expected =
        port == leader ? "v"
                       : "-MOVED " + std::to_string(slot) + " 127.0.0.1:" + std::to_string(leader);
    CHECK(Client(port).Call({"GET", "some-key"}) == expected);
  }
}

// A follower answers READONLY clients.
void CheckFollowerReads(Cluster& cluster) {
  CHECK(cluster.Call({"SET", "read-key", "v"}) == "OK");
  const uint16_t leader = Cluster::LeaderOf(SlotOf("read-key"), cluster.ports()[0]);
  for (const uint16_t port : cluster.ports()) {
    if (port == leader) continue;
    Client client(port);
    CHECK(client.Call({"READONLY"}) == "OK");
    CHECK(WaitFor([&] { return client.Call({"GET", "read-key"}) == "v"; }));
    CHECK(client.Call({"SET", "read-key", "w"}).starts_with("-MOVED "));
  }
}

// Keys of different slots in one command are refused, of one tag are not.
void CheckCrossSlot(Cluster& cluster) {
  Client client(cluster.ports()[0]);
  CHECK(client.Call({"MSET", "a", "1", "b", "2"}) ==
        "-CROSSSLOT Keys in request don't hash to the same slot");
  CHECK(cluster.Call({"MSET", "{t}a", "1", "{t}b", "2"}) == "OK");
  CHECK(cluster.Call({"MGET", "{t}a", "{t}b"}) == "[1, 2]");
}

// A script that names no keys runs on any node, in the slot of the first that it uses.
void CheckScriptsWithoutKeys(Cluster& cluster) {
  const uint16_t port = cluster.ports()[1];
  Client client(port);
  CHECK(client.Call({"EVAL", "return 1", "0"}) == "1");
  const std::string set = "return redis.call('set', ARGV[1], 'v')";
  std::string own;
  for (int i = 0; i < 50; ++i) {
    const std::string key = "key" + std::to_string(i);
    CAPTURE(key);
    const bool leads = Cluster::LeaderOf(SlotOf(key), port) == port;
    const std::string reply = client.Call({"EVAL", set, "0", key});
    if (leads) own = key;
    CHECK((leads ? reply == "OK" : reply.find("non local key") != std::string::npos));
    CHECK(cluster.Call({"GET", key}) == (leads ? "v" : "(nil)"));
  }
  CHECK(
      client
          .Call({"EVAL", "redis.call('set', ARGV[1], 'w') return redis.call('get', 'x')", "0", own})
          .starts_with("-"));
  CHECK(client.Call({"GET", own}) == "w");
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"EVAL", "return 1", "0"}) == "QUEUED");
  CHECK(client.Call({"SET", own, "x"}) == "QUEUED");
  CHECK(client.Call({"EVAL", "return redis.call('get', ARGV[1])", "0", own}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "[1, OK, x]");
}

// A key has the same slot in every database, and SWAPDB reaches all partitions.
void CheckDatabases(Cluster& cluster) {
  for (const char* key : {"a", "b", "c", "d"}) {
    CHECK(cluster.Call({"SET", key, "1"}) == "OK");
    CHECK(cluster.Call({"MOVE", key, "1"}) == "1");
    CHECK(cluster.Call({"EXISTS", key}) == "0");
  }
  Client client(cluster.ports()[0]);
  CHECK(client.Call({"SELECT", "1"}) == "OK");
  CHECK(client.Call({"SWAPDB", "0", "1"}) == "OK");
  for (const char* key : {"a", "b", "c", "d"}) CHECK(cluster.Call({"GET", key}) == "1");
}

// Node ids have 40 hex digits and CLUSTER NODES marks the one asked.
void CheckNodeIds(Cluster& cluster) {
  for (const uint16_t port : cluster.ports()) {
    Client client(port);
    const std::string id = client.Call({"CLUSTER", "MYID"});
    CHECK(id.size() == 40);
    CHECK(id.find_first_not_of("0123456789abcdef") == std::string::npos);
    const std::string nodes = client.Call({"CLUSTER", "NODES"});
    CHECK(nodes.find(id + " 127.0.0.1:" + std::to_string(port) + "@") != std::string::npos);
    CHECK(nodes.find("myself,master") != std::string::npos);
  }
}

void CheckPauseOf(Cluster& cluster, uint16_t leader) {
  ServerProcess& node = cluster.node(leader);
  integration::CheckNoStaleReads(
      cluster, leader, [&] { node.Signal(SIGSTOP); }, [&] { node.Signal(SIGCONT); });
}

}  // namespace

TEST_CASE("cluster: three nodes share the slots, send clients to the leader, and name each other") {
  Cluster cluster(Steady({}));
  REQUIRE(cluster.WaitOk());
  REQUIRE(WaitFor([&] { return AllKnowThatAllLead(cluster); }));

  CheckSlotMap(cluster);
  CheckRedirection(cluster);
  CheckFollowerReads(cluster);
  CheckCrossSlot(cluster);
  CheckScriptsWithoutKeys(cluster);
  CheckDatabases(cluster);
  CheckNodeIds(cluster);
}

TEST_CASE("cluster: after kill -9 of a leader writes go on, and the node comes back") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  for (int i = 0; i < 200; ++i) {
    const std::string n = std::to_string(i);
    REQUIRE(cluster.Call({"SET", "key" + n, n}) == "OK");
  }
  const uint16_t victim = Cluster::LeaderOf(SlotOf("key0"), cluster.ports()[0]);
  REQUIRE(victim != 0);
  cluster.node(victim).Kill();

  CHECK(cluster.Call({"SET", "key0", "again"}) == "OK");
  for (int i = 1; i < 200; ++i) {
    const std::string n = std::to_string(i);
    REQUIRE(cluster.Call({"GET", "key" + n}) == n);
  }
  cluster.node(victim).Start();
  REQUIRE(cluster.WaitOk());
  CHECK(cluster.Call({"GET", "key0"}) == "again");
}

// The request waits in the paused leader's socket while another node is elected.
TEST_CASE("cluster: a leader that was paused gives no stale answer when it goes on") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  CheckPauseOf(cluster, cluster.ports()[0]);
}

TEST_CASE("cluster: nor does one whose election timeout is longer than the others'") {
  Cluster cluster({}, {"--election-timeout-ms", "20000"});
  REQUIRE(cluster.WaitOk());
  const uint16_t leader = cluster.ports()[0];
  CheckPauseOf(cluster, leader);
  CHECK(cluster.LogOf(leader).find("has election-timeout-ms 500, this node 20000") !=
        std::string::npos);
  CHECK(cluster.LogOf(cluster.ports()[1]).find("has election-timeout-ms 20000, this node 500") !=
        std::string::npos);
}

TEST_CASE("cluster: what voters promised holds over a restart that lowers the election timeout") {
  Cluster cluster({"--election-timeout-ms", "5000"});
  REQUIRE(cluster.WaitOk());
  REQUIRE(cluster.Call({"SET", "key", "value"}) == "OK");
  const auto is_served = [&] {
    for (const uint16_t port : cluster.ports()) {
      if (Client(port).Call({"GET", "key"}) == "value") return true;
    }
    return false;
  };
  cluster.RestartAll({"--election-timeout-ms", "500"});
  // A leader that was cut off when they stopped might still serve reads.
  // A GET waits for a leader, so what counts is when it is answered, not when it was sent.
  const auto earliest = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  CHECK(WaitFor(is_served));
  CHECK((std::chrono::steady_clock::now() >= earliest));
  cluster.RestartAll({});
  CHECK(WaitFor(is_served));
  // The majority that had voted does not wait again. The third node may have been killed too early.
  int waited_once = 0;
  for (const uint16_t port : cluster.ports()) {
    REQUIRE(cluster.node(port).WaitReady());
    const std::string log = cluster.LogOf(port);
    const std::string waits = "no replica here votes";
    if (log.find(waits) != std::string::npos && log.find(waits) == log.rfind(waits)) ++waited_once;
  }
  CHECK(waited_once >= 2);
}

TEST_CASE("cluster: without a log a restart warns once that nothing was kept") {
  Cluster cluster({"--appendonly", "no"});
  REQUIRE(cluster.WaitOk());
  cluster.RestartAll({});
  const uint16_t port = cluster.ports()[0];
  REQUIRE(WaitFor([&] { return Client(port).Call({"PING"}) == "PONG"; }));
  const std::string log = cluster.LogOf(port);
  const std::string told = "no log was kept of the 16 replicas that were here";
  REQUIRE(log.find(told) != std::string::npos);
  CHECK(log.find(told) == log.rfind(told));
  CHECK(log.find("lost its replica") == std::string::npos);
}

TEST_CASE("cluster: nothing acknowledged is missing after kill -9 of all nodes") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  for (int i = 0; i < 200; ++i) {
    const std::string n = std::to_string(i);
    REQUIRE(cluster.Call({"SET", "key" + n, n}) == "OK");
  }
  for (const uint16_t port : cluster.ports()) cluster.node(port).Kill();
  for (const uint16_t port : cluster.ports()) cluster.node(port).Start();
  REQUIRE(cluster.WaitOk());
  for (int i = 0; i < 200; ++i) {
    const std::string n = std::to_string(i);
    REQUIRE(cluster.Call({"GET", "key" + n}) == n);
  }
}
