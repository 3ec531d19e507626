#include "storage/keyspace/frozen_value.h"

#include <doctest/doctest.h>

#include <list>
#include <string>

#include "base/mapped_bytes.h"
#include "storage/keyspace/defragmenter.h"
#include "storage/keyspace/digest_walk.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_builder.h"
#include "storage/types/collections.h"
#include "storage/types/mover.h"
#include "tests/harness/seed.h"
#include "tests/unit/storage/stream_changes.h"

namespace storage::frozen_test {
namespace {

constexpr Type kTypes[] = {Type::kString,    Type::kList, Type::kSet,
                           Type::kSortedSet, Type::kHash, Type::kStream};

std::string BytesOf(const Item& item) {
  std::string bytes;
  EncodeValue(item, bytes);
  return bytes;
}

void ChangeList(List& list, Chance& chance, bool grows) {
  const Thresholds limits{.list_block_bytes = 100};
  const size_t size = list.size();
  const size_t index = chance.OneIn(3) ? chance.Below(2) * size : chance.Below(size + 1);
  if (size == 0 || (grows && !chance.OneIn(4)))
    return list.InsertBefore(index, chance.Element(300), limits);
  if (chance.OneIn(2)) return list.Replace(std::min(index, size - 1), chance.Element(300), limits);
  const size_t first = std::min(index, size - 1);
  if (IntegerBuffer digits; chance.OneIn(4)) {
    list.EraseEqual({&first, 1}, std::string(*list.At(first, digits)));
  } else {
    list.Erase(first, chance.OneIn(grows ? 50 : 4) ? chance.Below(60) : 1);
  }
  list.PackIfSmall(limits);
}

void ChangeMembers(Item& item, Chance& chance, bool grows) {
  std::string member = chance.Element(1000);
  const bool adds = item.value_size() == 0 || chance.OneIn(6) != grows;
  const bool is_known = item.value_size() > 0 && (!adds || chance.OneIn(4));
  if (item.type() == Type::kSet) {
    IntegerBuffer digits;
    adds ? item.set().Add(member) : item.set().Remove(item.set().Random(chance.Bits(), digits));
  } else if (item.type() == Type::kSortedSet) {
    SortedSet& set = item.sorted_set();
    if (!adds && chance.OneIn(grows ? 200 : 20)) {
      const size_t first = set.RandomRank(chance.Bits());
      return set.RemoveRanks(first, 1 + chance.Below(set.size() - first));
    }
    if (is_known) {
      const size_t rank = set.RandomRank(chance.Bits());
      set.ForRange(rank, rank, false,
                   [&](std::string_view name, double) { return member.assign(name).empty(); });
    }
    adds ? set.Set(member, static_cast<double>(chance.Below(4))) : set.Remove(member);
  } else {
    Hash& hash = item.hash();
    if (is_known)
      hash.Random(chance.Bits(), [&](std::string_view name, std::string_view) { member = name; });
    adds ? hash.Set(member, chance.Element(99)) : hash.Delete(member);
    if (adds && grows && chance.OneIn(2))
      hash.SetDeadline(member, static_cast<int64_t>(chance.Below(9)));
  }
}

void ChangeStream(Stream& stream, Chance& chance) {
  if (chance.OneIn(6)) return ChangeProducers(stream, chance);
  if (chance.OneIn(2)) return ChangeGroup(stream, chance);
  ChangeEntries(stream, chance, {.block_entries = 4});
}

void ChangeValue(Keyspace& keyspace, std::string_view name, Type type, Chance& chance,
                 uint64_t count, bool grows) {
  Database& database = keyspace.database(0);
  const HashedKey key = keyspace.Hash(name);
  for (; count > 0; --count) {
    Item* item = database.FindLoaded(key);
    if (type == Type::kString) {
      const size_t size = item != nullptr ? item->value_size() : 0;
      database.WriteString(key, chance.OneIn(3) ? size + 9 : chance.Below(size + 1),
                           chance.Element(300));
      continue;
    }
    if (item == nullptr) item = database.Create(key, type);
    database.BeginChange(item, key);
    if (type == Type::kList) {
      ChangeList(item->list(), chance, grows);
    } else if (type == Type::kStream) {
      ChangeStream(item->stream(), chance);
    } else {
      ChangeMembers(*item, chance, grows);
    }
    database.EndChange(item, key);
  }
}

// Freezes an item, and compares what it reads with the item at that time.
class Reading {
 public:
  Reading(Keyspace& keyspace, const Item& item)
      : key_(item.key()),
        expected_(BytesOf(item)),
        expected_digest_(Digest(0, item)),
        value_(FrozenValue::Freeze(keyspace, item)),
        digest_(FrozenDigest::Freeze(keyspace, 0, item)),
        builder_(1, EncodedSizeIfKnown(item)) {}

