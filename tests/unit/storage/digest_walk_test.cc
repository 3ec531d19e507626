#include "storage/keyspace/digest_walk.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "storage/types/collections.h"
#include "tests/harness/seed.h"
#include "tests/unit/storage/collection_test.h"

namespace storage {
namespace {

constexpr size_t kRanges = 7;

size_t RangeOf(std::string_view key) {
  size_t bytes = 0;
  for (const char byte : key) bytes += static_cast<unsigned char>(byte);
  return bytes % kRanges;
}

std::vector<KeyspaceDigest> AtOnce(const Keyspace& keyspace) {
  std::vector<KeyspaceDigest> digests;
  for (size_t range = 0; range < kRanges; ++range) {
    digests.push_back(
        Digest(keyspace, [range](std::string_view key) { return RangeOf(key) == range; }));
  }
  return digests;
}

// Forwards the keyspace's change notifications to a walk.
class Feeder : public ChangeObserver {
 public:
  void OnChange(int database, const HashedKey& key) override {
    if (walk) walk->BeforeChange(database, key);
  }
  void OnClear(int database) override {
    if (walk) walk->BeforeClear(database);
  }

  std::unique_ptr<DigestWalk> walk;
};

// Any one change that a command may make, to any of `variety` keys.
void ChangeSomething(Keyspace& keyspace, Chance& chance, uint64_t variety, bool may_clear) {
  const int index = chance.OneIn(3) ? static_cast<int>(chance.Below(kDatabases)) : 0;
  Database& database = keyspace.database(index);
  const std::string name = "key:" + std::to_string(chance.Below(variety));
  const HashedKey key = keyspace.Hash(name);
  Item* item = database.FindLoaded(key);
  if (may_clear && chance.OneIn(3000)) return keyspace.Clear(index);
  switch (chance.Below(8)) {
    case 0:
      database.Delete(key);
      return;
    case 1:
      database.PutStringUntil(key, chance.Element(100), static_cast<int64_t>(chance.Below(1000)));
      return;
    case 2:
      if (item == nullptr || item->type() == Type::kString) {
        database.WriteString(key, chance.Below(20), chance.Element(100));
      }
      return;
    case 3:
      if (item != nullptr) {
        const std::string other = "key:" + std::to_string(chance.Below(variety));
        database.Rename(key, keyspace.Hash(other));
      }
      return;
    case 4:
      if (item != nullptr) {
        database.SetExpiry(item, key, chance.OneIn(2) ? kNoExpiry : int64_t{7});
      }
      return;
    case 5:
    case 6:
      if (item == nullptr) item = database.Create(key, Type::kHash);
      if (item->type() != Type::kHash) return;
      database.BeginChange(item, key);
      if (chance.OneIn(3)) {
        item->hash().Delete(item->hash().size() == 0 ? "none" : chance.Element(5));
      } else {
        item->hash().Set(chance.Element(5), chance.Element(100));
      }
      database.EndChange(item, key);
      return;
    default:
      database.PutString(key, chance.Element(1000), chance.OneIn(2));
  }
}

TEST_CASE("digest walk: gives the state when it began, whatever changes meanwhile") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (int round = 0; round < 12; ++round) {
    CAPTURE(round);
    Keyspace keyspace(chance.Bits());
    Feeder feeder;
    keyspace.set_observer(&feeder);
    // Growing and shrinking, so that segments split and merge under the walk.
    uint64_t variety = chance.OneIn(2) ? 20 : 5000;
    for (uint64_t i = chance.Below(3 * variety); i > 0; --i) {
      ChangeSomething(keyspace, chance, variety, false);
    }
    const std::vector<KeyspaceDigest> expected = AtOnce(keyspace);
    feeder.walk = std::make_unique<DigestWalk>(keyspace, kRanges, RangeOf, base::kUnlimitedMemory);
    variety = chance.OneIn(2) ? variety : 5000;
    const uint64_t changes_a_step = chance.Below(60);
    while (!feeder.walk->done()) {
      for (uint64_t i = chance.Below(changes_a_step + 1); i > 0; --i) {
        ChangeSomething(keyspace, chance, variety, true);
      }
      feeder.walk->Step(1 + chance.Below(3000));
      if (feeder.walk->lost()) break;  // Too large a database was cleared.
    }
    if (!feeder.walk->lost()) REQUIRE(feeder.walk->digests() == expected);
    keyspace.set_observer(nullptr);
  }
}

TEST_CASE("digest walk: a database of few keys may be cleared under it, and filled again") {
  Keyspace keyspace(5);
  Feeder feeder;
  keyspace.set_observer(&feeder);
  for (const int database : {0, 3}) {
    for (int i = 0; i < 1000; ++i) {
      keyspace.database(database).PutString(keyspace.Hash(std::to_string(i)), "v");
    }
  }
  const std::vector<KeyspaceDigest> expected = AtOnce(keyspace);
  feeder.walk = std::make_unique<DigestWalk>(keyspace, kRanges, RangeOf, base::kUnlimitedMemory);
  feeder.walk->Step(20'000);  // Stops within the first database.
  keyspace.database(0).PutString(keyspace.Hash("1"), "w");
  for (int round = 0; round < 2; ++round) {
    keyspace.ClearAll();
    for (const int database : {0, 2, 3}) {
      keyspace.database(database).PutString(keyspace.Hash("1"), "new");
    }
  }
  feeder.walk->Step(SIZE_MAX);
  REQUIRE(feeder.walk->done());
  CHECK(feeder.walk->digests() == expected);
  keyspace.set_observer(nullptr);
}

TEST_CASE("digest walk: is lost when a large database is cleared that it has not read") {
  Keyspace keyspace(5);
  Feeder feeder;
  keyspace.set_observer(&feeder);
  for (int i = 0; i < 10'000; ++i) {
    keyspace.database(0).PutString(keyspace.Hash(std::to_string(i)), "v");
  }
  feeder.walk = std::make_unique<DigestWalk>(keyspace, kRanges, RangeOf, base::kUnlimitedMemory);
  keyspace.Clear(0);
  feeder.walk->Step(SIZE_MAX);
  CHECK(feeder.walk->lost());
  CHECK(!feeder.walk->done());
  keyspace.set_observer(nullptr);
}

TEST_CASE("digest walk: hurries when very many keys change ahead of it") {
  Keyspace keyspace(5);
  Feeder feeder;
  keyspace.set_observer(&feeder);
  constexpr int kKeys = 50'000;
  for (int i = 0; i < kKeys; ++i) {
    keyspace.database(0).PutString(keyspace.Hash(std::to_string(i)), "v");
  }
  const std::vector<KeyspaceDigest> expected = AtOnce(keyspace);
  feeder.walk = std::make_unique<DigestWalk>(keyspace, kRanges, RangeOf, base::kUnlimitedMemory);
  for (int i = 0; i < 4 * kKeys && !feeder.walk->done(); ++i) {
    keyspace.database(0).PutString(keyspace.Hash("new:" + std::to_string(i)), "v");
  }
  REQUIRE(feeder.walk->done());  // It finished without a call to Step.
  CHECK(feeder.walk->digests() == expected);
  keyspace.set_observer(nullptr);
}

}  // namespace
}  // namespace storage
