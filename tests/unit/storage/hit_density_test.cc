#include "storage/keyspace/hit_density.h"

#include <doctest/doctest.h>

#include <functional>
#include <optional>
#include <string>

#include "storage/keyspace/eviction.h"

namespace storage {
namespace {

// Stores each key that it misses. Its clock moves a second per request, which is LRU's best case.
struct FillingCache {
  explicit FillingCache(EvictionPolicy::Order order) : policy{.order = order} {
    if (order == EvictionPolicy::Order::kDensity) clock.kind = AccessClock::Kind::kDensity;
    keyspace.set_access_clock(&clock);
    keyspace.access().set_density(&density);
  }
  bool Hits(int number, size_t value_bytes = 100) {
    clock.SetTime(clock.wall_ms() + 1000, density.now());
    const std::string name = std::to_string(number);
    const HashedKey key = keyspace.Hash(name);
    if (Item* item = keyspace.database(0).FindLoaded(key)) {
      keyspace.Touch(*item);
      return true;
    }
    keyspace.database(0).PutString(key, std::string(value_bytes, 'v'));
    while (keyspace.memory_bytes() > kBytesMax) {
      const auto victim = evictor.Next(keyspace, policy, random).value_or(Evictor::Victim());
      REQUIRE(keyspace.database(0).Delete(victim.key));
    }
    return false;
  }
  int Random(int count) {
    random = random * 6364136223846793005U + 1;
    return static_cast<int>(random >> 33) % count;
  }

  static constexpr size_t kBytesMax = 75'000;  // About 500 keys.
  EvictionPolicy policy;
  AccessClock clock;
  HitDensity density;
  Keyspace keyspace{1};
  Evictor evictor;
  uint64_t random = 1;
};

struct HitPercents {
  int lru;
  int lhd;
};

// Counts the second half of the requests.
HitPercents HitPercentsOf(const std::function<bool(FillingCache&, int)>& request) {
  const auto run = [&request](EvictionPolicy::Order order) {
    constexpr int kHalf = 8000;
    FillingCache cache(order);
    int hits = 0;
    for (int i = 0; i < 2 * kHalf; ++i) hits += request(cache, i) && i >= kHalf ? 1 : 0;
    return 100 * hits / kHalf;
  };
  return {run(EvictionPolicy::Order::kIdle), run(EvictionPolicy::Order::kDensity)};
}

}  // namespace

TEST_CASE("lhd: keys that are used again survive a scan") {
  const HitPercents hits = HitPercentsOf([](FillingCache& cache, int i) {
    return cache.Hits(i / 1000 % 2 == 0 ? cache.Random(400) : 1000 + i);
  });
  CHECK(hits.lru < 35);
  CHECK(hits.lhd > 45);
}

TEST_CASE("lhd: a part of a loop that does not fit stays") {
  const HitPercents hits =
      HitPercentsOf([](FillingCache& cache, int i) { return cache.Hits(i % 800); });
  CHECK(hits.lru < 5);
  CHECK(hits.lhd > 45);
}

TEST_CASE("lhd: of equally popular keys the small ones stay") {
  const HitPercents hits = HitPercentsOf([](FillingCache& cache, int) {
    const int key = cache.Random(600);
    return cache.Hits(key, key % 2 == 0 ? 50 : 2000);
  });
  CHECK(hits.lru < 15);
  CHECK(hits.lhd > 45);
}

TEST_CASE("lhd: keys that were popular once make way") {
  const HitPercents hits = HitPercentsOf(
      [](FillingCache& cache, int i) { return cache.Hits(i / 4000 * 1000 + cache.Random(400)); });
  CHECK(hits.lhd >= hits.lru - 2);
}

TEST_CASE("lhd: after a bulk load, new keys displace the loaded ones") {
  FillingCache cache(EvictionPolicy::Order::kDensity);
  for (int i = 0; i < 5000; ++i) cache.Hits(1000 + i);
  int hits = 0;
  for (int i = 0; i < 400; ++i) hits += cache.Hits(i % 200) ? 1 : 0;
  CHECK(hits > 190);
}

TEST_CASE("lhd: large values that are never read do not displace the keys that are") {
  FillingCache cache(EvictionPolicy::Order::kDensity);
  for (int i = 0; i < 1000; ++i) cache.Hits(1000 + i);
  for (int i = 0; i < 400; ++i) cache.Hits(i % 100);
  const size_t keys = cache.keyspace.size();
  cache.density.SetPopulation({keys, keys, cache.keyspace.memory_bytes()});
  for (int i = 0; i < 30; ++i) cache.Hits(5000 + i, FillingCache::kBytesMax / 8);
  int hits = 0;
  for (int i = 0; i < 100; ++i) hits += cache.Hits(i) ? 1 : 0;
  CHECK(hits > 90);
}

TEST_CASE("lhd: a large value does not evict itself") {
  FillingCache cache(EvictionPolicy::Order::kDensity);
  for (int i = 0; i < 2000; ++i) cache.Hits(cache.Random(600));
  cache.Hits(-1, FillingCache::kBytesMax / 2);
  CHECK(cache.Hits(-1));
}

TEST_CASE("lhd: an evicted key that returns keeps its uses") {
  HitDensity density;
  constexpr uint64_t kHash = 0x1234'5678'9abc'def0;
  density.OnEvicted(kHash, UseMark::Of(UseMark::ClassOf(3, 0), density.now()));
  for (uint64_t hash = 0; hash < 10; ++hash) CHECK(density.OnAdded(hash).uses() == 0);
  CHECK(density.OnAdded(kHash).uses() == 4);
  CHECK(density.memory_bytes() > 0);
}

TEST_CASE("lhd: a frequency is kept between that of a new key and the maximum") {
  AccessClock clock;
  clock.kind = AccessClock::Kind::kDensity;
  CHECK(clock.Frequency(clock.OfNew()) == 5);
  CHECK(clock.Frequency(clock.WithFrequency(0)) == 5);
  CHECK(clock.Frequency(clock.WithFrequency(8)) == 8);
  CHECK(clock.Frequency(clock.WithFrequency(255)) == 12);
}

}  // namespace storage