  bool Step(size_t bytes_max) {
    std::string piece;
    const bool ended = value_->Encode(bytes_max, piece);
    REQUIRE(piece.size() <= bytes_max);
    REQUIRE(builder_.Add(piece));
    bytes_ += piece;
    const std::optional<KeyspaceDigest> digest = digest_->Step(bytes_max);
    if (!ended || !digest) return false;
    REQUIRE(*digest == expected_digest_);
    const ItemPtr item = builder_.Finish(key_).value();
    REQUIRE(Digest(0, *item) == expected_digest_);
    if (item->type() != Type::kSet && item->type() != Type::kHash) REQUIRE((bytes_ == expected_));
    return true;
  }
  void Finish() { REQUIRE(Step(SIZE_MAX)); }
  size_t preserved_bytes() const { return value_->preserved_bytes(); }

 private:
  std::string key_;
  std::string expected_;
  KeyspaceDigest expected_digest_;
  std::unique_ptr<FrozenValue> value_;
  std::unique_ptr<FrozenDigest> digest_;
  ValueBuilder builder_;
  std::string bytes_;
};

void ChangeKey(Keyspace& keyspace, Item* item, Chance& chance) {
  Database& database = keyspace.database(0);
  const HashedKey key = keyspace.Hash("key");
  switch (chance.Below(8)) {
    case 0:
      return static_cast<void>(database.Delete(key));
    case 1:
      if (chance.OneIn(2)) database.Rename(key, keyspace.Hash("other"));
      return keyspace.ClearAll();
    case 2:
      keyspace.Clear(1);
      return database.MoveTo(keyspace.database(1), key);
    case 3:
      if (item->type() == Type::kString)
        database.PutString(key, std::string(item->value_size(), 'n'));
      return;
    case 4:
      return static_cast<void>(
          database.SetExpiry(item, key, 1 + static_cast<int64_t>(chance.Below(9))));
    case 5:
      return database.Rename(key, keyspace.Hash("other"));
    default:
      const auto all = [](const void*) { return true; };
      Mover mover(all);
      for (Defragmenter defragmenter; defragmenter.Step(keyspace, mover);) continue;
  }
}

TEST_CASE("frozen value: reads the value as it was, whatever happens to it") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (const Type type : kTypes) {
    CAPTURE(type);
    Keyspace keyspace(chance.Bits());
    std::list<Reading> readings;
    std::unique_ptr<UndoLog> undo;
    for (int round = 0; round < 600; ++round) {
      const uint64_t count = chance.Below(chance.OneIn(12) ? 700 : 8);
      ChangeValue(keyspace, "key", type, chance, count, !chance.OneIn(3));
      if (Item* item = keyspace.database(0).FindLoaded(keyspace.Hash("key"))) {
        if (chance.OneIn(10)) readings.emplace_back(keyspace, *item);
        if (chance.OneIn(20)) ChangeKey(keyspace, item, chance);
      }
      if (undo && chance.OneIn(5)) undo->Undo();
      if (chance.OneIn(9)) undo = undo ? nullptr : std::make_unique<UndoLog>(keyspace);
      keyspace.TakeGarbage();
      readings.remove_if([&](Reading& reading) {
        return chance.OneIn(300) || reading.Step(1 + chance.Below(400));
      });
    }
    for (Reading& reading : readings) reading.Finish();
    size_t bytes = 0;
    keyspace.database(0).Scan(0, SIZE_MAX,
                              [&](const ItemHead& item) { bytes += item.memory_bytes(); });
    CHECK(bytes == keyspace.database(0).item_bytes());
  }
}

TEST_CASE("frozen value: a write preserves its element, and not its block") {
  constexpr size_t kElements = 5000;
  constexpr size_t kWrites = 50;
  const std::string text(100, 'x');
  for (const Type type : {Type::kList, Type::kHash, Type::kStream}) {
    Keyspace keyspace(1);
    Item& item = *keyspace.database(0).Create(keyspace.Hash("key"), type);
    for (size_t i = 1; i <= kElements; ++i) {
      if (type == Type::kList) item.list().PushBack(text);
      if (type == Type::kHash) item.hash().Set(std::to_string(i), text);
      if (type == Type::kStream) Append(item.stream(), {i, 0}, {"f", text});
    }
    Reading reading(keyspace, item);
    for (size_t i = 1; i < kElements; i += kElements / kWrites) {
      if (type == Type::kList) item.list().Replace(i, std::string(400, 'y'));
      if (type == Type::kHash) item.hash().Set(std::to_string(i), "y");
      if (type == Type::kStream) item.stream().Erase({i, 0});
    }
    CHECK(reading.preserved_bytes() < kWrites * 300);
    reading.Finish();
  }
}

TEST_CASE("frozen value: a flush keeps only the value, and the end of the keyspace loses it") {
  auto keyspace = std::make_unique<Keyspace>(1);
  const auto freeze = [&] {
    return FrozenValue::Freeze(
        *keyspace, *keyspace->database(0).PutString(keyspace->Hash("key"), std::string(999, 'x')));
  };
  auto value = freeze();
  keyspace->ClearAll();
  CHECK(keyspace->TakeGarbage() != nullptr);
  CHECK(value->preserved_bytes() > 999);
  value = freeze();
  CHECK(keyspace->TakeGarbage() != nullptr);
  keyspace->LoseReaders();
  CHECK(value->lost());
  value = freeze();
  keyspace.reset();
  CHECK(value->lost());
}

TEST_CASE("frozen value: a huge string grows by little, also under a reader and an undo log") {
  constexpr size_t kSize = kHeapStringBytesMax + 100;
  Keyspace keyspace(1);
  Database& database = keyspace.database(0);
  const HashedKey key = keyspace.Hash("key");
  const size_t bytes = database.WriteString(key, kSize - 1, "a")->memory_bytes();
  CHECK(bytes < kSize + kSize / 16);
  const KeyspaceDigest digest = Digest(keyspace);
  DigestWalk walk(
      keyspace, 1, [](std::string_view) { return 0; }, base::kUnlimitedMemory);
  walk.Step(kLargeValueBytes);
  CHECK_FALSE(walk.done());
  Reading reading(keyspace, *database.FindLoaded(key));
  database.WriteString(key, kSize / 2, "b");
  CHECK(reading.preserved_bytes() < 128);
  UndoLog undo(keyspace);
  const size_t growth = ItemFactory::GrowthBytes(database.FindLoaded(key), kSize + 900'000);
  CHECK(database.WriteString(key, kSize - 100'000, std::string(1'000'000, 'c'))->memory_bytes() ==
        bytes + growth);
  undo.Undo();
  const std::string_view padded = database.WriteString(key, kSize + 2'000'000, "d")->string();
  CHECK(padded.find_first_not_of('\0', kSize) == padded.size() - 1);
  reading.Finish();
  walk.Step(SIZE_MAX);
  CHECK(walk.digests().front() == digest);
}

std::unique_ptr<Keyspace> ReloadLedger(const Keyspace& keyspace, uint64_t seed) {
  auto loaded = std::make_unique<Keyspace>(seed);
  keyspace.database(kLedgerDatabase).Scan(0, SIZE_MAX, [&](const ItemHead& item) {
    REQUIRE(StagedValue::OwnsKey(item.key()));
    REQUIRE_FALSE(item.expires());
    loaded->database(kLedgerDatabase)
        .Insert(loaded->Hash(item.key()),
                DecodeValue(item.key(), BytesOf(item.loaded()), seed).value().release());
  });
  return loaded;
}

// Stages the item on one replica that freezes its ledger, and on one that restarts.
void CheckStaging(const Item& item, Chance& chance) {
  const std::string bytes = BytesOf(item);
  Keyspace keyspace(1);
  StagedValue staged(keyspace, "name");
  staged.Begin(chance.OneIn(2) ? bytes.size() : 0);
  std::unique_ptr<Keyspace> restarted = ReloadLedger(keyspace, 2);
  std::list<Reading> readings;
  while (staged.added_bytes() < bytes.size()) {
    const std::string piece =
        bytes.substr(staged.added_bytes(), chance.Below(3 + bytes.size() / 6));
    REQUIRE(staged.Add(piece));
    REQUIRE(StagedValue(*restarted, "name").Add(piece));
    restarted = ReloadLedger(*restarted, chance.Bits());
    REQUIRE(Digest(keyspace) == Digest(*restarted));
    keyspace.database(kLedgerDatabase).Scan(0, SIZE_MAX, [&](const ItemHead& part) {
      readings.emplace_back(keyspace, part.loaded());
    });
    readings.remove_if([&](Reading& reading) { return reading.Step(1 + bytes.size() / 20); });
  }
  CHECK(StagedValue::Names(keyspace) == std::vector<std::string>{"name"});
  for (Keyspace* each : {&keyspace, restarted.get()}) {
    each->database(0).Insert(each->Hash("key"),
                             StagedValue(*each, "name").Take("key").value().release());
    CHECK(Digest(*each) == Digest(0, item));
  }
  if (item.type() != Type::kFamily) ChangeValue(keyspace, "key", item.type(), chance, 50, false);
  keyspace.ClearAll();
  keyspace.TakeGarbage();
  for (Reading& reading : readings) reading.Finish();
}

TEST_CASE("staged value: survives a restart after any piece, and can be taken while it is frozen") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (const Type type : kTypes) {
    for (const uint64_t count : {1U, 20U, 900U}) {
      CAPTURE(type);
      Keyspace source(3);
      const HashedKey key = source.Hash("key");
      while (source.size() == 0) ChangeValue(source, "key", type, chance, count, true);
      const Item& item = *source.database(0).SetExpiry(source.database(0).FindLoaded(key), key, 7);
      CheckStaging(item, chance);
      const ItemPtr clone = CloneItem(item, "key", 4);
      CHECK(Digest(0, *clone) == Digest(0, item));
      CHECK(std::string_view(clone->encoding()) == item.encoding());
    }
  }
}

TEST_CASE("staged value: accepts exactly what DecodeValue does, and leaves nothing behind") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (const Type type : kTypes) {
    Keyspace keyspace(1);
    while (keyspace.size() == 0) ChangeValue(keyspace, "key", type, chance, 40, true);
    StagedValue staged(keyspace, "name");
    MutateAndDecode(BytesOf(keyspace.database(0).Random(0)->loaded()), seed,
                    [&](std::string_view bytes) {
                      staged.Begin(0);
                      const size_t cut = chance.Below(bytes.size() + 1);
                      const bool is_taken = staged.Add(bytes.substr(0, cut)) &&
                                            staged.Add(bytes.substr(cut)) && staged.Take("key");
                      REQUIRE(is_taken == DecodeValue("key", bytes, 1).has_value());
                      REQUIRE(keyspace.database(kLedgerDatabase).size() == 0);
                    });
  }
}

TEST_CASE("staged value: a digest reads it in slices, also after it is discarded") {
  Keyspace source(1);
  const std::string text(4 * kLargeValueBytes, 'x');
  Keyspace keyspace(2);
  StagedValue staged(keyspace, "name");
  staged.Begin(0);
  REQUIRE(staged.Add(BytesOf(*source.database(0).PutStringUntil(source.Hash("key"), text, 7))));
  const KeyspaceDigest digest = Digest(keyspace);
  DigestWalk walk(
      keyspace, 1, [](std::string_view) { return 0; }, base::kUnlimitedMemory);
  walk.Step(kLargeValueBytes);
  CHECK_FALSE(walk.done());
  staged.Discard(staged.Take("key").value());
  CHECK(keyspace.database(kLedgerDatabase).size() == 0);
  keyspace.TakeGarbage();
  walk.Step(SIZE_MAX);
  CHECK(walk.digests().front() == digest);
}

TEST_CASE("huge strings: deleted ones do not pile up until the garbage is taken") {
  Keyspace keyspace(1);
  const uint64_t before = base::MappedDataBytes();
  for (int i = 0; i < 5; ++i) {
    keyspace.database(0).WriteString(keyspace.Hash("key"), kHeapStringBytesMax, "a");
    keyspace.database(0).Delete(keyspace.Hash("key"));
  }
  CHECK(base::MappedDataBytes() - before < 2 * kHeapStringBytesMax);
  keyspace.TakeGarbage();
  CHECK(base::MappedDataBytes() == before);
}

}  // namespace
}  // namespace storage::frozen_test
