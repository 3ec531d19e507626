#include "storage/keyspace/defragmenter.h"

#include <doctest/doctest.h>

#include <random>
#include <set>
#include <string>

#include "storage/checkpoint/capture.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/undo_log.h"
#include "storage/types/collections.h"
#include "storage/types/stream.h"
#include "tests/harness/seed.h"

namespace storage {
namespace {

constexpr auto kEverything = [](const void*) { return true; };

void AddElement(Item& item, uint64_t number) {
  const std::string text = number % 7 == 0 ? std::to_string(number) : "m" + std::to_string(number);
  const std::string_view pair[] = {"field", text};
  if (item.type() == Type::kList) item.list().PushBack(text + std::string(40, 'x'));
  if (item.type() == Type::kSet) item.set().Add(text);
  if (item.type() == Type::kSortedSet)
    item.sorted_set().Set(text, static_cast<double>(number % 50));
  if (item.type() == Type::kStream) item.stream().Append({item.stream().last_id().ms + 1, 0}, pair);
  if (item.type() != Type::kHash) return;
  item.hash().Set(text, text);
  if (number % 11 == 0) item.hash().SetDeadline(text, 1000);
}

void RemoveElement(Item& item, uint64_t number) {
  const std::string text = "m" + std::to_string(number);
  if (item.type() == Type::kList) item.list().PopFront();
  if (item.type() == Type::kSet) item.set().Remove(text);
  if (item.type() == Type::kSortedSet) item.sorted_set().Remove(text);
  if (item.type() == Type::kHash) item.hash().Delete(text);
}

// The first keys are large collections. The change depends only on `seed` and the contents.
void ChangeSomeKey(Keyspace& keyspace, uint64_t seed) {
  constexpr Type kTypes[] = {Type::kList, Type::kSet, Type::kSortedSet, Type::kHash, Type::kStream};
  std::minstd_rand random(static_cast<uint32_t>(seed));
  const uint64_t number = random() % 8 == 0 ? random() % 5 : random() % 1500;
  const std::string name = "key" + std::to_string(number);
  const HashedKey key = keyspace.Hash(name);
  Database& database = keyspace.database(number % 9 == 8 ? 3 : 0);
  Item* item = database.FindLoaded(key);
  if (item != nullptr && random() % 200 < (number < 5 ? 1 : 40)) {
    database.Delete(key);
    return;
  }
  if (number >= 5 && random() % 2 == 0) {
    item = database.PutString(key, std::string(random() % 900, 's'));
  } else {
    if (item == nullptr || item->type() == Type::kString)
      item = database.Replace(key, kTypes[random() % 100 == 0 ? random() % 5 : number % 5]);
    database.BeginChange(item, key);
    for (int i = number < 5 ? 30 : 1; i > 0; --i) AddElement(*item, random() % 4000);
    if (item->value_size() > 2) RemoveElement(*item, random() % 4000);
    database.EndChange(item, key);
  }
  if (random() % 3 == 0) item = database.SetExpiry(item, key, 5000);
  if (random() % 3 == 0) database.Annotate(item, key, {.tags = Tags("\3tag")});
}

void WalkAll(Keyspace& keyspace, Mover& mover) {
  for (Defragmenter walk; walk.Step(keyspace, mover);) {
  }
}

// The keys that the tables of deadlines and the index of tags lead to.
std::multiset<std::string> IndexedKeys(const Database& database) {
  std::multiset<std::string> keys;
  const auto add = [&keys](const ItemHead& item) { keys.emplace(item.key()); };
  database.ScanExpiring(0, SIZE_MAX / 16, add);
  database.ScanExpiringHashes(0, SIZE_MAX / 16, add);
  database.ScanTagged("tag", 0, [&](const ItemHead& item) {
    add(item);
    return true;
  });
  return keys;
}

TEST_CASE("defragmenter: a keyspace that moves between its changes equals one that does not") {
  std::mt19937_64 random(tests::Seed(1));
  Keyspace moved(1);
  Keyspace still(1);
  Mover mover(kEverything);
  Defragmenter walk;
  int passes = 0;
  for (int i = 0; i < 8000; ++i) {
    const uint64_t seed = random();
    ChangeSomeKey(moved, seed);
    ChangeSomeKey(still, seed);
    if (walk.Step(moved, mover)) continue;
    walk = {};
    ++passes;
  }
  CHECK(passes > 3);
  CHECK(Digest(moved) == Digest(still));
  CHECK(moved.memory_bytes() == still.memory_bytes());
  CHECK(IndexedKeys(moved.database(0)) == IndexedKeys(still.database(0)));
}

TEST_CASE("defragmenter: a pass offers every member of a large collection, in small steps") {
  constexpr uint64_t kMembers = 5000;
  for (const Type type : {Type::kSet, Type::kSortedSet, Type::kHash}) {
    Keyspace keyspace(1);
    const HashedKey key = keyspace.Hash("large");
    Item* item = keyspace.database(0).Create(key, type);
    keyspace.database(0).BeginChange(item, key);
    for (uint64_t i = 0; i < kMembers; ++i) AddElement(*item, i);
    keyspace.database(0).EndChange(item, key);
    const KeyspaceDigest before = Digest(keyspace);
    Mover mover(kEverything);
    uint64_t hits = 0;
    for (Defragmenter walk; walk.Step(keyspace, mover); hits = mover.counts().hits)
      REQUIRE(mover.counts().hits - hits < 100);
    CHECK(hits > kMembers);
    CHECK(mover.counts().key_hits == 1);
    CHECK(Digest(keyspace) == before);
  }
}

TEST_CASE("defragmenter: the groups of a stream move, and pending entries keep their owners") {
  Keyspace keyspace(1);
  const HashedKey key = keyspace.Hash("stream");
  Item* item = keyspace.database(0).Create(key, Type::kStream);
  keyspace.database(0).BeginChange(item, key);
  Stream& stream = item->stream();
  const auto name_of = [](uint64_t number) { return std::string(1 + number % 3 * 10, 'n'); };
  for (uint64_t id = 1; id <= 90; ++id) AddElement(*item, id);
  for (uint64_t number = 0; number < 3; ++number) {
    StreamGroup& group = *stream.AddGroup(name_of(number));
    for (uint64_t id = 1; id < 90; ++id) {
      NamedConsumer& consumer = group.FindOrAddConsumer(name_of(id));
      group.SetTimes(consumer, {.seen_ms = 7, .active_ms = 5});
      group.SetPending({.id = {id, 0}, .delivered_ms = 5, .deliveries = 1, .consumer = &consumer});
    }
    group.Release({90, 0}, 1);
  }
  keyspace.database(0).EndChange(item, key);
  const KeyspaceDigest digest = Digest(keyspace);
  const size_t bytes = stream.memory_bytes();
  const StreamGroup* group_before = stream.FindGroup("n");
  const NamedConsumer* consumer_before = stream.FindGroup("n")->FindConsumer("n");

  Mover mover(kEverything);
  WalkAll(keyspace, mover);
  CHECK(mover.counts().hits > 30);
  CHECK(stream.FindGroup("n") != group_before);
  CHECK(stream.FindGroup("n")->FindConsumer("n") != consumer_before);
  CHECK(Digest(keyspace) == digest);
  CHECK(stream.memory_bytes() == bytes);
  for (uint64_t number = 0; number < 3; ++number) {
    StreamGroup& group = *stream.FindGroup(name_of(number));
    CHECK(group.name() == name_of(number));
    CHECK(group.FindConsumer("n")->second.times().active_ms == 5);
    CHECK(group.FindPending({90, 0})->released());
    for (uint64_t id = 1; id < 90; ++id)
      REQUIRE(group.FindPending({id, 0})->consumer == group.FindConsumer(name_of(id)));
  }
}

TEST_CASE("defragmenter: a capture reads the same beside it, and the next finds no change") {
  const auto capture_bytes = [](bool moves) {
    Keyspace keyspace(1);
    for (uint64_t i = 1; i < 300; ++i) ChangeSomeKey(keyspace, i * 7919);
    keyspace.database(0).PutString(keyspace.Hash("large"), std::string(1 << 20, 'x'));
    Mover mover(kEverything);
    size_t bytes = 0;
    auto capture = Capture::Begin(keyspace, /*everything=*/true);
    while (!capture->done()) {
      bytes += capture->Next(16 << 10).bytes();
      if (moves) WalkAll(keyspace, mover);
    }
    capture->Succeed();
    capture.reset();
    if (moves) WalkAll(keyspace, mover);
    CHECK(Capture::Begin(keyspace, /*everything=*/false)->Next(SIZE_MAX).rows() == 0);
    return bytes;
  };
  CHECK(capture_bytes(true) == capture_bytes(false));
}

TEST_CASE("defragmenter: nothing moves under an undo log") {
  Keyspace keyspace(1);
  keyspace.database(0).PutString(keyspace.Hash("key"), "value");
  Mover mover(kEverything);
  UndoLog undo(keyspace);
  WalkAll(keyspace, mover);
  undo.Undo();
  CHECK(mover.counts().hits == 0);
}

}  // namespace
}  // namespace storage
