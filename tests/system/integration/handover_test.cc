// Graceful stops and restarts, and the handover of leadership from unfit nodes.
#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"
#include "tests/system/integration/tiny_disk.h"

using integration::Client;
using integration::LivingCluster;
using integration::TinyDisk;
using integration::WaitFor;
using integration::Writer;

namespace {

using std::chrono::seconds;

// Returns the ports of the slot owners in a node's CLUSTER SLOTS, or nullopt if the node is
// unreachable. Checks that every slot has an owner with an address.
std::optional<std::set<uint16_t>> Owners(uint16_t port) {
  Client client(port);
  if (!client.connected()) return std::nullopt;
  const harness::Reply reply = client.CallForReply({"CLUSTER", "SLOTS"});
  REQUIRE(reply != nullptr);
  REQUIRE(reply->type == REDIS_REPLY_ARRAY);
  std::map<int64_t, int64_t> ranges;  // Maps the first slot to the last.
  std::set<uint16_t> owners;
  for (size_t i = 0; i < reply->elements; ++i) {
    const redisReply& range = *reply->element[i];
    ranges[range.element[0]->integer] = range.element[1]->integer;
    for (size_t n = 2; n < range.elements; ++n) {
      const redisReply& node = *range.element[n];
      CHECK(std::string(node.element[0]->str, node.element[0]->len) == "127.0.0.1");
      CHECK(node.element[1]->integer > 0);
    }
    owners.insert(static_cast<uint16_t>(range.element[2]->element[1]->integer));
  }
  int64_t next = 0;
  for (const auto& [first, last] : ranges) {
    CHECK(first == next);
    next = last + 1;
  }
  CHECK(next == 16384);
  return owners;
}

bool Leads(LivingCluster& cluster, size_t node, size_t asked) {
  const auto owners = Owners(cluster.node(asked).port());
  return owners && owners->contains(cluster.node(node).port());
}

// Connects until the node refuses, and checks that each connection's one request is answered. It
// reads the replies late, so that it is still connecting at the moment when the port closes.
size_t CountRepliesUntilRefused(uint16_t port) {
  constexpr size_t kUnreadMax = 256;  // Fewer than the backlog holds.
  struct Request {
    explicit Request(uint16_t to) : client(to) {}
    integration::RawClient client;
    bool was_idle = false;
  };
  std::deque<Request> unread;
  size_t replies = 0;
  const auto check_oldest = [&] {
    const std::string reply = unread.front().client.ReadReply();
    if (!reply.empty() || !unread.front().was_idle) {
      CAPTURE(reply);
      CHECK((reply == "+OK\r\n" || reply.starts_with("-MOVED ")));
      ++replies;
    }
    unread.pop_front();
  };
  const auto deadline = std::chrono::steady_clock::now() + integration::kPatientLimit;
  while (true) {
    if (unread.size() == kUnreadMax) check_oldest();
    const auto began = std::chrono::steady_clock::now();
    REQUIRE(began < deadline);
    Request& request = unread.emplace_back(port);
    if (request.client.closed()) break;
    request.client.Send("SET key value\r\n");
    // A node that stops may close a connection that has been idle for 150 ms, less its rounding.
    request.was_idle = std::chrono::steady_clock::now() - began >= std::chrono::milliseconds(148);
  }
  unread.pop_back();
  while (!unread.empty()) check_oldest();
  return replies;
}

}  // namespace

TEST_CASE("handover: the first map that a node gives out after its start is whole and true") {
  LivingCluster cluster;
  REQUIRE(WaitFor([&] { return Leads(cluster, 2, 0); }));
  for (int round = 0, attempts = 0; round < 4; ++attempts) {
    REQUIRE(attempts < 12);
    CAPTURE(round);
    const bool in_order = round % 2 == 0;
    if (in_order) {
      REQUIRE(cluster.node(2).Terminate());
    } else {
      cluster.node(2).Kill();
      // The slot map changes only once the other nodes have noticed.
      REQUIRE(WaitFor([&] { return !Leads(cluster, 2, 0); }));
    }
    const size_t logged = cluster.LogOf(2).size();
    cluster.node(2).Start();
    std::optional<std::set<uint16_t>> first;
    REQUIRE(WaitFor([&] { return (first = Owners(cluster.node(2).port())).has_value(); }));
    if (first->contains(cluster.node(2).port())) {
      // That is true only if the test asked too late. The round is then repeated.
      REQUIRE(cluster.LogOf(2).find("became leader", logged) != std::string::npos);
    } else {
      ++round;
    }
    Client client(cluster.node(2).port());
    for (int i = 0; i < 50; ++i) {
      const std::string answer = client.Call({"SET", "key" + std::to_string(i), "value"});
      CHECK((answer == "OK" || answer.starts_with("-MOVED ")));
      CHECK(answer.find(" :") == std::string::npos);
    }
    REQUIRE(WaitFor([&] { return Leads(cluster, 2, 0); }, seconds(30)));
  }
}

