#include "storage/keyspace/tiering/compressor.h"

#include <doctest/doctest.h>

#include <random>
#include <string>

#include "storage/keyspace/tiering/compressing_load.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/types/hash.h"
#include "storage/types/list.h"
#include "tests/unit/storage/compressor_steps.h"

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
  static std::string NoiseOf(uint64_t number, size_t bytes) {
    std::mt19937 random(static_cast<uint32_t>(number));
    std::string noise(bytes, 'x');
    for (char& byte : noise) byte = static_cast<char>(random());
    return noise;
  }
  static std::string NameOf(uint64_t number) { return "text:" + std::to_string(number); }

  void Put(uint64_t number, const std::string& value) {
    keyspace.database(0).PutString(keyspace.Hash(NameOf(number)), value);
  }
  void Fill(uint64_t vocabulary = 0) {
    for (uint64_t number = 0; number < kCount; ++number) {
      Put(number, TextOf(number, vocabulary));
      CatchUp();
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
  void CatchUp() { load.CatchUp(keyspace, /*progress=*/1); }
  void Pass(uint64_t ms) {
    terms.now_ms += ms;
    compressor.SetTerms(terms);
  }
  void Idle() {
    for (int second = 0; second < 3; ++second) {
      Pass(1000);
      RunBackground(compressor);
    }
  }

  static constexpr uint64_t kCount = 6000;
  Keyspace keyspace{7};
  Compressor& compressor = Compressor::Start(keyspace);
  Compressor::Terms terms;
  CompressingLoad load{terms};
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
  for (uint64_t number = 0; number < 1000; ++number) Put(number, NoiseOf(number, 1000));
  CHECK(keyspace.tally().queued_bytes < 10 * 1000);
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: an overwritten value gains no more than a new one") {
  std::string repeated;
  for (int round = 0; round < 64; ++round) repeated += NoiseOf(1, 1001);
  Put(0, repeated);
  Put(1, TextOf(1));
  Put(1, repeated);
  Idle();
  CHECK(At(1).memory_bytes() == At(0).memory_bytes());  // A restart loads it as a new one.
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: hot values stay plain among ones that are noise") {
  constexpr uint64_t kHot = 200;
  for (uint64_t number = kHot; number < 1000; ++number) Put(number, NoiseOf(number, 16'000));
  for (uint64_t number = 0; number < kHot; ++number) Put(number, TextOf(number));
  Idle();
  REQUIRE(keyspace.tally().compressed_keys == kHot);
  const size_t charged = keyspace.charged_bytes();
  for (uint64_t read = 0; read < 3 * kHot; ++read) Use(read % kHot);
  CHECK(keyspace.tally().compressed_keys == 0);
  CHECK(keyspace.charged_bytes() <= charged + charged / 1000);
}

TEST_CASE("compressor: eviction waits for the values that were there at the start") {
  Keyspace keyspace(7);
  const auto put = [&](uint64_t number, const std::string& value) {
    keyspace.database(0).PutString(keyspace.Hash(CompressedKeys::NameOf(number)), value);
  };
  for (uint64_t number = 0; number < 3000; ++number) put(number, CompressedKeys::TextOf(number));
  const size_t half = keyspace.charged_bytes() / 2;
  Compressor& compressor = Compressor::Start(keyspace);
  REQUIRE(compressor.ShrinkTo(half) == Compressor::Shrinking::kUnderWay);
  SUBCASE("until they fit") {
    while (compressor.ShrinkTo(half) == Compressor::Shrinking::kUnderWay)
      StepBackground(compressor);
    CHECK(keyspace.charged_bytes() <= half);
  }
  SUBCASE("unless the keyspace grows") {
    put(3000, CompressedKeys::NoiseOf(1, half / 4));
    CHECK(compressor.ShrinkTo(half) == Compressor::Shrinking::kEnded);
  }
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: prefixes that have gone leave room for new ones") {
  Put(0, "stays");
  const auto count_kinds = [this] {
    size_t kinds = 0;
    compressor.dictionaries().ForEach([&](std::string_view, const Dictionary&) { ++kinds; });
    return kinds;
  };
  for (int prefix = 0; prefix < 40; ++prefix) {
    for (int number = 0; number < 40; ++number) {
      const std::string name = std::to_string(prefix) + ":" + std::to_string(number);
      keyspace.database(0).PutString(keyspace.Hash(name), std::string(5000, 'x'));
      CatchUp();
      Idle();
      keyspace.database(0).Delete(keyspace.Hash(name));
    }
  }
  for (int round = 0; round < 21; ++round) Idle();
  CHECK(count_kinds() == 1);
}

// Each prefix has a template of its own, and all templates together exceed a dictionary.
struct TemplatedKeys : CompressedKeys {
  static std::string PageOf(uint64_t prefix) {
    std::string page;
    for (uint64_t part = 0; part < 5; ++part) page += TextOf(part, 10 * prefix + part);
    return page;
  }
  static std::string PageName(uint64_t prefix, uint64_t number) {
    return std::to_string(prefix) + ":" + std::to_string(number);
  }
  void WriteByPrefix(uint64_t prefixes) {
    for (uint64_t prefix = 0; prefix < prefixes; ++prefix) {
      const std::string page = PageOf(prefix);
      for (uint64_t number = 0; number < kPages; ++number) {
        keyspace.database(0).PutString(keyspace.Hash(PageName(prefix, number)), page);
        CatchUp();
      }
    }
    Idle();
  }
  size_t ChargeAfterRestart() const {
    CompressedKeys next;
    for (uint64_t cursor = 0; (cursor = CopySome(cursor, next)) != 0;) continue;
    next.Idle();
    return next.keyspace.charged_bytes();
  }
  uint64_t CopySome(uint64_t cursor, CompressedKeys& to) const {
    return keyspace.database(0).Scan(cursor, 10, [&](const ItemHead& item) {
      std::string buffer;
      to.keyspace.database(0).PutString(to.keyspace.Hash(item.key()), PayloadOf(item, buffer));
      to.CatchUp();
    });
  }

  static constexpr uint64_t kPages = 150;
};

TEST_CASE_FIXTURE(TemplatedKeys, "compressor: a restart finds prefixes that came one by one") {
  WriteByPrefix(60);
  CHECK(ChargeAfterRestart() < keyspace.charged_bytes() + keyspace.charged_bytes() / 16);
}

TEST_CASE_FIXTURE(TemplatedKeys, "compressor: renamed values are charged as after a restart") {
  constexpr uint64_t kPrefixes = 25;
  WriteByPrefix(kPrefixes);
  for (uint64_t number = 0; number < kPrefixes * kPages; ++number) {
    keyspace.database(0).Rename(keyspace.Hash(PageName(number / kPages, number % kPages)),
                                keyspace.Hash(NameOf(number)));
    CatchUp();
  }
  Idle();
  CHECK(Use(0).string() == PageOf(0));
  CHECK(ChargeAfterRestart() < keyspace.charged_bytes() + keyspace.charged_bytes() / 4);
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a value after a flush uses no older dictionary") {
  Fill();
  REQUIRE(!At(1).compressed().dictionary().empty());
  keyspace.ClearAll();
  keyspace.TakeGarbage();
  compressor.SetTerms({.is_forced = true, .now_ms = compressor.terms().now_ms});
  Put(1, TextOf(1));
  compressor.KeepUp();
  CHECK(At(1).compressed().dictionary().empty());
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a list of one long element keeps its encoding") {
  const std::string name = NameOf(0);
  Item* item = keyspace.database(0).Create(keyspace.Hash(name), Type::kList);
  keyspace.database(0).BeginChange(item, keyspace.Hash(name));
  item->list().PushBack(std::string(20'000, 'x'), {.list_block_bytes = 64 << 10});
  keyspace.database(0).EndChange(item, keyspace.Hash(name));
  Idle();
  CHECK(Use(0).list().packed());
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a size by contents is the same in every state") {
  Put(0, TextOf(0));
  Put(0, TextOf(0).substr(0, 600));  // It keeps the larger buffer.
  const size_t plain = BytesByContents(At(0));
  Idle();
  REQUIRE(At(0).is_compressed());
  CHECK(BytesByContents(At(0)) == plain);
  CHECK(BytesByContents(Use(0)) == plain);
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

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a batch undoes nothing that happened while it ran") {
  for (uint64_t number = 0; number < 5; ++number)
    Put(number, TextOf(number) + std::string(500, 'x'));
  Pass(1000);
  CompressionBatch batch;
  SUBCASE("with a queue") { terms.room = Compressor::Room::kShort; }
  SUBCASE("without one") { terms.room = Compressor::Room::kAmple; }
  while (compressor.Step(batch)) continue;
  REQUIRE(!batch.empty());
  Pass(1);
  const std::string other = TextOf(0) + std::string(500, 'y');
  Put(0, other);
  keyspace.database(0).Delete(keyspace.Hash(NameOf(1)));
  keyspace.database(0).WriteString(keyspace.Hash(NameOf(2)), 0, "changed");
  batch.Run();
  compressor.Install(batch);
  CHECK(keyspace.tally().compressed_keys == 2);
  CHECK(keyspace.size() == 4);
  CHECK(Use(0).string() == other);
  CHECK(Use(2).string().starts_with("changed"));
  CHECK(Use(3).string() == TextOf(3) + std::string(500, 'x'));
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: only a second read loads a value") {
  Fill();
  const uint64_t hash = keyspace.Hash(NameOf(1)).hash;
  CHECK(compressor.IsFirstRead(hash));
  CHECK(At(1).compressed().Expanded() == TextOf(1));
  CHECK(!compressor.IsFirstRead(hash));
  size_t loads = 0;
  for (uint64_t read = 0; read < 3 * kCount; ++read)
    loads += compressor.IsFirstRead(keyspace.Hash(NameOf(read % kCount)).hash) ? 0 : 1;
  CHECK(loads < kCount / 100);  // The reads of a scan are too far apart.
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a short string is compressed only for a fifth") {
  for (uint64_t number = 0; number < kCount; ++number) {
    const std::string text = TextOf(0).substr(0, 100) + std::to_string(number);
    Put(number, number % 2 == 0 ? text : TextOf(number, number).substr(0, 96));
    CatchUp();
  }
  Idle();
  CHECK(At(0).is_compressed());
  CHECK(5 * At(0).memory_bytes() <= 4 * At(0).loaded_bytes());
  CHECK(!At(1).is_compressed());
}

struct CachedKeys : CompressedKeys {
  CachedKeys() {
    terms.is_auto = true;
    Pass(1);
  }
  void Write(uint64_t number, const std::string& value) {
    Put(number, value);
    compressor.KeepUp();
  }
  void WriteAll() {
    for (uint64_t number = 0; number < kCount; ++number) Write(number, TextOf(number));
  }
};

TEST_CASE_FIXTURE(CachedKeys, "compressor: auto does nothing while there is room") {
  terms.room = Compressor::Room::kAmple;
  Pass(1);
  WriteAll();
  Idle();
  CHECK(keyspace.tally().queued_bytes == 0);
  CHECK(keyspace.tally().compressed_keys == 0);
  terms.room = Compressor::Room::kShort;
  Idle();
  CHECK(keyspace.tally().compressed_keys == kCount);
  CHECK(keyspace.tally().compressed_bytes < kCount * 900 / 4);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: with auto, writes leave the work to the background") {
  Idle();
  WriteAll();
  CHECK(keyspace.tally().compressed_keys == 0);
  CHECK(keyspace.tally().queued_bytes < keyspace.memory_bytes() / 16);
  Idle();
  CHECK(keyspace.tally().compressed_keys == kCount);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: with auto, writes compress above the bound") {
  terms.bytes_max = kCount * 900 * 3 / 4;
  Pass(1);
  WriteAll();
  CHECK(keyspace.charged_bytes() < terms.bytes_max + terms.bytes_max / 32);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: with auto, loading every value keeps the charge") {
  WriteAll();
  Idle();
  const size_t charged = keyspace.charged_bytes();
  for (uint64_t number = 0; number < kCount; ++number) Use(number);
  CHECK(keyspace.charged_bytes() <= charged + charged / 100);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: loads keep the charge while a dictionary is replaced") {
  WriteAll();
  Idle();
  compressor.dictionaries().Forget();
  const size_t charged = keyspace.charged_bytes();
  for (uint64_t number = 0; number < kCount; ++number) Use(number);
  CHECK(keyspace.charged_bytes() <= charged + charged / 20);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: with auto, a new prefix ends a value's old dictionary") {
  WriteAll();
  Idle();
  for (uint64_t number = 0; number < kCount; ++number) {
    keyspace.database(0).Rename(keyspace.Hash(NameOf(number)),
                                keyspace.Hash("new:" + NameOf(number)));
    compressor.KeepUp();
  }
  CHECK(keyspace.tally().compressed_keys == 0);
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: auto rarely tries a kind that does not shrink") {
  const auto disguised_noise = [](uint64_t number) {
    std::string noise = NoiseOf(number, 1000);
    return noise.replace(noise.size() - 16, 16, 16, ' ');  // A glance takes it for text.
  };
  for (uint64_t number = 0; number < kCount; ++number) Write(number, disguised_noise(number));
  Idle();
  const size_t before = keyspace.memory_bytes();
  for (uint64_t number = 0; number < 100; ++number) Write(number, disguised_noise(number + 1));
  CHECK(keyspace.memory_bytes() <= before + 100);  // Only a sample has entered the queue.
  for (uint64_t round = 0; round < 8; ++round) {
    WriteAll();
    Idle();
  }
  CHECK(keyspace.tally().compressed_keys == kCount);
}

TEST_CASE_FIXTURE(CachedKeys,
                  "compressor: auto leaves a large table plain, but not a cached page") {
  for (const uint64_t fields : {3, 300}) {
    const std::string name = NameOf(fields);
    Item* item = keyspace.database(0).Create(keyspace.Hash(name), Type::kHash);
    keyspace.database(0).BeginChange(item, keyspace.Hash(name));
    for (uint64_t field = 0; field < fields; ++field)
      item->hash().Set(NameOf(field), std::string(30'000 / fields, 'x'));
    keyspace.database(0).EndChange(item, keyspace.Hash(name));
  }
  Idle();
  CHECK(At(3).is_compressed());
  CHECK(!At(300).is_compressed());
}

TEST_CASE_FIXTURE(CachedKeys,
                  "compressor: a guess in another realm shrinks no more if it is right") {
  const auto bytes_of_guess = [this](uint64_t vocabulary) {
    const HashedKey key = keyspace.Hash("text:tenant:guess");
    keyspace.database(0).PutString(key, TextOf(1, vocabulary));
    Idle();
    return static_cast<double>(keyspace.database(0).Find(key)->memory_bytes());
  };
  WriteAll();
  Idle();
  REQUIRE(bytes_of_guess(0) < 0.6 * bytes_of_guess(1));
  Realms realms;
  realms.Add("text:tenant:", Realms::Access::kWhole);
  terms.realms = std::make_shared<const Realms>(realms);
  Pass(1);
  CHECK(bytes_of_guess(0) == bytes_of_guess(1));
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: values become plain once a user has partial access") {
  WriteAll();
  Idle();
  Realms realms;
  realms.Add("text:1", Realms::Access::kPartial);
  terms.realms = std::make_shared<const Realms>(realms);
  terms.room = Compressor::Room::kEnough;
  Idle();
  CHECK(!At(1).is_compressed());
  REQUIRE(At(2).is_compressed());
  keyspace.database(0).Rename(keyspace.Hash(NameOf(2)), keyspace.Hash(NameOf(1)));
  terms.room = Compressor::Room::kShort;
  Idle();
  CHECK(!At(1).is_compressed());
  terms.realms = std::make_shared<const Realms>();
  Idle();
  CHECK(keyspace.tally().compressed_keys == keyspace.size());
}

TEST_CASE_FIXTURE(CachedKeys, "compressor: a value that must grow waits for room without a sweep") {
  WriteAll();
  Idle();
  Realms realms;
  realms.Add("text:", Realms::Access::kPartial);
  terms.realms = std::make_shared<const Realms>(realms);
  terms.bytes_max = keyspace.charged_bytes() / 2;
  Pass(1000);
  for (size_t steps = 0; StepBackground(compressor); ++steps) REQUIRE(steps < 10 * kCount);
  CHECK(keyspace.tally().compressed_keys == kCount);
  terms.bytes_max = SIZE_MAX;
  Idle();
  CHECK(keyspace.tally().compressed_keys == 0);
}

TEST_CASE_FIXTURE(CompressedKeys, "compressor: a load makes room for a few late, large values") {
  constexpr size_t kBytes = 8 << 20;
  CompressingLoad bounded({.is_auto = true, .loaded_plain_bytes = kBytes});
  for (uint64_t number = 0; number < kCount + 50; ++number) {
    bounded.CatchUp(keyspace, static_cast<double>(number) / (kCount + 50));
    Put(number, number < kCount ? TextOf(number) : NoiseOf(number, 80'000));
  }
  CHECK(keyspace.memory_bytes() < kBytes + kBytes / 12);
}

TEST_CASE("realms: a key has its longest prefix, unless one has partial access") {
  Realms realms;
  for (const char* prefix : {"a", "a:1:", "a:2:", "b:x:y"})
    realms.Add(prefix, Realms::Access::kWhole);
  realms.Add("b:", Realms::Access::kPartial);
  CHECK(realms.Of("a:1:key") == "a:1:");
  CHECK(realms.Of("a:3:key") == "a");
  CHECK(realms.Of("c") == "");
  CHECK(realms.Of("") == "");
  CHECK(!realms.Of("b:x:y:key"));
  realms.Add("", Realms::Access::kPartial);
  CHECK(!realms.Of("a:1:key"));
}

TEST_CASE("compressor: with auto, a load compresses only what does not fit") {
  constexpr uint64_t kCount = CompressedKeys::kCount;
  const auto load_within = [](size_t bytes) {
    CompressedKeys next;
    CompressingLoad bounded({.is_auto = true, .loaded_plain_bytes = bytes});
    for (uint64_t number = 0; number < 4 * kCount; ++number) {
      bounded.CatchUp(next.keyspace, static_cast<double>(number) / (4 * kCount));
      next.Put(number, CompressedKeys::TextOf(number));
    }
    CHECK(next.keyspace.memory_bytes() < bytes + bytes / 12);
    return next.keyspace.tally().compressed_keys;
  };
  CHECK(load_within(30 << 20) == 0);
  CHECK(load_within(20 << 20) < 2 * kCount);
  CHECK(load_within(10 << 20) > 2 * kCount);
}

}  // namespace
}  // namespace storage
