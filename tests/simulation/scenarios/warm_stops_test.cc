// A tiered cache without a log keeps its keys when all nodes stop in order, and never serves a
// value that was overwritten after some of them had stopped.
#include <algorithm>
#include <map>

#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

Plan TieredCache(uint32_t copies, uint64_t seed = 1) {
  return {.seed = seed,
          .traits = {"cache"},
          .partitions = 3,
          .replicas = copies,
          .logged = false,
          .synced = false,
          .settings = {{"tiering", "yes"}, {"enable-debug-command", "yes"}},
          .keeps_data = false};
}

void ShutDownAll(Fleet& fleet) {
  for (const auto& node : fleet.cluster.nodes()) {
    if (node->running()) node->Shutdown();
  }
  const auto runs = [](const auto& node) { return node->running(); };
  REQUIRE(fleet.Until([&] { return std::ranges::none_of(fleet.cluster.nodes(), runs); }));
}

TEST_CASE("warm stops: a cache keeps its keys once, when all nodes stop in order") {
  for (uint32_t copies = 1; copies <= 3; ++copies) {
    CAPTURE(copies);
    Fleet fleet(TieredCache(copies));
    fleet.Form();
    for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
    for (const std::string value : {"second", "third"}) {
      fleet.Write(value);
      ShutDownAll(fleet);
      fleet.StartStopped();
      CHECK(fleet.Read() == value);
      fleet.AwaitWhole();
    }
    CHECK(fleet.registry().healing.losses.empty());
    fleet.Kill({1, 2, 3});
    fleet.StartStopped();
    CHECK(fleet.Read() == "nil");
  }
}

TEST_CASE("warm stops: no write is lost that was acknowledged while the nodes stopped") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Fleet fleet(TieredCache(/*copies=*/static_cast<uint32_t>(seed % 3 + 1), seed));
    fleet.Form();
    for (Seat seat = 1; seat <= 3; ++seat) {
      const auto delay = static_cast<Time>(seed / 3 * ((seat + seed) % 3)) * 300 * kMillisecond;
      fleet.cluster.After(100 * kMillisecond + delay, [&, seat] { fleet.node(seat).Shutdown(); });
    }
    std::map<std::string, int64_t> acknowledged;
    const auto runs = [](const auto& node) { return node->running(); };
    for (int step = 0; std::ranges::any_of(fleet.cluster.nodes(), runs); ++step) {
      REQUIRE(step < 100'000);
      Client client(fleet.cluster);
      client.timeout = 50 * kMillisecond;
      const std::string key = "counter:" + std::to_string(step % 8);
      if (const Reply reply = client.Call({"INCR", key}); !IsError(reply))
        acknowledged[key] = std::stoll(TextOf(reply));
      fleet.Run(5 * kMillisecond);
    }
    fleet.StartStopped();
    CHECK(fleet.Read() == "first");
    CHECK(!acknowledged.empty());
    for (const auto& [key, count] : acknowledged)
      CHECK(std::stoll(TextOf(Client(fleet.cluster).Insist({"INCR", key}))) > count);
  }
}

