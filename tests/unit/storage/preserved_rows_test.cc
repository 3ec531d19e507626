#include "storage/checkpoint/preserved_rows.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>
#include <tuple>

#include "storage/keyspace/value_codec.h"
#include "tests/harness/seed.h"

namespace storage {
namespace {

TEST_CASE("preserved rows: the sum of frozen values is cheap, and follows their changes") {
  struct Shared {
    size_t bytes = 1;
    size_t calls = 0;
  };
  struct Counting final : FrozenValue {
    explicit Counting(Shared& all) : shared(all) {}
    bool Encode(size_t /*bytes_max*/, std::string& /*out*/) override { return true; }
    bool lost() const override { return false; }
    size_t preserved_bytes() const override {
      ++shared.calls;
      return shared.bytes;
    }
    Shared& shared;
  };
  constexpr size_t kValues = 2000;
  Shared shared;
  PreservedRows rows;
  for (size_t i = 0; i < kValues; ++i)
    rows.AddValue(0, i, "key", {.frozen = std::make_unique<Counting>(shared)});
  CHECK(rows.FrozenBytes() == kValues);
  shared.bytes = 2;
  for (size_t left = kValues; left-- > 0;) {
    rows.Pop();
    REQUIRE((rows.FrozenBytes() == 2 * left || left > kValues - 50));
  }
  CHECK(shared.calls < 100 * kValues);
}

TEST_CASE("preserved rows: come out in stored order, also those added between two reads") {
  const uint64_t seed = tests::Seed(1);
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  PreservedRows rows;
  std::map<std::tuple<int, uint64_t, std::string>, std::string> expected;

  const auto add = [&] {
    // Few hashes and short keys, so that rows share bins and hashes, and some keys are empty.
    const auto database = static_cast<int>(random() % 3);
    const uint64_t hash = (random() % 4) << 62 | random() % 8;
    const std::string key(random() % 4, static_cast<char>(random()));
    const auto [row, is_new] = expected.try_emplace({database, hash, key});
    if (!is_new) return;
    const ItemPtr item(ItemFactory::NewString(key, std::string(random() % 50, 'v'), kNoExpiry));
    std::string& value = row->second;
    EncodeValue(*item, value);
    if (random() % 2 == 0) return rows.Add(database, hash, *item);
    rows.AddValue(database, hash, key, {value});
  };

  for (int i = 0; i < 1000; ++i) add();
  while (!expected.empty()) {
    const auto first = expected.extract(expected.begin());
    REQUIRE_FALSE(rows.empty());
    REQUIRE((std::tuple(rows.database(), rows.hash(), std::string(rows.key())) == first.key()));
    std::string value(rows.small_value());
    value += rows.Pop().encoded;
    REQUIRE(value == first.mapped());
    if (random() % 2 == 0) add();
  }
  CHECK(rows.empty());
  CHECK(rows.copied_bytes() == 0);
}

}  // namespace
}  // namespace storage