TEST_CASE("handover: a node that is in nobody's seeds names the address where it was reached") {
  LivingCluster cluster;
  cluster.node(2).Kill();
  cluster.Move(2);  // So it does not dial itself either.
  CHECK(WaitFor([&] { return Owners(cluster.node(2).port()).has_value(); }));
  CHECK(WaitFor([&] { return Leads(cluster, 2, 2); }, seconds(30)));
}

TEST_CASE("handover: whoever has connected to a node that stops is answered") {
  LivingCluster cluster;
  for (int round = 0, attempts = 0; round < 3; ++attempts) {
    REQUIRE(attempts < 9);
    CAPTURE(round);
    cluster.node(1).Signal(SIGTERM);
    // Without a reply, the port had closed before the test connected. The round is then repeated.
    if (CountRepliesUntilRefused(cluster.node(1).port()) > 0) ++round;
    REQUIRE(WaitFor([&] { return !cluster.node(1).IsRunning(); }));
    cluster.node(1).Start();
    REQUIRE(cluster.WaitWhole(1));
  }
}

TEST_CASE("handover: when all nodes are stopped at once, leaderships are not passed around") {
  LivingCluster cluster;
  REQUIRE(cluster.Call({"SET", "key", "value"}) == "OK");
  const auto elections = [&] {
    size_t count = 0;
    for (size_t i = 0; i < cluster.size(); ++i) {
      const std::string log = cluster.LogOf(i);
      for (size_t at = log.find("became leader"); at != std::string::npos;
           at = log.find("became leader", at + 1)) {
        ++count;
      }
    }
    return count;
  };
  const size_t before = elections();
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).Signal(SIGTERM);
  for (size_t i = 0; i < cluster.size(); ++i) {
    REQUIRE(WaitFor([&] { return !cluster.node(i).IsRunning(); }, seconds(30)));
  }
  // Six partitions and the control group; each may move before its leader hears that the others
  // stop too.
  CHECK(elections() - before <= 2 * 7);
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).Start();
  REQUIRE(cluster.WaitWhole(1));
  CHECK(cluster.Call({"GET", "key"}) == "value");
}

TEST_CASE("handover: writes go on when a leader's disk is full, and it leads again later") {
  LivingCluster cluster({.arguments = {"--appendonly", "yes", "--appendfsync", "always",
                                       "--wal-segment-size", "4mb", "--threads", "1"}});
  const int64_t revision = cluster.Info(0, "cluster_registry_revision");
  cluster.node(2).Kill();
  cluster.EmptyDisk(2);
  TinyDisk disk("64m", cluster.folder(2));
  if (!disk.mounted()) return;
  cluster.node(2).Start();
  REQUIRE(cluster.WaitWhole(revision + 1));
  REQUIRE(WaitFor([&] { return Leads(cluster, 2, 0); }, seconds(30)));

  Writer writer(cluster);
  disk.Fill();
  // Write until the node notices that its disk is full.
  int number = 0;
  const auto write = [&] {
    const std::string key = "large" + std::to_string(number++ % 64);
    return cluster.Call({"SET", key, std::string(40'000, 'v')});
  };
  REQUIRE(WaitFor([&] { return write() != "OK" || !Leads(cluster, 2, 0); }, seconds(60)));
  REQUIRE(WaitFor([&] { return !Leads(cluster, 2, 0); }, seconds(10)));
  for (int i = 0; i < 200; ++i) CHECK(write() == "OK");

  disk.Empty();
  CHECK(WaitFor([&] { return Leads(cluster, 2, 0); }, seconds(40)));
  for (int i = 0; i < 100; ++i) CHECK(write() == "OK");
  writer.Stop();
  CHECK(writer.acknowledged() > 0);
  CHECK(writer.Missing() == 0);
}
