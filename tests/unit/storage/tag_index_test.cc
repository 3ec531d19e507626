#include "storage/keyspace/tag_index.h"

#include <doctest/doctest.h>

#include <random>
#include <set>
#include <vector>

#include "tests/harness/seed.h"

namespace storage {
namespace {

TEST_CASE("tag index: it finds what a multiset finds, and frees its memory as it shrinks") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  TagIndex index;
  std::multiset<TagIndex::Pair> model;
  const auto any_pair = [&random] { return TagIndex::Pair{random() % 5, random() % 1500}; };
  for (int step = 0; step < 8000 || !model.empty(); ++step) {
    if (step < 8000 && random() % 4 != 0) {
      index.Insert(*model.insert(any_pair()));
    } else if (!model.empty()) {
      const auto found = model.lower_bound(any_pair());
      index.Erase(model.extract(found != model.end() ? found : model.begin()).value());
    }
    REQUIRE(index.memory_bytes() <= 2400 + model.size() * 64);
    if (step % 50 != 0) continue;
    const TagIndex::Pair first = any_pair();
    std::set<uint64_t> expected;
    for (auto pair = model.lower_bound(first); pair != model.end() && pair->tag == first.tag;
         ++pair)
      expected.insert(pair->key);
    std::vector<uint64_t> keys;
    index.Scan(first, [&keys](uint64_t key) {
      keys.push_back(key);
      return true;
    });
    REQUIRE(keys == std::vector(expected.begin(), expected.end()));
  }
  CHECK(index.memory_bytes() == 0);
}

}  // namespace
}  // namespace storage