TEST_CASE("warm stops: one server saves the writes that were waiting for values on disk") {
  Plan plan = TieredCache(1);
  plan.traits.insert("single");
  plan.nodes = plan.partitions = 1;
  Fleet fleet(plan);
  fleet.cluster.Start();
  Client client(fleet.cluster);
  for (int key = 0; key <= 10; ++key)
    client.Insist({"SET", std::to_string(key), std::string(200'000, '.')});
  REQUIRE(fleet.Ask(1, {"DEBUG", "TIERING", "FORCE"}) == "OK");
  fleet.node(1).faults.disk_delay_max = 20 * kMillisecond;
  // The script learns of one cold value at a time, so it waits for several reads.
  const std::string script =
      "local key = 1 while key <= 10 do key = key + #redis.call('GET', key) / 200000 end "
      "return redis.call('APPEND', 0, '!')";
  fleet.cluster.After(5 * kMillisecond, [&] { fleet.node(1).Shutdown(); });
  CHECK(TextOf(client.Call({"EVAL", script, "0"})) == "200001");
  ShutDownAll(fleet);
  fleet.StartStopped();
  CHECK(TextOf(Client(fleet.cluster).Insist({"STRLEN", "0"})) == "200001");
}

TEST_CASE("warm stops: a replica that the others have overtaken brings nothing back") {
  for (uint32_t variant = 0; variant < 6; ++variant) {
    CAPTURE(variant);
    Fleet fleet(TieredCache(/*copies=*/variant % 2 + 2));
    fleet.Form();
    const Seat early = variant / 2 + 1;
    fleet.Shutdown(early);
    fleet.Write("second");
    fleet.Kill({early % 3 + 1, (early + 1) % 3 + 1});
    fleet.StartStopped();
    CHECK(fleet.Read() == "nil");
    fleet.AwaitWhole();
  }
}

TEST_CASE("warm stops: warm replicas win over an older one that is not warm") {
  Fleet fleet(TieredCache(3));
  fleet.Form();
  SUBCASE("it has saved") {
    REQUIRE(fleet.Ask(1, {"SAVE"}) == "OK");
    fleet.Shutdown(1);
  }
  SUBCASE("it is cut off") { fleet.cluster.network.Isolate(1); }
  Client client(fleet.cluster, 2);
  for (uint32_t partition = 0; partition < 3; ++partition)
    client.Insist({"DEL", fleet.KeyOf(partition)});
  fleet.Shutdown(2);
  fleet.Shutdown(3);
  fleet.StartStopped();
  fleet.cluster.network.Heal();
  fleet.AwaitWhole();
  for (uint32_t partition = 0; partition < 3; ++partition)
    CHECK(TextOf(Client(fleet.cluster).Insist({"GET", fleet.KeyOf(partition)})) == "nil");
  CHECK(fleet.Read() == "first nil");
}

TEST_CASE("warm stops: a replica counts for nothing once its group has other members") {
  Plan plan = TieredCache(3);
  plan.nodes = 5;
  plan.settings["heal-after"] = "10";
  Fleet fleet(plan);
  fleet.Form();
  const Seat early = fleet.Leader(0);
  fleet.Shutdown(early);
  fleet.AwaitState(early, Fleet::State::kDead);
  fleet.Write("second");
  std::string expected = "second";
  SUBCASE("the others stop in order") { ShutDownAll(fleet); }
  SUBCASE("the others are killed") {
    for (Seat seat = 1; seat <= 5; ++seat) {
      if (seat != early) fleet.Kill({seat});
    }
    expected = "nil";
  }
  fleet.StartStopped();
  CHECK(fleet.Read() == expected);
  fleet.AwaitWhole();
}

TEST_CASE("warm stops: a node fetches only what has changed, also beyond wal-memory-size") {
  Plan plan = TieredCache(3);
  plan.settings["wal-memory-size"] = "1mb";
  Fleet fleet(plan);
  fleet.Form();
  for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
  for (Seat seat = 1; seat <= 3; ++seat) {
    fleet.Write("second");
    fleet.Shutdown(seat);
    Client client(fleet.cluster, seat % 3 + 1);
    for (int i = 0; i < 200; ++i) {
      client.Insist({"SET", std::to_string(i % 50),
                     std::string(i == 100 ? 2'000'000 : 10'000, static_cast<char>('0' + seat))});
      fleet.Run(10 * kMillisecond);
    }
    fleet.Write("third");
    fleet.Start({seat});
    fleet.AwaitWhole();
    CHECK(fleet.Logged(seat, "continues from its own checkpoint"));
    CHECK_FALSE(fleet.Logged(seat, "receives a snapshot"));
    fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
    CHECK(fleet.Read() == "third");
  }
}

TEST_CASE("warm stops: the only copy survives the restart of its node") {
  Fleet fleet(TieredCache(1));
  fleet.Form();
  for (Seat seat = 1; seat <= 3; ++seat) {
    fleet.Shutdown(seat);
    fleet.Run(3 * kSecond);
    fleet.Start({seat});
    fleet.AwaitWhole();
  }
  CHECK(fleet.Read() == "first");
}

}  // namespace
}  // namespace sim
