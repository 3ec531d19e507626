#include "storage/keyspace/eviction.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

namespace storage {
namespace {

using Order = EvictionPolicy::Order;

struct Store {
  explicit Store(bool counts = false) : keyspace(1) {
    clock.kind = counts ? AccessClock::Kind::kFrequency : AccessClock::Kind::kRecency;
    clock.SetTime(now_ms);
    keyspace.set_access_clock(&clock);
  }
  void Pass(int64_t ms) { clock.SetTime(now_ms += ms); }
  Item* Put(const std::string& key, int database = 0, int64_t expire_at_ms = kNoExpiry) {
    return keyspace.database(database).PutStringUntil(keyspace.Hash(key), "v", expire_at_ms);
  }
  // Returns the evicted key, or an empty string if none is eligible.
  std::string Evict(const EvictionPolicy& policy) {
    const auto victim = evictor.Next(keyspace, policy, random);
    if (!victim) return "";
    const std::string key(victim->key.key);
    REQUIRE(keyspace.database(victim->database).Delete(victim->key));
    return key;
  }

  int64_t now_ms = 1'700'000'000'000;
  AccessClock clock;
  Keyspace keyspace;
  Evictor evictor;
  uint64_t random = 42;
};

}  // namespace

TEST_CASE("eviction: the keys that were not used for longest go first, nearly always") {
  Store store;
  constexpr int kKeys = 10'000;
  for (int i = 0; i < kKeys; ++i) {
    store.Pass(1000);
    store.Put(std::to_string(i));
  }
  int old = 0;
  for (int i = 0; i < kKeys / 2; ++i) {
    old += std::stoi(store.Evict({.order = Order::kIdle})) < kKeys / 2 ? 1 : 0;
  }
  CHECK(old > kKeys / 2 * 85 / 100);  // Random eviction would give half.
}

TEST_CASE("eviction: a key that was used after it had been chosen stays") {
  Store store;
  for (int i = 0; i < 8; ++i) {
    store.Pass(10'000);
    store.Put(std::to_string(i));
  }
  CHECK(store.Evict({.order = Order::kIdle, .samples = 100}) == "0");
  store.keyspace.Touch(*store.keyspace.database(0).Find(store.keyspace.Hash("1")));
  CHECK(store.Evict({.order = Order::kIdle, .samples = 100}) == "2");
}

TEST_CASE("eviction: the least used keys go first, and use is forgotten with time") {
  Store store(/*counts=*/true);
  for (int i = 0; i < 20; ++i) store.Put(std::to_string(i));
  for (int use = 0; use < 200; ++use) {
    for (int i = 0; i < 10; ++i) {
      store.keyspace.Touch(
          *store.keyspace.database(0).Find(store.keyspace.Hash(std::to_string(i))));
    }
  }
  const EvictionPolicy policy{.order = Order::kFrequency, .samples = 100};
  for (int i = 0; i < 10; ++i) CHECK(std::stoi(store.Evict(policy)) >= 10);
  store.Pass(255 * 60'000);
  store.Put("new");
  for (int i = 0; i < 10; ++i) CHECK(store.Evict(policy) != "new");
}

TEST_CASE("eviction: the key that expires next goes first, and keys without expiry stay") {
  Store store;
  store.Put("stays");
  for (int i = 9; i >= 0; --i) store.Put(std::to_string(i), i % 3, store.now_ms + 1000 * (i + 1));
  const EvictionPolicy policy{.order = Order::kExpiry, .only_expiring = true, .samples = 100};
  for (int i = 0; i < 10; ++i) CHECK(store.Evict(policy) == std::to_string(i));
  CHECK(store.Evict(policy).empty());
  CHECK(store.keyspace.size() == 1);
}

TEST_CASE("eviction: of keys that are worth the same, each has the same chance") {
  // Evicted keys are re-inserted at once. No key may be evicted repeatedly because of its bucket.
  for (const Order order : {Order::kRandom, Order::kIdle}) {
    Store store;
    constexpr int kKeys = 2000;
    constexpr int kRounds = 50;
    for (int i = 0; i < kKeys; ++i) store.Put(std::to_string(i));
    std::vector<int> gone(kKeys);
    for (int i = 0; i < kKeys * kRounds; ++i) {
      const std::string key = store.Evict({.order = order});
      ++gone[static_cast<size_t>(std::stoi(key))];
      store.Put(key);
    }
    double squares = 0;
    for (const int count : gone) squares += (count - kRounds) * (count - kRounds);
    CAPTURE(static_cast<int>(order));
    CHECK(squares / kKeys < 10 * kRounds);  // By chance alone it would be kRounds.
  }
}

TEST_CASE("eviction: at random every key of every database has its turn") {
  Store store;
  std::set<std::string> left;
  for (int i = 0; i < 1000; ++i) {
    store.Put(std::to_string(i), i % 16);
    left.insert(std::to_string(i));
  }
  while (!left.empty()) REQUIRE(left.erase(store.Evict({.order = Order::kRandom})) == 1);
  CHECK(store.Evict({.order = Order::kRandom}).empty());
}

TEST_CASE("eviction: without a policy nothing goes") {
  Store store;
  store.Put("a");
  CHECK(store.Evict({}).empty());
}

}  // namespace storage
