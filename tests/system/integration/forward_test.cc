// cluster-view forwarding: any client works through any node.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"

using integration::Client;
using integration::LivingCluster;
using integration::Steady;
using integration::WaitFor;

namespace {

constexpr int kKeys = 200;

std::string KeyOf(int i) { return "key-" + std::to_string(i); }

// The first sixteen keys cover all eight partitions, and so do the eight odd ones among them.
std::string SpreadKey(int i) { return "watched-" + std::to_string(i * 101); }

}  // namespace

TEST_CASE("forward: a client that knows nothing of clusters works through one node") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding", "--threads", "2"})});
  Client client(cluster.node(1).port());
  for (int i = 0; i < kKeys; ++i) {
    REQUIRE(client.Call({"SET", KeyOf(i), std::to_string(i)}) == "OK");
  }
  // The same through another node, in one pipeline: in order.
  Client other(cluster.node(2).port());
  for (int i = 0; i < kKeys; ++i) {
    other.Append({"INCR", KeyOf(i)});
    other.Append({"GET", KeyOf(i)});
  }
  for (int i = 0; i < kKeys; ++i) {
    CHECK(other.Receive() == std::to_string(i + 1));
    CHECK(other.Receive() == std::to_string(i + 1));
  }
  for (size_t node = 0; node < 3; ++node) {
    CAPTURE(node);
    Client each(cluster.node(node).port());
    CHECK(each.Call({"DBSIZE"}) == std::to_string(kKeys));
    for (int i = 0; i < 20; ++i) {
      const std::string key = KeyOf(i);
      CHECK(each.Call({"MULTI"}) == "OK");
      CHECK(each.Call({"PING"}) == "QUEUED");
      CHECK(each.Call({"INCRBY", key, "5"}) == "QUEUED");
      CHECK(each.Call({"LPUSH", key, "x"}) == "QUEUED");
      CHECK(each.Call({"EXEC"}) == "[PONG, " + std::to_string(i + 6 + 5 * static_cast<int>(node)) +
                                       ", -WRONGTYPE Operation against a key holding the wrong "
                                       "kind of value]");
    }
    CHECK(each.Call({"GET"}) == "-ERR wrong number of arguments for 'get' command");
    // Commands that treat each key independently may span partitions.
    CHECK(each.Call({"MSET", "a", "1", "b", "2", "c", "3"}) == "OK");
    CHECK(each.Call({"MGET", "c", "nothing", "a", "b", "c"}) == "[3, (nil), 1, 2, 3]");
    CHECK(each.Call({"EXISTS", "a", "b", "a", "nothing"}) == "3");
    CHECK(each.Call({"TOUCH", "a", "b"}) == "2");
    CHECK(each.Call({"DEL", "a", "b", "nothing"}) == "2");
    CHECK(each.Call({"UNLINK", "c"}) == "1");
    CHECK(each.Call({"MSET", "a", "1", "b"}) ==
          "-ERR wrong number of arguments for 'mset' command");
    CHECK(each.Call({"SUNION", "a", "b"}) == "[]");
  }
  // SCAN sees all of the cluster.
  std::set<std::string> found;
  std::string cursor = "0";
  do {
    const std::string reply = client.Call({"SCAN", cursor, "COUNT", "50"});  // [cursor, [a, b]]
    cursor = reply.substr(1, reply.find(',') - 1);
    for (size_t at = reply.find("key-"); at != std::string::npos; at = reply.find("key-", at + 1)) {
      found.insert(reply.substr(at, reply.find_first_of(",]", at) - at));
    }
  } while (cursor != "0");
  CHECK(found.size() == kKeys);
  // A value of many frames, there and back.
  const std::string large(3'000'000, 'x');
  for (const char* key : {"l1", "l2", "l3", "l4"}) {
    CHECK(client.Call({"SET", key, large}) == "OK");
    CHECK(client.Call({"GET", key}) == large);
  }
  CHECK(client.Call({"FLUSHALL"}) == "OK");
  CHECK(other.Call({"DBSIZE"}) == "0");

  // It can be turned off while the node runs.
  CHECK(client.Call({"CONFIG", "SET", "cluster-view", "redis-cluster"}) == "OK");
  int moved = 0;
  for (int i = 0; i < kKeys; ++i) moved += client.Call({"GET", KeyOf(i)}).starts_with("-MOVED");
  CHECK(moved > 0);
  CHECK(other.Call({"GET", KeyOf(0)}) == "(nil)");
}

