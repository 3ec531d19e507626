#include "storage/keyspace/tiering/value_tier.h"

#include <doctest/doctest.h>

#include <memory>
#include <random>
#include <string>
#include <vector>

#include "storage/checkpoint/tiering/placing_writer.h"
#include "storage/checkpoint/tiering/spill.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/digest_walk.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/undo_log.h"
#include "storage/types/collections.h"
#include "tests/harness/seed.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"

namespace storage {
namespace {

// Reads arrive when the test says so.
class SlowReader final : public ValueReader {
 public:
  void Start(std::shared_ptr<ValueRead> read, Urgency /*urgency*/) override {
    reads_.push_back(std::move(read));
  }
  void Deliver() {
    ReadValues(reads_);
    for (const auto& read : std::exchange(reads_, {})) read->has_arrived = true;
  }

 private:
  std::vector<std::shared_ptr<ValueRead>> reads_;
};

struct Tiered {
  bool is_saving() const { return capture != nullptr; }

  void BeginSave(bool places = true, std::set<uint32_t> emptied = {}) {
    TierPlan plan = keyspace->tier().Plan({.places = places});
    plan.emptied.merge(emptied);
    capture = Capture::Begin(*keyspace, /*everything=*/false, &plan);
    writer = std::move(store->NewWriter(0, CheckpointStore::Kind::kIncremental, plan).value());
    info = {.snapshot = {}, .hash_seed = keyspace->hash_seed(), .keys = keyspace->size()};
  }
  // Returns true once the checkpoint is the current one.
  bool ContinueSave(size_t bytes) {
    REQUIRE(capture->Next(bytes).WriteTo(*writer));
    if (capture->done()) REQUIRE((writer->Finish(info) && writer->Ingest()));
    capture->Apply(writer->TakeRelocations());
    if (!capture->done()) return false;
    capture->Succeed();
    AbortSave();
    return true;
  }
  void AbortSave() {
    capture.reset();
    writer.reset();
    store->RemoveUnusedFiles();
  }
  void Save() {
    for (BeginSave(); !ContinueSave(1 << 20);) continue;
  }
  void Drop(size_t count = 1 << 20) const {
    std::vector<ValueTier::Candidate> sample;
    keyspace->tier().Sample(count, EvictionPolicy::Order::kRandom, sample);
    for (const ValueTier::Candidate& each : sample) ValueTier::Drop(each);
  }
  // With its values, as a snapshot has them, or with references.
  std::unique_ptr<Keyspace> Load(bool resolves) const {
    ValueFiles files;
    const auto reader = resolves ? store->NewReader(0) : store->NewReader(0, files);
    REQUIRE(reader);
    auto loaded = std::make_unique<Keyspace>((*reader)->info().hash_seed);
    for (const auto& [number, file] : files) loaded->tier().AddFile(file);
    if (keyspace->compressor() != nullptr) Compressor::Start(*loaded);
    Loader loader(*loaded, (*reader)->info().dictionaries);
    while (const std::optional<CheckpointRow> row = (*reader)->Next().value())
      REQUIRE(loader.Add(*row));
    return loaded;
  }
  Item* Put(const std::string& key, const std::string& value) const {
    return keyspace->database(0).PutString(keyspace->Hash(key), value);
  }
  Item& At(const std::string& key) const {
    return *keyspace->database(0).LookUp(keyspace->Hash(key)).item;
  }

