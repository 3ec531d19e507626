// CLUSTER VERIFY on three nodes: replicas are equal under writes, and a differing one is reported.
#include <doctest/doctest.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "discovery/slots.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::FreePorts;
using integration::ServerProcess;
using integration::Steady;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

constexpr uint16_t kNodes = 3;
constexpr int kPartitions = 4;

class Cluster {
 public:
  // Node `damaged` (0: none) skips the Nth effect that it should apply.
  explicit Cluster(uint16_t damaged = 0, std::vector<std::string> more = {})
      : base_port_(FreePorts(kNodes)) {
    std::string seeds;
    for (uint16_t i = 0; i < kNodes; ++i) {
      seeds += (i == 0 ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(base_port_ + i + 10000);
    }
    for (uint16_t i = 0; i < kNodes; ++i) {
      folders_.push_back(std::make_unique<TemporaryFolder>());
      ServerProcess::Options options{
          .port = port(i),
          .directory = folders_.back()->path(),
          .arguments = {"--cluster-enabled", "yes", "--seeds", seeds, "--bootstrap-expect", "3",
                        "--partitions", std::to_string(kPartitions)}};
      options.arguments.insert(options.arguments.end(), more.begin(), more.end());
      if (i + 1 == damaged) ::setenv("LOOMCACHE_FAILPOINTS", "partition.skip_effect=fail@20", 1);
      nodes_.push_back(std::make_unique<ServerProcess>(std::move(options)));
      ::unsetenv("LOOMCACHE_FAILPOINTS");
    }
    REQUIRE(WaitFor([this] { return Sum("CLUSTER INFO", "cluster_slots_ok:16384") == kNodes; },
                    std::chrono::seconds(60)));
  }

  // Stops all nodes concurrently, so that none waits for a majority.
  ~Cluster() {
    for (const auto& node : nodes_) node->Signal(SIGTERM);
  }

  uint16_t port(uint16_t i) const { return static_cast<uint16_t>(base_port_ + i); }

  // Sets `count` keys, with one pipeline to each leader.
  void Fill(int count) const {
    const auto ranges = integration::Cluster::Slots(port(0));
    int written = 0;
    for (uint16_t node = 0; node < kNodes; ++node) {
      Client client(port(node));
      int sent = 0;
      for (int i = 0; i < count; ++i) {
        const std::string key = "key" + std::to_string(i);
        if (integration::Cluster::LeaderIn(ranges, discovery::SlotOf(key)) != port(node)) continue;
        client.Append({"SET", key, "v"});
        ++sent;
      }
      for (int i = 0; i < sent; ++i) REQUIRE(client.Receive() == "OK");
      written += sent;
    }
    REQUIRE(written == count);
  }

  // Follows MOVED.
  std::string Call(const std::vector<std::string>& command) const {
    uint16_t at = port(0);
    for (int tries = 0; tries < 20; ++tries) {
      std::string reply = Client(at).Call(command);
      if (!reply.starts_with("-MOVED ")) return reply;
      at = static_cast<uint16_t>(std::stoi(reply.substr(reply.rfind(':') + 1)));
    }
    return "(moved in circles)";
  }

  std::string Name(uint16_t i) const { return Client(port(i)).Call({"CLUSTER", "MYID"}); }

  // Runs CLUSTER VERIFY on each of the first `nodes` nodes.
  std::string VerifyAll(uint16_t nodes = kNodes) const {
    std::string all;
    for (uint16_t i = 0; i < nodes; ++i) all += Client(port(i)).Call({"CLUSTER", "VERIFY"}) + "\n";
    return all;
  }

  // Sums an INFO field over the first `nodes` nodes.
  int64_t Info(const std::string& field, uint16_t nodes = kNodes) const {
    int64_t sum = 0;
    for (uint16_t i = 0; i < nodes; ++i) {
      const std::string text = Client(port(i)).Call({"INFO"});
      const size_t at = text.find(field + ":");
      if (at != std::string::npos) sum += std::atoll(text.c_str() + at + field.size() + 1);
    }
    return sum;
  }

  ServerProcess& node(uint16_t i) { return *nodes_[i]; }

 private:
  int Sum(const std::string& question, const std::string& wanted) const {
    const size_t space = question.find(' ');
    int count = 0;
    for (uint16_t i = 0; i < kNodes; ++i) {
      const std::string text =
          Client(port(i)).Call({question.substr(0, space), question.substr(space + 1)});
      count += text.find(wanted) != std::string::npos ? 1 : 0;
    }
    return count;
  }

  uint16_t base_port_;
  std::vector<std::unique_ptr<TemporaryFolder>> folders_;
  std::vector<std::unique_ptr<ServerProcess>> nodes_;
};

size_t Count(const std::string& text, const std::string& wanted) {
  size_t count = 0;
  for (size_t at = text.find(wanted); at != std::string::npos; at = text.find(wanted, at + 1)) {
    ++count;
  }
  return count;
}

TEST_CASE("verify: all replicas are equal while writes go on") {
  Cluster cluster(0, Steady({"--verify-interval", "0"}));
  cluster.Fill(2000);
  std::atomic<bool> ends = false;
  std::atomic<int> written = 0;
  std::thread writer([&] {
    for (int i = 0; !ends; ++i) {
      const std::string key = "key" + std::to_string(i % 3000);
      const std::vector<std::string> commands[] = {{"SET", key, std::to_string(i)},
                                                   {"SADD", "set:" + key, std::to_string(i)},
                                                   {"SPOP", "set:" + key},
                                                   {"SET", key, "soon gone", "PX", "20"},
                                                   {"DEL", key}};
      const std::string reply = cluster.Call(commands[i % 5]);
      if (!reply.starts_with("-")) ++written;
    }
  });
  for (int round = 0; round < 5; ++round) {
    const int written_before = written;
    const std::string all = cluster.VerifyAll();
    CAPTURE(all);
    CHECK(Count(all, "equal=2 differing=0 silent=0 mismatches=0") == kPartitions);
    CHECK(Count(all, "error=") == 0);
    CHECK(Count(all, " led-by=") == 2 * kPartitions);
    CHECK(WaitFor([&] { return written > written_before + 20; }));
  }
  ends = true;
  writer.join();
  CHECK(cluster.Info("verify_passes") >= 5 * kPartitions);
  CHECK(cluster.Info("verify_ranges_checked") >= 5 * kPartitions * 2 * 256);
  CHECK(cluster.Info("verify_mismatches") == 0);
  CHECK(cluster.Info("verify_silent_replicas") == 0);
}

TEST_CASE("verify: one lost effect on one follower is found, and the node named") {
  // With an interval, the first pass of a node may be under way.
  Cluster cluster(2, Steady({"--verify-interval", "0"}));
  const std::string damaged = cluster.Name(1);
  // Each key is written once, so no later write repairs the skipped 20th effect.
  for (int i = 0; i < 300; ++i) {
    REQUIRE(cluster.Call({"SET", "key" + std::to_string(i), "v"}) == "OK");
  }
  const std::string all = cluster.VerifyAll();
  CAPTURE(all);
  CHECK(Count(all, "differing=" + damaged) == 1);
  CHECK(Count(all, " slots=") == kPartitions + 1);
  CHECK(Count(all, "differing=0 silent=0 mismatches=0") == kPartitions - 1);
  CHECK(Count(all, "equal=1 differing=1 silent=0 mismatches=1") == 1);
  CHECK(cluster.Info("verify_mismatches") == 1);

  // Rewriting the whole partition makes the replica equal again.
  for (uint16_t i = 0; i < kNodes; ++i) {
    REQUIRE(Client(cluster.port(i)).Call({"FLUSHALL"}) == "OK");
  }
  const std::string after = cluster.VerifyAll();
  CAPTURE(after);
  CHECK(Count(after, "equal=2 differing=0 silent=0 mismatches=0") == kPartitions);
}

TEST_CASE("verify: a node that is away is named, and not called equal") {
  Cluster cluster;
  const std::string away = cluster.Name(2);
  cluster.node(2).Signal(SIGSTOP);
  // The partitions that it led have other leaders soon.
  REQUIRE(WaitFor([&] { return cluster.Info("partitions_leading", 2) == kPartitions; }));
  // A leader that has just been elected compares nothing before its first entry is committed.
  std::string lines;
  CHECK(WaitFor([&] {
    lines = cluster.VerifyAll(2);
    return Count(lines, "silent=" + away) == kPartitions;
  }));
  cluster.node(2).Signal(SIGCONT);
  CAPTURE(lines);
  CHECK(Count(lines, "equal=1 differing=0 silent=1 mismatches=0") == kPartitions);
}

TEST_CASE("verify: with verify-interval all partitions are compared by themselves") {
  Cluster cluster(0, {"--verify-interval", "2"});
  CHECK(WaitFor([&] { return cluster.Info("verify_passes") >= 2 * kPartitions; },
                std::chrono::seconds(30)));
  CHECK(cluster.Info("verify_mismatches") == 0);
}

TEST_CASE("verify: refuses what it cannot compare") {
  Cluster cluster;
  Client client(cluster.port(0));
  CHECK(client.Call({"CLUSTER", "VERIFY", "x"}) == "-ERR Invalid partition");
  CHECK(client.Call({"CLUSTER", "VERIFY", "4"}) == "-ERR Invalid partition");
  CHECK(client.Call({"CLUSTER", "VERIFY", "-1"}) == "-ERR Invalid partition");
  int moved = 0;
  for (int i = 0; i < kPartitions; ++i) {
    // A leader that has just been elected compares nothing before its first entry is committed.
    CHECK(WaitFor([&] {
      const std::string reply = cluster.Call({"CLUSTER", "VERIFY", std::to_string(i)});
      return reply.find("verified=1 ") != std::string::npos;
    }));
    const std::string reply = client.Call({"CLUSTER", "VERIFY", std::to_string(i)});
    CAPTURE(reply);
    moved += reply.starts_with("-MOVED ") ? 1 : 0;
  }
  CHECK(moved > 0);
}

}  // namespace
