#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <memory_resource>
#include <random>
#include <string>
#include <vector>

#include "server/families/vectors/sets/filter.h"
#include "server/families/vectors/sets/vector_set.h"
#include "tests/unit/commands/commands_harness.h"

namespace server::vector_sets {
namespace {

constexpr uint32_t kSeed = 31;

// Points around eight distant centers, which a graph easily fails to join.
struct Points {
  std::string Next() {
    std::vector<float> vector(space.dimensions());
    for (float& component : vector) component = static_cast<float>(random() % 2001) / 1000 - 1;
    vector[random() % 8] += 6;
    return *space.Encode(vector);
  }
  vectors::Space space{vectors::Precision::kInt8, 12};
  std::mt19937 random{kSeed};
};

std::vector<std::string> Pieces(const storage::FamilyValue& value) {
  std::vector<std::string> pieces(1 + value.chunk_count());
  value.EncodeHead(pieces[0]);
  for (size_t i = 0; i < value.chunk_count(); ++i) value.EncodeChunk(i, pieces[1 + i]);
  return pieces;
}

int RecallPercent(const VectorSet& set, Points& points) {
  const auto all = [](Slot) { return true; };
  int hits = 0;
  for (int i = 0; i < 50; ++i) {
    const std::string row = points.Next();
    const vectors::Query query = {.row = row.data(), .count = 10, .breadth = 30};
    const float farthest = set.index().Scan(query, all).back().distance;
    for (const auto& found : set.index().Search(query, all)) hits += found.distance <= farthest;
  }
  return hits / 5;
}

}  // namespace

TEST_CASE("vectors: every kernel agrees with the portable one at every length") {
  std::vector<float> floats;
  std::string bytes;
  for (int i = 0; i < 1200; ++i) {
    floats.push_back(static_cast<float>(i * 37 % 19 - 9));
    bytes.push_back(static_cast<char>(i * 91 % 255 - 127));
  }
  const char* a = reinterpret_cast<const char*>(floats.data());
  const char* b = bytes.data();
  const vectors::Kernels portable = vectors::SupportedKernels().front();
  for (const vectors::Kernels& kernels : vectors::SupportedKernels()) {
    for (size_t count = 0; count < 140; ++count) {
      CHECK(kernels.dot_float32(a, a + 20, count) == portable.dot_float32(a, a + 20, count));
      CHECK(kernels.squared_distance_float32(a, a + 20, count) ==
            portable.squared_distance_float32(a, a + 20, count));
      CHECK(kernels.dot_int8(b, b + 5, count) == portable.dot_int8(b, b + 5, count));
      CHECK(kernels.differing_bits(b, b + 5, count) == portable.differing_bits(b, b + 5, count));
    }
  }
}

TEST_CASE("vectors: each metric gives the distance of Redis's search, and never NaN") {
  const auto distance = [](vectors::Metric metric, const std::vector<float>& a,
                           const std::vector<float>& b) {
    const vectors::Space space(vectors::Precision::kFloat32, 2, metric);
    return space.Distance(space.Encode(a)->data(), space.Encode(b)->data());
  };
  CHECK(distance(vectors::Metric::kCosine, {3, 4}, {2, 0}) == doctest::Approx(0.4));
  CHECK(distance(vectors::Metric::kCosine, {3, 4}, {0, 0}) == 1);
  CHECK(distance(vectors::Metric::kL2, {3, 4}, {2, 0}) == 17);
  CHECK(distance(vectors::Metric::kL2, {0.1f, 1e9f}, {0.1f, 1e9f}) == 0);
  CHECK(distance(vectors::Metric::kInnerProduct, {3, 4}, {2, 0}) == -5);
  CHECK_FALSE(
      std::isnan(distance(vectors::Metric::kInnerProduct, {1e30f, 1e30f}, {1e30f, -1e30f})));
}

TEST_CASE("vectors: with each metric, equal vectors neither hide others nor get lost") {
  CAPTURE(kSeed);
  for (const vectors::Metric metric :
       {vectors::Metric::kCosine, vectors::Metric::kL2, vectors::Metric::kInnerProduct}) {
    CAPTURE(static_cast<int>(metric));
    Points points{.space = {vectors::Precision::kFloat32, 12, metric}};
    const std::string repeated[] = {points.Next(), *points.space.Encode(std::vector<float>(12))};
    VectorSet set(points.space, 8, {});
    for (int i = 0; i < 900; ++i) {
      set.Put(std::to_string(i), i % 4 < 2 ? repeated[i % 4] : points.Next(), 30);
      if (i % 3 == 2) set.Remove(static_cast<Slot>(points.random() % set.size()));
    }
    CHECK(RecallPercent(set, points) >= 95);
    const vectors::Query query = {.row = repeated[0].data(), .count = 100};
    CHECK(set.index().Search(query, [](Slot slot) { return slot % 10 == 0; }).size() == 60);
  }
}

TEST_CASE("vectors: tight clusters that come and go one after another stay within reach") {
  CAPTURE(kSeed);
  std::mt19937 random(kSeed);
  const auto near = [&](std::vector<float> point, float spread) {
    for (float& component : point)
      component += spread * (static_cast<float>(random() % 2001) - 1000);
    return point;
  };
  const vectors::Space space(vectors::Precision::kInt8, 32);
  int misses = 0;
  for (int round = 0; round < 3; ++round) {
    VectorSet set(space, 16, {});
    std::vector<float> center;
    for (int i = 0; i < 6000; ++i) {
      if (i % 200 == 0) center = near(std::vector<float>(32), 1);
      set.Put(std::to_string(i), *space.Encode(near(center, 0.15F)), 128);
    }
    for (int i = 0; i < 4000; ++i) set.Remove(set.Find(std::to_string(i)).value());
    for (Slot slot = 0; slot < set.size(); ++slot) {
      const vectors::Query query = {
          .row = set.index().row(slot).data(), .count = 10, .breadth = 100};
      const auto found = set.index().Search(query, [](Slot) { return true; });
      misses += std::ranges::count(found, slot, &vectors::Neighbor::slot) == 0 ? 1 : 0;
    }
  }
  CHECK(misses < 150);  // Of 6,000.
}

TEST_CASE("vector sets: a small change leaves most chunks as they were") {
  CAPTURE(kSeed);
  Points points{.space = {vectors::Precision::kFloat32, 2048}};  // Seven rows to a chunk.
  VectorSet set(points.space, 4, {});
  for (int i = 0; i < 350; ++i) set.Put(std::to_string(i), points.Next(), 4);
  const std::vector<std::string> before = Pieces(set);
  set.Remove(100);
  set.Put("new", points.Next(), 4);
  const std::vector<std::string> after = Pieces(set);
  REQUIRE(after.size() == before.size());
  size_t all_bytes = 0;
  size_t changed_bytes = 0;
  size_t changed_chunks = 0;
  for (size_t i = 0; i < after.size(); ++i) {
    all_bytes += after[i].size();
    if (after[i] == before[i]) continue;
    changed_bytes += after[i].size();
    ++changed_chunks;
  }
  CHECK(changed_chunks < after.size() / 3);
  CHECK(changed_bytes < all_bytes / 20);
}

TEST_CASE("vector sets: recall and memory last through replacements, and removals free memory") {
  CAPTURE(kSeed);
  Points points;
  VectorSet set(points.space, 8, {});
  for (int i = 0; i < 400; ++i) set.Put(std::to_string(i), points.Next(), 30);
  const size_t bytes = set.memory_bytes();
  CHECK(RecallPercent(set, points) >= 95);
  for (int i = 400; i < 2400; ++i) {
    set.Remove(*set.Find(std::to_string(i - 400)));
    set.Put(std::to_string(i), points.Next(), 30);
  }
  CHECK(RecallPercent(set, points) >= 95);
  CHECK(set.memory_bytes() <= bytes * 11 / 10);
  while (set.size() > 150) set.Remove(0);
  CHECK(RecallPercent(set, points) >= 95);
  CHECK(set.memory_bytes() <= bytes * 6 / 10);
}

TEST_CASE("vector sets: undo restores every byte") {
  CAPTURE(kSeed);
  Points points;
  VectorSet set(points.space, 4, {});
  for (int i = 0; i < 260; ++i) set.Put(std::to_string(i), points.Next(), 10);
  for (int round = 0; round < 150; ++round) {
    std::pmr::monotonic_buffer_resource arena;
    storage::Journal<storage::FamilyValue> journal(arena);
    const std::vector<std::string> before = Pieces(set);
    set.set_journal(&journal);
    const std::string row = round % 5 < 2 ? std::string(set.index().row(7)) : points.Next();
    const Slot slot = set.Put(std::to_string(points.random() % 520), row, 10);
    set.SetAttributes(slot, std::to_string(round));
    if (round % 3 == 0) set.Remove(round % 9 == 0 ? set.index().entry() : slot / 2);
    set.set_journal(nullptr);
    if (round % 2 == 0) continue;
    journal.Undo(set);
    REQUIRE(Pieces(set) == before);
  }
  CHECK(Pieces(*set.Clone()) == Pieces(set));
}

TEST_CASE("vector sets: defragmentation moves every element, and changes nothing else") {
  constexpr size_t kElements = 500;
  Points points;
  VectorSet set(points.space, 4, {});
  for (size_t i = 0; i < kElements; ++i) {
    const Slot slot = set.Put(std::string(i % 30, 'n') + std::to_string(i), points.Next(), 20);
    set.SetAttributes(slot, std::string(i % 40, 'a'));
  }
  const std::vector<std::string> pieces = Pieces(set);
  const size_t bytes = set.memory_bytes();
  const auto everything = [](const void*) { return true; };
  storage::Mover mover(everything);
  for (uint64_t cursor = set.Defragment(0, mover); cursor != 0;)
    cursor = set.Defragment(cursor, mover);
  CHECK(mover.counts().hits > 2 * kElements);
  CHECK(Pieces(set) == pieces);
  CHECK(set.memory_bytes() == bytes);
  for (Slot slot = 0; slot < kElements; ++slot) REQUIRE(set.Find(set.name(slot)) == slot);
  while (set.size() > 1) set.Remove(0);
  CHECK(set.memory_bytes() < bytes / 4);
}

TEST_CASE("vector sets: a damaged encoding is refused, or gives a set that works") {
  Points points;
  VectorSet set(points.space, 4, {});
  for (int i = 0; i < 12; ++i) set.Put(std::to_string(i), points.Next(), 10);
  for (int round = 0; round < 1500; ++round) {
    std::vector<std::string> pieces = Pieces(set);
    std::string& piece = pieces[round % 3 == 0 ? 0 : 1 + static_cast<size_t>(round % 3)];
    piece[points.random() % piece.size()] = static_cast<char>(points.random() % 20);
    const auto builder = VectorSet::kType.build(pieces[0]);
    const auto add = [&](const std::string& chunk) { return builder->Add(chunk); };
    if (builder == nullptr || !std::all_of(pieces.begin() + 1, pieces.end(), add)) continue;
    const storage::FamilyValuePtr value = builder->Finish();
    if (value == nullptr || round % 5 != 0) continue;
    auto& loaded = static_cast<VectorSet&>(*value);
    loaded.Put("new", std::string(loaded.index().row(0)), 10);
    while (loaded.size() > 1) loaded.Remove(0);
  }
}

TEST_CASE("vector sets: filters follow precedence, and refuse what is malformed") {
  const std::string_view json = R"({"n":5,"s":"a\"c","t":true,"z":null,"a":[1,"x"]})";
  for (const char* text : {".n - 1 == 4", "2 * 3 ** 2 == 18", "1 or 0 and 0", ".t == true", "!.z",
                           "'x' in .a", ".n in [1, 5]", R"(.s == "a\"c")", "not (.n < -1)"}) {
    CHECK_MESSAGE(Filter(text).Matches(json), text);
  }
  for (const char* text : {"1 or .absent", ".z == 0", ".n in []", "not .n == 4"}) {
    CHECK_FALSE_MESSAGE(Filter(text).Matches(json), text);
  }
  for (const char* text : {"", "1 +", "(1", "1)", "()", "1 2", "[1", "'a", "-", "1 ! 2", "x"}) {
    CHECK_MESSAGE(Filter(text).error().has_value(), text);
  }
  CHECK(Filter(std::string(30000, '(') + "1" + std::string(30000, ')')).Matches(json));
}

TEST_CASE("vector sets: what is beyond the limits is refused, and creates no key") {
  Replica leader(kSeed);
  CHECK(leader.Lead({"vadd", "k", "values", "1", "inf", "a"}).starts_with("-ERR the vector's"));
  CHECK(leader.Lead({"vadd", "k", "values", "1", "1", "a", "m", "257"}).starts_with("-ERR M"));
  CHECK(leader.Lead({"vadd", "k", "reduce", "5000", "fp32", std::string(20000, 0), "a"})
            .starts_with("-ERR REDUCE"));
  CHECK(leader.Lead({"exists", "k"}) == ":0\r\n");
}

}  // namespace server::vector_sets