  sim::SimulatedDisk disk;
  std::unique_ptr<TieredStore> store =
      std::move(TieredStore::Open(std::make_unique<sim::MemoryStore>(), disk, "/c").value());
  std::unique_ptr<Keyspace> keyspace = std::make_unique<Keyspace>(7);
  CheckpointInfo info;
  std::unique_ptr<PlacingWriter> writer;
  std::unique_ptr<Capture> capture;
};

std::string Noise(uint64_t seed, size_t size) {
  std::mt19937_64 random(seed);
  std::string bytes(size, 'x');
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

// The change depends only on `seed` and the contents. It loads only what it reads.
void ChangeAKey(Keyspace& keyspace, uint64_t seed) {
  if (Compressor* compressor = keyspace.compressor()) compressor->KeepUp();
  std::mt19937_64 random(seed);
  const int index = static_cast<int>(random() % 2);
  Database& database = keyspace.database(index);
  const std::string name = "key" + std::to_string(random() % 60);
  const std::string other = "key" + std::to_string(random() % 60);
  const HashedKey key = keyspace.Hash(name);
  const size_t size = random() % 50 == 0 ? (seed % 4 == 0 ? 1'300'000 : 300'000) : random() % 1500;
  const std::string text = random() % 2 == 0 ? Noise(seed, size) : std::string(size, 'a');
  Item* item = database.LookUp(key).item;
  const uint64_t kind = random() % 200;
  if (kind == 0) return keyspace.Clear(index);
  if (kind == 1) return keyspace.Swap(0, 1);
  if (kind < 60) return void(database.PutString(key, text, /*keep_expiry=*/kind % 2 == 0));
  if (item == nullptr) item = database.Create(key, kind % 2 == 0 ? Type::kHash : Type::kList);
  if (item->is_empty_collection() || kind < 130) {
    REQUIRE(keyspace.tier().Load(index, *item, storage::kGrantedLoad, storage::Urgency::kCommand));
    if (item->type() == Type::kString) return void(database.WriteString(key, random() % 900, "ab"));
    database.BeginChange(item, key);
    if (item->type() == Type::kList) item->list().PushBack(text, kDefaultThresholds);
    if (item->type() == Type::kHash) item->hash().Set(other, text, kDefaultThresholds);
    return database.EndChange(item, key);
  }
  if (kind < 145) return void(database.Delete(key));
  if (kind < 160) return database.Rename(key, keyspace.Hash(other));
  if (kind < 175) return void(database.SetExpiry(item, key, kind % 2 == 0 ? kNoExpiry : 5000));
  if (kind < 190) return void(database.Annotate(item, key, {.stale_ms = std::ssize(text)}));
  if (Database& target = keyspace.database(1 - index); target.Find(key) == nullptr)
    database.MoveTo(target, key);
}

void CheckTally(const Keyspace& keyspace) {
  TierTally sum;
  for (const int index : keyspace.databases_in_use()) {
    keyspace.database(index).Scan(0, SIZE_MAX, [&](const ItemHead& item) {
      sum.Add({.movable_bytes = IsMovable(item) ? item.value_bytes() : 0,
               .placed_bytes = item.is_placed() ? item.value_bytes() : 0,
               .cold_keys = item.is_cold() ? 1U : 0U,
               .record_bytes = item.location().size(),
               .bulky_bytes = !item.is_placed() && IsBulky(item) ? item.value_bytes() : 0,
               .compressed_bytes = item.is_compressed() ? item.value_bytes() : 0});
    });
  }
  REQUIRE(sum.movable_bytes == keyspace.tally().movable_bytes);
  REQUIRE(sum.placed_bytes == keyspace.tally().placed_bytes);
  REQUIRE(sum.bulky_bytes == keyspace.tally().bulky_bytes);
  REQUIRE(sum.compressed_bytes == keyspace.tally().compressed_bytes);
  REQUIRE(sum.cold_keys == keyspace.tally().cold_keys);
  REQUIRE(sum.record_bytes == keyspace.tally().record_bytes);
}

TEST_CASE("value tier: a keyspace whose values leave memory equals one that keeps them") {
  std::mt19937_64 random(tests::Seed(1));
  Tiered tiered;
  Keyspace plain(7);
  KeyspaceDigest captured;
  size_t cold_keys = 0;
  Compressor* compressor = nullptr;
  CompressionBatch batch;
  SUBCASE("plain") {}
  SUBCASE("compressed") { compressor = &Compressor::Start(*tiered.keyspace); }
  for (uint64_t step = 0; step < 6000; ++step) {
    if (compressor != nullptr) {
      compressor->SetTerms({.is_forced = step / 500 % 2 == 0, .now_ms = step, .idle_ms = 3});
      if (random() % 4 == 0) {  // Until then, the keys change while the batch waits.
        batch.Run();
        compressor->Install(batch);
      }
      for (uint64_t i = random() % 8; i > 0; --i) compressor->Step(batch);
    }
    const uint64_t seed = random();
    ChangeAKey(plain, seed);
    ChangeAKey(*tiered.keyspace, seed);
    if (random() % 10 == 0) {
      UndoLog undo(*tiered.keyspace);
      for (uint64_t i = random() % 20; i > 0; --i) ChangeAKey(*tiered.keyspace, random());
      undo.Undo();
    }
    if (random() % 5 == 0) tiered.Drop(random() % 30);
    if (!tiered.is_saving() && random() % 10 == 0) {
      tiered.BeginSave(/*places=*/random() % 8 != 0);
      captured = Digest(plain);
    } else if (tiered.is_saving() && random() % 100 == 0) {
      tiered.AbortSave();
    } else if (tiered.is_saving() && tiered.ContinueSave(random() % 20'000 + 1)) {
      REQUIRE(Digest(*tiered.Load(/*resolves=*/random() % 2 == 0)) == captured);
      REQUIRE(Digest(*tiered.keyspace) == Digest(plain));
      CheckTally(*tiered.keyspace);
      cold_keys += tiered.keyspace->tally().cold_keys;
    }
  }
  tiered.AbortSave();
  CHECK(cold_keys > 500);
  if (compressor == nullptr) return;
  compressor->SetTerms({.expands = true});
  while (compressor->Step(batch)) continue;
  Compressor::StopIfExpanded(*tiered.keyspace);
  CHECK(tiered.keyspace->compressor() == nullptr);  // So no sum has drifted.
  CHECK(Digest(*tiered.keyspace) == Digest(plain));
}

TEST_CASE("value tier: a read that arrives after a write or a deletion does not undo it") {
  Tiered tiered;
  SlowReader reader;
  tiered.keyspace->set_value_reader(&reader);
  ValueTier& tier = tiered.keyspace->tier();
  tiered.Put("key", Noise(1, 1000));
  tiered.Save();
  tiered.Drop();
  const ValueHandle old = tier.Fetch(tiered.At("key"), Urgency::kCommand);
  CHECK(tier.Fetch(tiered.At("key"), Urgency::kCommand) == old);
  SUBCASE("written") {}
  SUBCASE("deleted first") { tiered.keyspace->database(0).Delete(tiered.keyspace->Hash("key")); }
  tiered.Put("key", Noise(2, 1000));
  tiered.Save();
  tiered.Drop();
  reader.Deliver();

  CHECK(!tier.IsAtHand(tiered.At("key")));
  REQUIRE(tier.Load(0, tiered.At("key"), storage::kGrantedLoad, storage::Urgency::kCommand));
  CHECK(tiered.At("key").string() == Noise(2, 1000));
}

TEST_CASE("value tier: a value that leaves memory survives a power loss") {
  Tiered tiered;
  for (int i = 0; i < 1500; ++i) tiered.Put(std::to_string(i), Noise(i, 4000));
  const KeyspaceDigest all = Digest(*tiered.keyspace);
  for (tiered.BeginSave(); tiered.keyspace->tally().placed_bytes == 0;)
    REQUIRE(!tiered.ContinueSave(100'000));
  tiered.Drop();
  tiered.AbortSave();
  tiered.disk.Crash();

  CHECK(tiered.keyspace->tally().cold_keys > 500);
  CHECK(Digest(*tiered.keyspace) == all);
}

TEST_CASE(
    "value tier: overwrites keep the files small, and write each value less than three times") {
  constexpr int kKeys = 4000;
  constexpr int kRounds = 150;
  constexpr int kWritesPerRound = 100;
  std::mt19937_64 random(tests::Seed(1));
  Tiered tiered;
  for (int i = 0; i < kKeys; ++i) {
    tiered.Put(std::to_string(i), Noise(random(), 2000));
    if (i % kWritesPerRound == 0) tiered.Save();
  }
  const uint64_t before = tiered.store->disk()->written_bytes;
  for (int round = 0; round < kRounds; ++round) {
    for (int i = 0; i < kWritesPerRound; ++i)
      tiered.Put(std::to_string(random() % kKeys), Noise(random(), 2000));
    tiered.Save();
    tiered.Drop();
    REQUIRE(tiered.store->disk()->file_bytes < kKeys * 2000 * 3 / 2);
  }
  CHECK(tiered.store->disk()->written_bytes - before < 3 * kRounds * kWritesPerRound * 2000);

  tiered.keyspace->ClearAll();
  CHECK(tiered.keyspace->tier().HasGarbage(/*places=*/true));
  tiered.Save();
  CHECK(tiered.disk.Paths().empty());
}

TEST_CASE("value tier: a damaged record is an error for its key only") {
  Tiered tiered;
  for (int i = 0; i < 10; ++i) tiered.Put(std::to_string(i), Noise(i, 1000));
  tiered.Save();
  tiered.Drop();
  const std::string path = tiered.disk.Paths().at(0);
  std::string bytes = tiered.disk.Bytes(path);
  bytes[tiered.At("3").location().offset + 500] ^= 1;
  tiered.disk.SetBytes(path, bytes);

  ValueTier& tier = tiered.keyspace->tier();
  for (int i = 0; i < 10; ++i)
    CHECK(tier.Load(0, tiered.At(std::to_string(i)), storage::kGrantedLoad,
                    storage::Urgency::kCommand)
              .has_value() == (i != 3));
  CHECK(tiered.At("3").is_cold());
  CHECK(tier.TakeFailedFiles().size() == 1);
}

TEST_CASE("value tier: lost and unreadable keys stay so in checkpoints and snapshots") {
  Tiered tiered;
  for (const char* key : {"changed", "damaged"}) tiered.Put(key, Noise(1, 1000));
  tiered.Save();
  tiered.Drop();
  const std::string path = tiered.disk.Paths().at(0);
  const std::string intact = tiered.disk.Bytes(path);
  tiered.disk.SetBytes(path, Noise(3, intact.size()));
  tiered.keyspace->tier().Lose(0, "changed", /*keeps_deadline=*/false);
  tiered.keyspace->tier().SetUnreadable(0, tiered.At("damaged"), true);
  tiered.Save();
  for (const bool resolves : {false, true})
    CHECK(tiered.Load(resolves)->database(0).unreadable_keys().size() == 2);

  tiered.disk.SetBytes(path, intact);
  tiered.keyspace = tiered.Load(/*resolves=*/false);
  CHECK(!tiered.keyspace->tier().Load(0, tiered.At("changed"), kGrantedLoad, Urgency::kCommand));
  CHECK(tiered.keyspace->tier().Load(0, tiered.At("damaged"), kGrantedLoad, Urgency::kCommand));
  CHECK(tiered.keyspace->tally().unreadable_keys == 1);
}

TEST_CASE("value tier: a record in blocks moves whole, and damage anywhere in it is found") {
  const std::string value = Noise(1, 3'000'000);
  Tiered tiered;
  tiered.Put("key", value);
  tiered.Save();
  tiered.Drop();
  const Location first = tiered.At("key").location();
  for (tiered.BeginSave(/*places=*/true, /*emptied=*/{first.file}); !tiered.ContinueSave(1 << 20);)
    continue;
  REQUIRE(tiered.At("key").location().id() != first.id());

  const std::string path = tiered.disk.Paths().back();
  const std::string intact = tiered.disk.Bytes(path);
  for (const size_t at : {0, 2, 5, 9, 300'000, 2'999'999}) {
    std::string bytes = intact;
    bytes[at] ^= 1;
    tiered.disk.SetBytes(path, bytes);
    CHECK(!tiered.keyspace->tier().Read(tiered.At("key"), kGrantedLoad));
    CHECK(tiered.Load(/*resolves=*/true)->tally().unreadable_keys == 1);
  }
  tiered.disk.SetBytes(path, intact);
  CHECK((tiered.keyspace->tier().Read(tiered.At("key"), kGrantedLoad)->item->string() == value));
}

TEST_CASE("value tier: hot values that are overwritten cause no checkpoints of their own") {
  Tiered tiered;
  for (int i = 0; i < 4000; ++i) tiered.Put(std::to_string(i), Noise(i, 2000));
  tiered.Save();
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 400; ++i) tiered.Put(std::to_string(i), Noise(round, 2000));
    CHECK(!tiered.keyspace->tier().HasGarbage(/*places=*/true));
    tiered.Save();
  }
}

TEST_CASE("value tier: a keyspace that spills its values while it changes loses none") {
  std::mt19937_64 random(tests::Seed(1));
  Tiered tiered;
  Keyspace plain(7);
  for (int step = 0; step < 2000; ++step) {
    const uint64_t seed = random();
    ChangeAKey(plain, seed);
    ChangeAKey(*tiered.keyspace, seed);
    if (step % 100 != 0) continue;
    REQUIRE(SpillValues(*tiered.keyspace, *tiered.store, 0));
    REQUIRE(tiered.keyspace->tally().movable_bytes == 0);
  }
  tiered.Save();
  CHECK(Digest(*tiered.Load(/*resolves=*/true)) == Digest(plain));
}

TEST_CASE("value tier: a peer's row cannot refer to a value file") {
  Tiered tiered;
  tiered.Put("key", Noise(1, 1000));
  tiered.Save();
  std::string reference;
  EncodeRow(tiered.At("key"), reference);
  const auto writer = tiered.store->NewWriter(0, CheckpointStore::Kind::kFull);

  CHECK(!(*writer)->Put({.hash = 1, .key = "other", .value = reference}));
  CHECK(!DecodeValue("other", reference, 1));
}

TEST_CASE("value tier: a digest walk reads cold values as they were at its start") {
  Tiered tiered;
  SlowReader reader;
  tiered.keyspace->set_value_reader(&reader);
  for (int i = 0; i < 1000; ++i) tiered.Put(std::to_string(i), Noise(i, 1000));
  const KeyspaceDigest all = Digest(*tiered.keyspace);
  tiered.Save();
  tiered.Drop();

  DigestWalk walk(
      *tiered.keyspace, 1, [](std::string_view) { return size_t{0}; }, base::kUnlimitedMemory);
  for (int i = 0; !walk.done(); ++i) {
    REQUIRE(!walk.lost());
    const std::string key = std::to_string(i * 7 % 1000);
    walk.BeforeChange(0, tiered.keyspace->Hash(key));
    tiered.Put(key, "new");
    walk.Step(4000);
    if (i % 3 == 0) reader.Deliver();
  }
  CHECK(walk.digests().at(0) == all);
  CHECK(tiered.keyspace->tier().TakeCounts().blocking_reads == 0);
  CHECK(tiered.keyspace->tally().placed_bytes == 0);
}

TEST_CASE("value tier: the sizes of the slots do not grow with the ledger, at any rates") {
  const TierRates all_rates[] = {
      {},
      {.resident_share = 0, .memory_per_disk_byte = 0.001},
      {.resident_share = 0, .memory_per_disk_byte = 10},
      {.resident_share = 0, .memory_per_disk_byte = 0.001, .may_write = false}};
  for (const TierRates& rates : all_rates) {
    CAPTURE(rates.memory_per_disk_byte);
    CAPTURE(rates.may_write);
    Tiered tiered;
    Keyspace& keyspace = *tiered.keyspace;
    keyspace.set_rates(rates);
    for (int i = 0; i < 100; ++i) tiered.Put(std::to_string(i), Noise(i, 10'000));
    Database& ledger = keyspace.database(kLedgerDatabase);
    ledger.PutString(keyspace.Hash("record"), "small");
    const size_t charged = keyspace.charged_slot_bytes();
    const size_t full = keyspace.full_slot_bytes();

    ledger.PutString(keyspace.Hash("record"), std::string(2'000'000, 'x'));
    CHECK(keyspace.charged_slot_bytes() == charged);
    CHECK(keyspace.full_slot_bytes() == full);
    CHECK(keyspace.full_bytes() >= full + 2'000'000);
  }
}

}  // namespace
}  // namespace storage
