// A cache with the default `compression` holds keys that fit only compressed, also through faults.
#include <random>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr uint64_t kPageCount = 5000;  // They have half as much again as the limit.

// Only a dictionary makes it much smaller.
std::string PageText(uint64_t number) {
  std::minstd_rand random(number + 1);
  std::string text;
  while (text.size() < 900) text += std::to_string((random() % 200 + 1) * 0x9e3779b97f4a7c15);
  return text;
}

struct CompressingCache {
  explicit CompressingCache(bool is_logged)
      : fleet({.traits = {"cache", "forwarding", "one-redis"},
               .partitions = 1,
               .logged = is_logged,
               .settings = {{"maxmemory", "3mb"},
                            {"maxmemory-policy", "allkeys-lru"},
                            {"election-timeout-ms", "3000"},
                            {"wal-memory-size", "256kb"}}}) {
    fleet.Form();
  }

  // The messages from the leader to the `slow` node take most of a second.
  void Fill(Seat slow = 0) {
    Client client(fleet.cluster);
    for (uint64_t number = 0; number < kPageCount; ++number) {
      if (slow != 0) fleet.cluster.network.Hold(fleet.Leader(0), slow, 800 * kMillisecond);
      client.Insist({"SET", "page:" + std::to_string(number), PageText(number)});
      if (number % 100 == 0) fleet.Run(200 * kMillisecond);
    }
  }

  uint64_t CountHits() {
    Client client(fleet.cluster);
    uint64_t hits = 0;
    for (uint64_t number = 0; number < kPageCount; number += 10)
      hits += client.Insist({"GET", "page:" + std::to_string(number)}).text == PageText(number);
    return 10 * hits;
  }
  uint64_t CompressedKeysOn(Seat seat) {
    return InfoFigure(fleet.Ask(seat, {"INFO", "compression"}), "compression_keys");
  }

  Fleet fleet;
};

TEST_CASE("compression: a cache keeps all keys while each of its nodes is replaced") {
  CompressingCache cache(/*is_logged=*/false);
  cache.Fill();
  REQUIRE(cache.CountHits() == kPageCount);
  for (Seat seat = 1; seat <= 3; ++seat) {
    cache.fleet.Replace(seat);
    REQUIRE(cache.fleet.Until([&] { return cache.CompressedKeysOn(seat) > kPageCount / 3; }));
    cache.fleet.AwaitWhole();
  }
  CHECK(cache.CountHits() == kPageCount);
}

TEST_CASE("compression: a cache with a log keeps all keys through a crash of all nodes") {
  CompressingCache cache(/*is_logged=*/true);
  cache.Fill();
  cache.fleet.Kill({1, 2, 3});
  cache.fleet.StartStopped();
  cache.fleet.AwaitWhole();
  CHECK(cache.CountHits() == kPageCount);
}

TEST_CASE("compression: a leader rests while a follower lags, and resumes afterwards") {
  CompressingCache cache(/*is_logged=*/true);
  const Seat leader = cache.fleet.Leader(0);
  cache.Fill(/*slow=*/leader % 3 + 1);
  CHECK(cache.CompressedKeysOn(leader) == 0);
  CHECK(cache.fleet.Until([&] { return cache.CompressedKeysOn(leader) != 0; }));
}

}  // namespace
}  // namespace sim
