#include <doctest/doctest.h>

#include <cmath>

#include "base/random.h"
#include "server/families/sketches/top_k/decay.h"
#include "server/families/sketches/top_k/sketch.h"
#include "tests/compatibility/families/redis_sketches.h"
#include "tests/unit/families/sketch_harness.h"

namespace server::top_k {
namespace {

using sketch_tests::Ask;
using sketch_tests::EncodingOf;
using sketch_tests::FromHex;
using sketch_tests::PayloadAt;

constexpr uint64_t kSeed = 31;

double Uniform(uint64_t& random) {
  return static_cast<double>(base::NextRandom(random) >> 11) * 0x1p-53;
}

// Item n has a frequency of about 1 / n.
std::string ZipfItem(uint64_t& random) {
  return std::to_string(static_cast<int>(std::pow(100'000, Uniform(random))));
}

TEST_CASE("top-k: Redis's payload and the commands that made it give Redis's replies") {
  Replica replica(1);
  REQUIRE(replica.Lead({"restore", "loaded", "0", FromHex(sketch_tests::kRedisTopK)}) == "+OK\r\n");
  Ask(replica, "topk.reserve made 5 50 4 0.9");
  for (int i = 0; i < 30; ++i)
    Ask(replica, "topk.incrby made item-" + std::to_string(i) + " " + std::to_string(i * i + 1));
  for (const std::string key : {"loaded", "made"}) {
    CAPTURE(key);
    CHECK(Ask(replica, "type " + key) == "TopK-TYPE");
    CHECK(Ask(replica, "topk.info " + key) == "k 5 width 50 depth 4 decay 0.9");
    CHECK(Ask(replica, "topk.list " + key + " WITHCOUNT") ==
          "item-29 842 item-28 785 item-27 730 item-26 677 item-25 626");
    for (int i = 0; i < 30; ++i) {
      CHECK(replica.Lead({"topk.count", key, "item-" + std::to_string(i)}) ==
            "*1\r\n:" + std::to_string(i * i + 1) + "\r\n");
    }
  }
}

TEST_CASE("top-k: ties are expelled and listed in the order that redis-py expects") {
  Replica replica(1);
  Ask(replica, "topk.reserve a 3 50 4 0.9");
  CHECK(Ask(replica, "topk.add a A B C D E A A B C G D B D A E E 1") ==
        "nil nil nil A C D nil nil E nil B C nil nil nil D nil");
  CHECK(Ask(replica, "topk.query a A B C D E F G") == "1 1 0 0 1 0 0");
  CHECK(Ask(replica, "topk.count a A B C D E F G") == "4 3 2 3 3 0 1");
  CHECK(Ask(replica, "topk.list a withcount") == "A 4 B 3 E 3");
  CHECK(replica.Lead({"topk.query", "a", "A", "F"}, 3) == "*2\r\n#t\r\n#f\r\n");

  Ask(replica, "topk.reserve b 5 20 4 0.9");
  Ask(replica,
      "topk.add b infinity B nan D -infinity infinity infinity B nan G D B D infinity -infinity "
      "-infinity");
  CHECK(Ask(replica, "topk.list b") == "infinity B D -infinity nan");

  Ask(replica, "topk.reserve c 3 10 3 1");
  CHECK(Ask(replica, "topk.incrby c bar 3 baz 6 42 2 42 8 xyzzy 4") == "nil nil nil nil bar");
  CHECK(Ask(replica, "topk.count c bar baz 42 xyzzy 4") == "3 6 10 4 0");
}

TEST_CASE("top-k: a refused command changes and logs nothing") {
  Replica replica(1);
  Ask(replica, "topk.reserve k 2");
  Ask(replica, "set text 1");
  const std::string before = PayloadAt(replica, "k");
  replica.log.Take();
  for (const std::string command :
       {"topk.reserve k 2", "topk.reserve n 0", "topk.reserve n 100001", "topk.reserve n 1 8",
        "topk.reserve n 1 0 1 1", "topk.reserve n 1 1 101 1", "topk.reserve n 1 1 1 0",
        "topk.reserve n 1 1 1 1.1", "topk.reserve n 1 4611686018427387904 4 1", "topk.add n a",
        "topk.add text a", "topk.incrby k a 1 b", "topk.incrby k a 1 b -1",
        "topk.incrby k a 1 b 100001", "topk.list k counts", "topk.info n"}) {
    CAPTURE(command);
    CHECK(replica.Lead(sketch_tests::SplitWords(command)).starts_with("-"));
  }
  CHECK(replica.log.Take().empty());
  CHECK(PayloadAt(replica, "k") == before);
}

TEST_CASE("top-k: a large increment decays a bucket as much as single occurrences do") {
  CAPTURE(kSeed);
  uint64_t random = kSeed;
  const std::pair<double, Contest> cases[] = {
      {0.9, {5, 1}},      {0.9, {40, 300}},     {0.9, {20, 200}},    {0.5, {6, 50}},
      {0.99, {300, 900}}, {0.999, {900, 1000}}, {0.999, {200, 500}}, {1, {70, 100}}};
  for (const auto& test : cases) {
    CAPTURE(test.first);
    CAPTURE(test.second.count);
    // The sums of what the bucket has lost and the item has gained.
    double at_once = 0;
    double singly = 0;
    for (int round = 0; round < 1000; ++round) {
      const Contest left = Decay(test.second, test.first, base::NextRandom(random));
      at_once += test.second.count - left.count + left.occurrences;
      Contest model = test.second;
      for (; model.occurrences > 0; --model.occurrences) {
        if (Uniform(random) >= std::pow(test.first, model.count)) continue;
        --model.count;
        if (model.count == 0) break;
      }
      singly += test.second.count - model.count + model.occurrences;
    }
    CHECK(at_once == doctest::Approx(singly).epsilon(0.08));
  }
}

TEST_CASE("top-k: it finds the most frequent items of a skewed stream") {
  CAPTURE(kSeed);
  uint64_t random = kSeed;
  Sketch sketch({.k = 20, .width = 200, .depth = 4});
  for (int i = 0; i < 50'000; ++i) sketch.Add(ZipfItem(random), 1);
  for (int item = 1; item <= 15; ++item) CHECK(sketch.IsListed(std::to_string(item)));
}

TEST_CASE("top-k: a count stops at its maximum") {
  Sketch sketch({.k = 1, .width = 1, .depth = 1});
  for (int i = 0; i < 43'000; ++i) sketch.Add("a", kIncrementMax);
  CHECK(sketch.Count("a") == UINT32_MAX);
}

TEST_CASE("top-k: a restored sketch continues exactly as the original") {
  CAPTURE(kSeed);
  uint64_t random = kSeed;
  Replica original(1);
  Replica restored(2);
  Ask(original, "topk.reserve k 4");
  original.Lead({"topk.incrby", "k", "", "900", std::string("a\0", 2), "900"});
  for (int round = 0; round < 20; ++round) {
    restored.Lead({"restore", "k", "0", PayloadAt(original, "k"), "replace"});
    for (int i = 0; i < 20; ++i) {
      const std::string command = "topk.incrby k " + ZipfItem(random) + " 3";
      CHECK(Ask(original, command) == Ask(restored, command));
    }
    REQUIRE(PayloadAt(original, "k") == PayloadAt(restored, "k"));
  }
}

TEST_CASE("top-k: a change leaves most chunks as they were, and the journal undoes it") {
  CAPTURE(kSeed);
  uint64_t random = kSeed;
  Sketch sketch({.k = 600, .width = 25'000, .depth = 2});
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 50; ++i) sketch.Add(ZipfItem(random), 1);
    const storage::FamilyValuePtr before = sketch.Clone();
    std::pmr::monotonic_buffer_resource arena;
    storage::Journal<storage::FamilyValue> journal(arena);
    sketch.set_journal(&journal);
    sketch.Add(ZipfItem(random), 5);
    sketch.set_journal(nullptr);
    // Of 15 chunks, one for each row and the two of the heap.
    CHECK(sketch_tests::CountChangedChunks(*before, sketch) <= 4);
    journal.Undo(sketch);
    REQUIRE(EncodingOf(sketch) == EncodingOf(*before));
    CHECK(sketch.memory_bytes() == before->memory_bytes());
    CHECK(sketch.size() == before->size());
  }
}

TEST_CASE("top-k: a damaged payload is refused or usable") {
  sketch_tests::UseDamagedPayloads(FromHex(sketch_tests::kRedisTopK),
                                   {"topk.incrby k a 900 item-29 1", "topk.list k"});
}

}  // namespace
}  // namespace server::top_k
