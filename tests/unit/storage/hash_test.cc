#include "storage/types/hash.h"

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <vector>

#include "storage/types/field_deadlines.h"
#include "tests/harness/seed.h"
#include "tests/unit/storage/collection_test.h"
#include "tests/unit/storage/decode_collection.h"

namespace storage {

namespace {

using HashModel = std::map<std::string, std::string>;

HashModel ModelOf(const Hash& hash) {
  HashModel model;
  hash.ForEach([&](std::string_view field, std::string_view value) {
    const bool is_new = model.emplace(field, value).second;
    REQUIRE(is_new);
  });
  return model;
}

}  // namespace

TEST_CASE("hash: it agrees with a map through every change and encoding") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (const uint64_t variety : {5, 50, 400, 5000}) {
    Hash hash(seed);
    HashModel model;
    for (int i = 0; i < 6000; ++i) {
      // It grows first and shrinks towards the end.
      const std::string field = chance.Element(variety, i > 1000);
      if (chance.Below(6000) < static_cast<uint64_t>(i)) {
        REQUIRE(hash.Delete(field) == (model.erase(field) == 1));
      } else {
        const std::string value = chance.Element(100000, i > 1000);
        REQUIRE(hash.Set(field, value) == model.insert_or_assign(field, value).second);
      }
      const auto it = model.find(field);
      IntegerBuffer digits;
      const std::optional<std::string_view> found = hash.Get(field, digits);
      REQUIRE(found.has_value() == (it != model.end()));
      if (found) REQUIRE(*found == it->second);
      REQUIRE(hash.Contains(field) == found.has_value());
      REQUIRE(hash.size() == model.size());
    }
    CHECK(ModelOf(hash) == model);
    std::string encoded;
    hash.EncodeTo(encoded);
    if (hash.size() == 0) continue;  // No key holds it.
    const std::shared_ptr<Hash> decoded = DecodedHash(encoded, seed + 1);
    REQUIRE(decoded);
    CHECK(ModelOf(*decoded) == model);
    CHECK(decoded->packed() == hash.packed());
    CHECK(decoded->memory_bytes() <= hash.memory_bytes() * 2);
  }
}

TEST_CASE("hash: it is packed up to the thresholds and a table beyond, for good") {
  Hash hash;
  for (int i = 0; i < 512; ++i) CHECK(hash.Set(std::to_string(i), std::string(64, 'v')));
  CHECK(std::string(hash.encoding()) == "listpack");
  CHECK_FALSE(hash.Set("7", "again"));
  CHECK(hash.packed());
  CHECK(hash.Set("one more", "1"));
  CHECK(std::string(hash.encoding()) == "hashtable");
  for (int i = 0; i < 500; ++i) CHECK(hash.Delete(std::to_string(i)));
  CHECK_FALSE(hash.packed());

  Hash long_value;
  long_value.Set("field", std::string(65, 'v'));
  CHECK_FALSE(long_value.packed());
  Hash limited;
  const Thresholds thresholds{.hash_entries_max = 1};
  limited.Set("a", "1", thresholds);
  CHECK(limited.packed());
  limited.Set("b", "1", thresholds);
  CHECK_FALSE(limited.packed());
}

TEST_CASE("hash: a small one takes its bytes and a short header") {
  Hash hash;
  for (int i = 0; i < 5; ++i) hash.Set("field" + std::to_string(i), "1234567890");
  // Five fields of 7 bytes and values of 5; Redis 7.0.15 says 128 for it, key and entry included.
  CHECK(hash.memory_bytes() <= 80);
}

TEST_CASE("hash: a packed one encodes as a Packed in insertion order, at every size") {
  Chance chance(1);
  const Thresholds unlimited{.hash_entries_max = SIZE_MAX, .hash_value_max = SIZE_MAX};
  constexpr size_t kSizes[] = {0, 63, 64, 125, 126, 4095, 4096, 16378, 16379};
  Hash hash;
  std::vector<std::pair<std::string, std::string>> model;
  for (int i = 0; i < 400 || !model.empty(); ++i) {
    CAPTURE(i);
    const std::string field =
        i < 400 ? chance.Element(300) : model[chance.Below(model.size())].first;
    const std::string value = i > 50 && chance.OneIn(8)
                                  ? std::string(kSizes[chance.Below(std::size(kSizes))], 'v')
                                  : chance.Element(1000, false);
    auto found = std::find_if(model.begin(), model.end(),
                              [&](const auto& pair) { return pair.first == field; });
    if (i >= 400 && chance.OneIn(2)) {
      REQUIRE(hash.Delete(field));
      model.erase(found);
    } else {
      hash.Set(field, value, unlimited);
      (found == model.end() ? model.emplace_back() : *found) = {field, value};
    }

    Packed packed;
    for (const auto& pair : model) {
      packed.PushBack(PackedElement(pair.first));
      packed.PushBack(PackedElement(pair.second));
    }
    std::string expected(1, '\0');
    AppendVarint(expected, model.size());
    expected += packed.raw();
    std::string encoded;
    hash.EncodeTo(encoded);
    REQUIRE(encoded == expected);

    if (hash.size() == 0) continue;  // No key holds it.
    const std::shared_ptr<Hash> decoded = DecodedHash(expected);
    REQUIRE(decoded);
    REQUIRE(ModelOf(*decoded) == ModelOf(hash));
    REQUIRE(decoded->memory_bytes() == hash.memory_bytes());
  }
}

