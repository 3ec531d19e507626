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
