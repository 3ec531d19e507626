#include "storage/keyspace/eviction.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

#include "storage/keyspace/note.h"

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
  int keys_per_database = 0;
  SUBCASE("in one database") { keys_per_database = kKeys; }
  SUBCASE("in many") { keys_per_database = 100; }
  for (int i = 0; i < kKeys; ++i) {
    store.Pass(1000);
    store.Put(std::to_string(i), i / keys_per_database);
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
  store.keyspace.Touch(*store.keyspace.database(0).FindLoaded(store.keyspace.Hash("1")));
  CHECK(store.Evict({.order = Order::kIdle, .samples = 100}) == "2");
}

TEST_CASE("eviction: the least used keys go first, and use is forgotten with time") {
  Store store(/*counts=*/true);
  for (int i = 0; i < 20; ++i) store.Put(std::to_string(i));
  for (int use = 0; use < 200; ++use) {
    for (int i = 0; i < 10; ++i) {
      store.keyspace.Touch(
          *store.keyspace.database(0).FindLoaded(store.keyspace.Hash(std::to_string(i))));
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

TEST_CASE("eviction: expired keys go before live ones under every policy") {
  for (const Order order : {Order::kNone, Order::kIdle, Order::kFrequency, Order::kRandom}) {
    Store store;
    for (int i = 0; i < 1000; ++i) store.Put("live" + std::to_string(i));
    store.Pass(60'000);
    for (int i = 0; i < 1000; ++i)
      store.Put((i % 10 == 0 ? "expired" : "later") + std::to_string(i), 0,
                store.now_ms + (i % 10 == 0 ? 1 : 9000));
    store.Pass(1);
    for (int i = 0; i < 80; ++i) REQUIRE(store.Evict({.order = order}).starts_with("expired"));
  }
}

TEST_CASE("eviction: a leased key goes last") {
  for (const Order order : {Order::kIdle, Order::kRandom}) {
    Store store;
    store.keyspace.database(0).Hide(store.keyspace.Hash("leased"),
                                    {.lease = {1, store.now_ms + 90'000}});
    store.Pass(60'000);
    for (int i = 0; i < 20; ++i) store.Put(std::to_string(i));
    for (int i = 0; i < 20; ++i) REQUIRE(store.Evict({.order = order}) != "leased");
    CHECK(store.Evict({.order = order}) == "leased");
  }
}

TEST_CASE("eviction: under LRM only a change keeps a key") {
  Store store;
  store.clock.kind = AccessClock::Kind::kModification;
  Database& database = store.keyspace.database(0);
  for (const char* key : {"set", "appended", "expiring", "read"}) {
    store.Put(key);
    store.Pass(5000);
  }
  store.Put("set");
  database.WriteString(store.keyspace.Hash("appended"), 1, "w");
  const HashedKey expiring = store.keyspace.Hash("expiring");
  database.SetExpiry(database.FindLoaded(expiring), expiring, store.now_ms + 9000);
  store.Pass(5000);
  store.keyspace.Touch(*database.FindLoaded(store.keyspace.Hash("read")));
  CHECK(store.Evict({.order = Order::kIdle, .samples = 100}) == "read");
}

TEST_CASE("eviction: a follower learns of reads from hints, and survives broken ones") {
  Store leader;
  Store follower;
  CHECK(leader.keyspace.access().TakeHints(100).empty());
  for (Store* store : {&leader, &follower}) {
    store->Put("read", 3);
    store->Pass(5000);
    store->Put("unread", 3);
    store->Pass(5000);
  }
  leader.keyspace.Touch(*leader.keyspace.database(3).FindLoaded(leader.keyspace.Hash("read")), 3);
  const std::string hints = leader.keyspace.access().TakeHints(100);
  for (size_t size = 0; size <= hints.size(); ++size)
    ApplyAccessHints(hints.substr(0, size), follower.keyspace);
  CHECK(follower.Evict({.order = Order::kIdle, .samples = 100}) == "unread");
}

TEST_CASE("eviction: a survey finds the cold part of a keyspace, and what may not go") {
  Store store;
  const int64_t cold_s = store.now_ms / 1000;
  for (int i = 0; i < 2000; ++i) {
    if (i == 700) store.Pass(60'000);
    store.Put(std::to_string(i), 0, i % 2 == 0 ? kNoExpiry : INT64_MAX);
  }
  const auto total = [](const MemoryLayers& layers) {
    return layers[0].bytes + layers[1].bytes + layers[2].bytes + layers[3].bytes;
  };
  const MemoryLayers all = Evictor::Survey(store.keyspace, {.order = Order::kIdle}, store.random);
  CHECK(all.front().warmth == cold_s);
  CHECK(all.back().warmth == cold_s + 60);
  CHECK(total(all) == store.keyspace.memory_bytes());
  const MemoryLayers expiring =
      Evictor::Survey(store.keyspace, {.order = Order::kIdle, .only_expiring = true}, store.random);
  CHECK(total(expiring) > total(all) * 4 / 10);
  CHECK(total(expiring) < total(all) * 7 / 10);
  CHECK(total(Evictor::Survey(store.keyspace, {}, store.random)) == 0);
}

}  // namespace storage