TEST_CASE("hash: memory goes back to where it was") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Hash hash(seed);
  const std::string value(100, 'v');
  for (int i = 0; i < 20000; ++i) hash.Set(std::to_string(i), value);
  const size_t full = hash.memory_bytes();
  CHECK(full > 20000 * 100);
  for (int i = 0; i < 20000; ++i) hash.Delete(std::to_string(i));
  CHECK(hash.size() == 0);
  CHECK(hash.memory_bytes() < full / 50);
}

TEST_CASE("hash: a scan sees all fields that stay while others come and go") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  Hash hash(seed);
  const std::string big(100, 'v');
  for (int i = 0; i < 3000; ++i) hash.Set("stays:" + std::to_string(i), big);
  for (const bool grows : {true, false}) {
    std::set<std::string> seen;
    uint64_t cursor = 0;
    uint64_t others = 0;
    do {
      cursor = hash.Scan(cursor, 10, [&](std::string_view field, std::string_view) {
        if (field.starts_with("stays:")) seen.emplace(field);
      });
      for (int i = 0; i < 200; ++i) {
        const std::string other =
            "other:" + std::to_string(grows ? others++ : chance.Below(100000));
        grows ? hash.Set(other, big) : hash.Delete(other);
      }
    } while (cursor != 0);
    CHECK(seen.size() == 3000);
  }
}

TEST_CASE("hash: a random pair is any of them") {
  for (const int size : {3, 2000}) {
    Hash hash;
    for (int i = 0; i < size; ++i) hash.Set(std::to_string(i), "v");
    std::set<std::string> seen;
    Chance chance(1);
    for (int i = 0; i < size * 20; ++i) {
      hash.Random(chance.Bits(),
                  [&](std::string_view field, std::string_view) { seen.emplace(field); });
    }
    CHECK(seen.size() == static_cast<size_t>(size));
  }
}

TEST_CASE("hash: no mutated encoding crashes, and what is taken can be encoded again") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  for (const int size : {0, 1, 40, 600}) {
    Chance chance(seed);
    Hash hash;
    for (int i = 0; i < size; ++i)
      hash.Set(chance.Element(1000, false), chance.Element(1000, false));
    std::string encoded;
    hash.EncodeTo(encoded);
    MutateAndDecode(encoded, seed, [](const std::string& bytes) {
      const std::shared_ptr<Hash> decoded = DecodedHash(bytes);
      if (!decoded) return;
      CHECK(ModelOf(*decoded).size() == decoded->size());
      IntegerBuffer digits;
      for (const auto& [field, value] : ModelOf(*decoded)) {
        CHECK(*decoded->Get(field, digits) == value);
      }
    });
    CHECK_FALSE(DecodedHash(encoded + "x"));
  }
  CHECK_FALSE(DecodedHash(""));
}

TEST_CASE("hash: a deadline is its field's until that is set, deleted or cleared") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  Hash hash(seed);
  std::map<std::string, int64_t> model;
  for (int i = 0; i < 5000; ++i) {
    const std::string field = std::to_string(chance.Below(300));
    const auto at_ms = static_cast<int64_t>(chance.Below(FieldDeadlines::kMaxMs));
    switch (chance.Below(5)) {
      case 0:
        hash.Set(field, "v");
        model.erase(field);
        break;
      case 1:
        hash.SetKeepingDeadline(field, std::to_string(i));
        break;
      case 2:
        hash.Delete(field);
        model.erase(field);
        break;
      case 3:
        REQUIRE(hash.ClearDeadline(field) == (model.erase(field) == 1));
        break;
      default:
        if (!hash.Contains(field)) break;
        hash.SetDeadline(field, at_ms);
        model[field] = at_ms;
    }
    REQUIRE((hash.deadlines() == nullptr) == model.empty());
    const auto found = model.find(field);
    REQUIRE(hash.Deadline(field) ==
            (found != model.end() ? std::optional(found->second) : std::nullopt));
  }
  REQUIRE(!model.empty());
  const auto least = std::min_element(
      model.begin(), model.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  CHECK(hash.deadlines()->first() == least->second);
  const auto any = [](std::string_view) { return true; };
  CHECK(hash.deadlines()->DueBy(FieldDeadlines::kMaxMs, any).size() == model.size());

  std::string encoded;
  hash.EncodeTo(encoded);
  const std::shared_ptr<Hash> decoded = DecodedHash(encoded, seed + 1);
  REQUIRE(decoded);
  for (const auto& [field, at_ms] : model) CHECK(decoded->Deadline(field) == at_ms);
  MutateAndDecode(encoded, seed, [](const std::string& bytes) {
    if (const std::shared_ptr<Hash> some = DecodedHash(bytes)) ModelOf(*some);
  });
}

}  // namespace storage
