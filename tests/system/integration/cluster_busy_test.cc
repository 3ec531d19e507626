// Leaders that run one long command, and leaders that are stuck.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "discovery/slots.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/server_process.h"

using discovery::SlotOf;
using integration::Client;
using integration::Cluster;
using integration::WaitFor;

namespace {

using Clock = std::chrono::steady_clock;

uint64_t MsSince(Clock::time_point begin) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - begin).count());
}

// Adds the members `prefix`0, `prefix`1 ..., a few thousand per command.
void FillSet(Cluster& cluster, const std::string& key, const std::string& prefix, int count) {
  constexpr int kEach = 5000;
  for (int i = 0; i < count; i += kEach) {
    std::vector<std::string> command = {"SADD", key};
    for (int j = i; j < i + kEach; ++j) command.push_back(prefix + std::to_string(j));
    REQUIRE_FALSE(cluster.Call(command).starts_with('-'));
  }
  REQUIRE(cluster.Call({"SCARD", key}) == std::to_string(count));
}

// Returns one node's view of the leaders: the name, epoch and slots of each line of CLUSTER NODES.
std::vector<std::string> Leaders(uint16_t ask) {
  std::vector<std::string> leaders;
  std::istringstream lines(Client(ask).Call({"CLUSTER", "NODES"}));
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string of_node;
    std::string word;
    for (int i = 0; words >> word; ++i) {
      if (i == 0 || i == 6 || i >= 8) of_node += word + " ";
    }
    leaders.push_back(of_node);
  }
  std::sort(leaders.begin(), leaders.end());
  return leaders;
}

// Like Leaders, but first waits until leaderships have stopped moving to their preferred nodes.
// A node that is unfit to lead would get its leaderships back later.
std::vector<std::string> SettledLeaders(const Cluster& cluster) {
  std::vector<std::string> leaders;
  Clock::time_point since = Clock::now();
  const auto has_settled = [&] {
    for (const uint16_t port : cluster.ports()) {
      const std::string info = Client(port).Call({"CLUSTER", "INFO"});
      std::vector<std::string> now = Leaders(port);
      if (now == leaders && info.find("cluster_node_unfit:no") != std::string::npos) continue;
      leaders = std::move(now);
      since = Clock::now();
    }
    return MsSince(since) >= 3000;
  };
  REQUIRE(WaitFor(has_settled, std::chrono::seconds(120), std::chrono::milliseconds(200)));
  return leaders;
}

}  // namespace

// One thread, so that the busy node's leaderships of all partitions are at stake. The union takes
// several election timeouts on the leader, and then on both followers as they apply it.
TEST_CASE("cluster: a leader at one long command keeps its leadership, and so do its followers") {
  Cluster cluster({"--threads", "1"});
  REQUIRE(cluster.WaitOk());
  REQUIRE(cluster.Call({"SET", "{t}x", "before"}) == "OK");
  constexpr int kMembers = 600'000;
  FillSet(cluster, "{t}a", "a", kMembers);
  FillSet(cluster, "{t}b", "b", kMembers);
  const std::vector<std::string> before = SettledLeaders(cluster);
  const uint16_t leader = Cluster::LeaderOf(SlotOf("t"), cluster.ports()[0]);
  Client client(leader, /*limit=*/std::chrono::seconds(120));

  const auto begin = Clock::now();
  REQUIRE(client.Call({"SUNIONSTORE", "{t}u", "{t}a", "{t}b"}) == std::to_string(2 * kMembers));
  // The followers also run the command, and then renew the lease.
  REQUIRE(WaitFor(
      [&] {
        return client.Call({"SUNION", "{t}a", "{t}b"}).size() > kMembers;
      },
      std::chrono::seconds(90)));
  const uint64_t took_ms = MsSince(begin);
  CAPTURE(took_ms);
  CHECK(took_ms > 1000);  // Else this test shows nothing.

  for (const uint16_t port : cluster.ports()) CHECK(Leaders(port) == before);
  CHECK(client.Call({"SET", "{t}x", "after"}) == "OK");
  CHECK(client.Call({"GET", "{t}x"}) == "after");
  CHECK(client.Call({"SCARD", "{t}u"}) == std::to_string(2 * kMembers));
}

TEST_CASE(
    "cluster: a leader that is stuck loses its leadership, and nothing acknowledged is lost") {
  Cluster cluster({"--threads", "1"});
  REQUIRE(cluster.WaitOk());
  const uint16_t stuck = Cluster::LeaderOf(SlotOf("x"), cluster.ports()[0]);
  REQUIRE(cluster.Call({"SET", "x", "0"}) == "OK");
  std::thread sleeper([stuck] { Client(stuck).Call({"DEBUG", "SLEEP", "6"}); });
  // Meanwhile the other nodes elect a new leader and keep serving.
  const auto begin = Clock::now();
  uint16_t other = 0;
  CHECK(WaitFor(
      [&] {
        for (const uint16_t port : cluster.ports()) {
          if (port != stuck && Client(port).Call({"SET", "x", "1"}) == "OK") other = port;
        }
        return other != 0;
      },
      std::chrono::seconds(10)));
  CHECK(MsSince(begin) < 5500);  // It still sleeps.
  sleeper.join();
  REQUIRE(cluster.WaitOk());
  CHECK(cluster.Call({"GET", "x"}) == "1");
}
