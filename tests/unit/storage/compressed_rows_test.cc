#include "storage/checkpoint/compressed_rows.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <string>

#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/checkpoint/tiering/placing_writer.h"
#include "storage/keyspace/digest.h"
#include "storage/types/hash.h"
#include "tests/harness/seed.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/unit/storage/compressor_steps.h"

namespace storage {
namespace {

struct SavedKeys {
  static constexpr size_t kCount = 3000;

  // Strings and hashes that only a dictionary for their vocabulary makes much smaller.
  void Write(uint64_t vocabulary, size_t first = 0) {
    Database& database = keyspace.database(0);
    for (size_t number = first; number < kCount; ++number) {
      std::minstd_rand random(number + 1);
      std::string text;
      while (text.size() < 900)
        text += std::to_string((random() % 200 + 1 + 1000 * vocabulary) * 0x9e3779b97f4a7c15);
      const std::string name = "text:" + std::to_string(number);
      const HashedKey key = keyspace.Hash(name);
      if (number % 2 == 0) {
        database.SetExpiry(database.PutString(key, text), key, 5000);
        continue;
      }
      database.Delete(key);
      Item* const item = database.Create(key, Type::kHash);
      database.BeginChange(item, key);
      item->hash().Set("field", text, kDefaultThresholds);
      database.EndChange(item, key);
    }
  }
  void Compress() {
    for (int second = 0; second < 3; ++second) {
      now_ms += 1000;
      compressor.SetTerms({.now_ms = now_ms});
      RunBackground(compressor);
    }
  }
  // As CheckpointSaver does it.
  void Save() {
    using enum CheckpointStore::Kind;
    const TierPlan plan = keyspace.tier().Plan({});
    const auto capture = Capture::Begin(keyspace, plan.wants_full, &plan);
    const auto writer = store->NewWriter(0, plan.wants_full ? kFull : kIncremental, plan).value();
    while (!capture->done()) REQUIRE(capture->Next(1 << 20).WriteTo(*writer));
    REQUIRE(writer->Finish({.snapshot = {}, .hash_seed = 7, .keys = keyspace.size()}));
    REQUIRE(writer->Ingest());
    capture->Succeed();
    keyspace.tier().set_stored_dictionary_bytes(writer->dictionary_bytes());
  }
  std::unique_ptr<Keyspace> Load(CheckpointReader& reader, bool compresses) const {
    auto loaded = std::make_unique<Keyspace>(7);
    if (compresses) Compressor::Start(*loaded);
    Loader loader(*loaded, reader.info().dictionaries);
    while (const std::optional<CheckpointRow> row = reader.Next().value())
      REQUIRE(loader.Add(*row));
    REQUIRE(Digest(*loaded) == Digest(keyspace));
    return loaded;
  }
  TierTally Restart(bool compresses = true) const {
    return Load(*store->NewSnapshotReader(0).value(), compresses)->tally();
  }
  CheckpointInfo Info() const { return *store->Info(0).value(); }

  sim::SimulatedDisk disk;
  std::unique_ptr<TieredStore> store =
      std::move(TieredStore::Open(std::make_unique<sim::MemoryStore>(), disk, "/c").value());
  Keyspace keyspace{7};
  Compressor& compressor = Compressor::Start(keyspace);
  uint64_t now_ms = 0;
};

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: a restart has the same values without compressing") {
  Write(0);
  SUBCASE("compressed before the first checkpoint") {}
  SUBCASE("compressed after it") { Save(); }
  Compress();
  Save();
  CHECK(Restart().compressed_keys == kCount);
  CHECK(Restart().compressed_bytes == keyspace.tally().compressed_bytes);
  CHECK(Restart(/*compresses=*/false).compressed_keys == 0);
}

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: a backup's reader meets only plain values") {
  Write(0);
  Compress();
  Save();
  const auto reader = store->NewReader(0).value();
  CHECK(reader->info().dictionaries.empty());
  CHECK(Load(*reader, /*compresses=*/true)->tally().compressed_keys == 0);
}

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: compressing makes a running capture keep no copy") {
  Write(0);
  Save();
  const auto capture = Capture::Begin(keyspace, /*everything=*/true);
  Compress();
  CHECK(keyspace.tally().compressed_keys == kCount);
  CHECK(capture->preserved_bytes() == 0);
}

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: a row outlasts its dictionary in memory") {
  Write(0);
  Compress();
  Save();
  ItemHead& first = *keyspace.database(0).Find(keyspace.Hash("text:0"));
  REQUIRE(keyspace.tier().Load(0, first, kGrantedLoad, Urgency::kCommand));
  compressor.dictionaries().Forget();
  REQUIRE(compressor.dictionaries().InUse().empty());
  keyspace.tier().set_stored_dictionary_bytes(0);  // The next checkpoint is incremental.
  Write(1, /*first=*/1);
  Save();
  CHECK(Restart(/*compresses=*/false).compressed_keys == 0);
}

TEST_CASE_FIXTURE(SavedKeys,
                  "compressed rows: old dictionaries do not pile up, or outlast a flush") {
  for (uint64_t vocabulary = 0; vocabulary < 8; ++vocabulary) {
    Write(vocabulary, /*first=*/vocabulary);
    Compress();
    Save();
    CHECK(Restart().compressed_keys > kCount * 9 / 10);
    CHECK(BytesOf(Info().dictionaries) <= 4 * BytesOf(compressor.dictionaries().InUse()));
  }
  const StoredDictionaries flushed = Info().dictionaries;
  keyspace.ClearAll();
  Write(8);
  Compress();
  Save();
  for (const StoredDictionary& each : Info().dictionaries)
    CHECK(
        (each.content->empty() || !std::ranges::contains(flushed, each.id, &StoredDictionary::id)));
}

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: the info has its dictionaries beside a position") {
  Write(0);
  Compress();
  Save();
  CheckpointInfo info = Info();
  info.master_position = "a position";
  const CheckpointInfo decoded = DecodeCheckpointInfo(EncodeCheckpointInfo(info, false)).value();
  CHECK(decoded.master_position == info.master_position);
  CHECK(std::ranges::equal(decoded.dictionaries, info.dictionaries, {}, &StoredDictionary::id,
                           &StoredDictionary::id));
}

TEST_CASE_FIXTURE(SavedKeys, "compressed rows: a damaged row is refused") {
  std::mt19937_64 random(tests::Seed(1));
  Write(0);
  Compress();
  Save();
  const auto reader = store->NewSnapshotReader(0).value();
  for (int round = 0; round < 300; ++round) {
    CheckpointRow row = *reader->Next().value();
    REQUIRE(IsCompressedRow(row));
    std::string changed(row.value);
    changed[1 + random() % (changed.size() - 1)] ^= 1;
    if (round % 4 == 0) changed.resize(1 + random() % (changed.size() - 1));
    row.value = changed;
    Keyspace loaded(7);
    Compressor::Start(loaded);
    CHECK(!Loader(loaded, reader->info().dictionaries).Add(row));
    CHECK(!RowExpander(reader->info().dictionaries).MakePlain(row));
  }
}

}  // namespace
}  // namespace storage
