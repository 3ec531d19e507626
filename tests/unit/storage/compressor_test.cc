#include "storage/tier/keyspace/compressor.h"

#include <doctest/doctest.h>

#include <random>
#include <string>

#include "storage/tier/keyspace/value_tier.h"
#include "storage/types/hash.h"

namespace storage {
namespace {

struct CompressedKeys {
  // Only a dictionary for their vocabulary makes these much smaller.
  static std::string TextOf(uint64_t number, uint64_t vocabulary = 0) {
    std::minstd_rand random(number + 1);
    std::string text;
    while (text.size() < 900)
      text += std::to_string((random() % 200 + 1 + 1000 * vocabulary) * 0x9e3779b97f4a7c15) + ' ';
    return text;
  }
  static std::string NameOf(uint64_t number) { return "text:" + std::to_string(number); }

  void Put(uint64_t number, const std::string& value) {
    keyspace.database(0).PutString(keyspace.Hash(NameOf(number)), value);
  }
  void Fill(uint64_t vocabulary = 0) {
    for (uint64_t number = 0; number < kCount; ++number) {
      Put(number, TextOf(number, vocabulary));
      compressor.CatchUp();
    }
    Idle();
  }
  ItemHead& At(uint64_t number) {
    return *keyspace.database(0).Find(keyspace.Hash(NameOf(number)));
  }
  Item& Use(uint64_t number) {
    compressor.KeepUp();
    REQUIRE(keyspace.tier().Load(0, At(number), kGrantedLoad, Urgency::kCommand));
    keyspace.Touch(At(number));
    return At(number).loaded();
  }
  void Idle() {
    for (int second = 0; second < 3; ++second) {
      compressor.SetTerms({.now_ms = compressor.terms().now_ms + 1000});
      while (compressor.Step()) continue;
    }
  }

  static constexpr uint64_t kCount = 6000;
  Keyspace keyspace{7};
  Compressor& compressor = Compressor::Start(keyspace);
};

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a dictionary follows the data, and goes with it") {
  for (uint64_t vocabulary = 0; vocabulary < 3; ++vocabulary) {
    Fill(vocabulary);
    CHECK(keyspace.tally().compressed_bytes < kCount * 900 / 4);
    CHECK(Use(1).string() == TextOf(1, vocabulary));
  }
  CHECK(compressor.dictionaries().memory_bytes() > 0);
  keyspace.ClearAll();
  keyspace.TakeGarbage();
  Idle();
  CHECK(keyspace.memory_bytes() == 0);
}

TEST_CASE_FIXTURE(CompressedKeys,
                  "compressor: reading all keys keeps the charge, and a hot one plain") {
  Fill();
  const size_t charged = keyspace.charged_bytes();
  Use(0);
  for (uint64_t number = 1; number < kCount; ++number) {
    REQUIRE(Use(number).string() == TextOf(number));
    REQUIRE(!At(0).is_compressed());
    Use(0);
    REQUIRE(keyspace.charged_bytes() <= charged + charged / 100);
  }
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a value that was kept at a read undoes no write") {
  Fill();
  Use(1);
  Put(1, TextOf(2));
  Idle();
  CHECK(At(1).is_compressed());
  CHECK(Use(1).string() == TextOf(2));
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: random bytes do not enter the queue") {
  std::minstd_rand random(1);
  std::string noise(1000, 'x');
  for (uint64_t number = 0; number < 1000; ++number) {
    for (char& byte : noise) byte = static_cast<char>(random());
    Put(number, noise);
  }
  CHECK(keyspace.tally().queued_bytes < 10 * noise.size());
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: the fields of a hash table keep their order") {
  for (uint64_t count = 1; count < 300; ++count) {
    const std::string name = NameOf(count);
    Item* item = keyspace.database(0).Create(keyspace.Hash(name), Type::kHash);
    keyspace.database(0).BeginChange(item, keyspace.Hash(name));
    for (uint64_t field = 0; field < 2 * count; ++field)
      item->hash().Set(NameOf(field), std::string(100, 'x'));
    for (uint64_t field = 0; field < count; ++field) item->hash().Delete(NameOf(field));
    keyspace.database(0).EndChange(item, keyspace.Hash(name));
    std::string before;
    item->hash().EncodeTo(before);
    Idle();
    REQUIRE(At(count).is_compressed());
    std::string after;
    Use(count).hash().EncodeTo(after);
    CHECK((after == before));
  }
}

}  // namespace
}  // namespace storage