TEST_CASE("forward: WATCH works wherever the key is led, and when its leader changes") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding", "--threads", "2"})});
  Client other(cluster.node(2).port());
  const auto run = [](Client& client, const std::string& key) {
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"INCR", key}) == "QUEUED");
    CHECK(client.Call({"PING"}) == "QUEUED");
    return client.Call({"EXEC"});
  };
  for (size_t node = 0; node < 3; ++node) {
    Client client(cluster.node(node).port());
    for (int i = 0; i < 12; ++i) {  // Each node leads some of these keys.
      CAPTURE(node);
      CAPTURE(i);
      const std::string key = KeyOf(i) + "-" + std::to_string(node);
      CHECK(client.Call({"WATCH", key}) == "OK");
      CHECK(run(client, key) == "[1, PONG]");
      CHECK(client.Call({"WATCH", key}) == "OK");
      CHECK(other.Call({"SET", key, "5"}) == "OK");
      CHECK(run(client, key) == "(nil)");
      CHECK(run(client, key) == "[6, PONG]");
      CHECK(client.Call({"WATCH", key}) == "OK");
      CHECK(other.Call({"EXPIRE", key, "100"}) == "1");
      CHECK(run(client, key) == "(nil)");
      CHECK(other.Call({"DEL", key}) == "1");
      CHECK(client.Call({"WATCH", key}) == "OK");
      CHECK(client.Call({"UNWATCH"}) == "OK");
      CHECK(other.Call({"SET", key, "1"}) == "OK");
      CHECK(run(client, key) == "[2, PONG]");
      CHECK(client.Call({"WATCH", key, key}) == "OK");
      CHECK(other.Call({"SET", key, "1"}) == "OK");
      CHECK(other.Call({"SET", key, "2"}) == "OK");  // The same value still counts as a write.
      CHECK(run(client, key) == "(nil)");
      // In one pipeline, the commands keep their order.
      client.Append({"WATCH", key});
      client.Append({"MULTI"});
      client.Append({"SET", key, "3"});
      client.Append({"EXEC"});
      client.Append({"GET", key});
      client.Append({"SET", key, "9"});
      client.Append({"WATCH", key});
      client.Append({"MULTI"});
      client.Append({"PING"});
      client.Append({"EXEC"});
      client.Append({"GET", key});
      for (const char* reply :
           {"OK", "OK", "QUEUED", "[OK]", "3", "OK", "OK", "OK", "QUEUED", "[PONG]", "9"}) {
        CHECK(client.Receive() == reply);
      }
    }
  }
  Client client(cluster.node(0).port());
  CHECK(client.Call({"WATCH", "a", "b"}) == "OK");  // In two partitions.
  CHECK(run(client, "a") == "[1, PONG]");
  CHECK(client.Call({"WATCH", "a", "b"}) == "OK");
  CHECK(other.Call({"SET", "b", "1"}) == "OK");
  CHECK(run(client, "a") == "(nil)");
  for (int i = 0; i < 16; ++i) CHECK(client.Call({"SET", SpreadKey(i), "1"}) == "OK");
  std::vector<std::unique_ptr<Client>> watching;
  for (int i = 0; i < 16; ++i) {
    watching.push_back(std::make_unique<Client>(cluster.node(0).port()));
    CHECK(watching.back()->Call({"WATCH", SpreadKey(i)}) == "OK");
  }
  CHECK(cluster.node(1).Terminate());
  for (int i = 0; i < 16; i += 2) CHECK(client.Call({"INCR", SpreadKey(i)}) == "2");
  int ran = 0;
  for (int i = 0; i < 16; ++i) {
    const std::string reply = run(*watching[static_cast<size_t>(i)], SpreadKey(i));
    // After a change of leader it is unknown whether the key has changed.
    if (i % 2 == 0 || reply != "[2, PONG]") CHECK(reply == "(nil)");
    ran += reply == "(nil)" ? 0 : 1;
  }
  CHECK(ran > 0);
}

TEST_CASE("forward: leaders come and go, and nobody is sent away or told a wrong thing") {
  LivingCluster cluster(
      {.arguments = {"--cluster-view", "forwarding", "--cluster-election-wait", "10000"}});
  Client client(cluster.node(0).port());
  uint64_t counted = 0;
  uint64_t unknown = 0;
  const auto count = [&](int times) {
    for (int i = 0; i < times; ++i) {
      const std::string reply = client.Call({"INCR", KeyOf(i % 32)});
      if (reply.starts_with("-UNCERTAIN")) {
        ++unknown;
      } else {
        CHECK_MESSAGE(reply.find_first_not_of("0123456789") == std::string::npos, reply);
        ++counted;
      }
    }
  };
  count(64);
  CHECK(cluster.node(1).Terminate());  // After a handover no outcome is unknown.
  count(64);
  CHECK(unknown == 0);
  cluster.node(1).Start();
  REQUIRE(cluster.WaitWhole(1));
  std::atomic<bool> killed = false;
  std::thread killer([&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    cluster.node(2).Kill();
    killed = true;
  });
  while (!killed) count(32);
  killer.join();
  count(256);
  uint64_t sum = 0;
  for (int i = 0; i < 32; ++i) sum += std::stoull(client.Call({"GET", KeyOf(i)}));
  CHECK(sum >= counted);
  CHECK(sum <= counted + unknown);
}

TEST_CASE("forward: a command that waits for a key elsewhere ends when its client leaves") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding"})});
  Client client(cluster.node(0).port());
  for (int i = 0; i < 8; ++i) {  // Some of these are led by other nodes than the one that is asked.
    const std::string key = SpreadKey(i);
    CAPTURE(key);
    const auto total = [&](const std::string& field) {
      int all = 0;
      for (size_t node = 0; node < 3; ++node) {
        const std::string info = Client(cluster.node(node).port()).Call({"INFO", "clients"});
        all += std::stoi(info.substr(info.find(field) + field.size()));
      }
      return all;
    };
    // The waiter's node stops counting it one hop before the key's leader does.
    const auto waiting = [&](int count) {
      return total("blocked_clients:") == count && total("total_blocking_keys:") == count;
    };
    {
      integration::RawClient waiter(cluster.node(1).port());
      REQUIRE(waiter.Send("BLPOP " + key + " 0\r\n"));
      REQUIRE(WaitFor([&] { return waiting(1); }));
    }
    REQUIRE(WaitFor([&] { return waiting(0); }));
    CHECK(client.Call({"RPUSH", key, "element"}) == "1");
    CHECK(client.Call({"LLEN", key}) == "1");
  }
}
