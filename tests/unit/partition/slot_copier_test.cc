// A target that applies the copier's changes has the source's keys, whatever clients write
// meanwhile.
#include "server/partition/host/slot_moves/slot_copier.h"

#include <optional>

#include "base/field_codec.h"
#include "server/partition/host/slot_moves/slot_receiver.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/value_codec.h"
#include "tests/harness/seed.h"
#include "tests/unit/commands/command_generator.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

using ChunkResult = SlotChunkReply::Status;

// Partition 0 of a map in which half of the slots are about to come to it.
struct MoveTarget : HostFixture {
  MoveTarget() {
    discovery::PartitionMap map(2);
    move = map.Plan(1, 0, slots);
    host->SetMap(map);
    Lead();
  }
  ChunkResult Receive(SlotChunk chunk) {
    chunk.move = move;
    std::string reply;
    ReceiveChunk(host->partition(), std::move(chunk), reply,
                 [](const storage::Error& error) { FAIL(error.what); });
    for (int slice = 0; slice < 3; ++slice) Acknowledge();
    return base::DecodeFields<SlotChunkReply>(reply.substr(1)).value().status;
  }
  const discovery::SlotSet slots{discovery::kSlots / 2, discovery::kSlots - 1};
  discovery::SlotEpoch move = 0;
};

storage::KeyspaceDigest DigestOfSlots(HostFixture& fixture, const discovery::SlotSet& slots) {
  return Digest(fixture.host->keyspace(), [&slots](std::string_view key) {
    return slots.ContainsKey(key) && key != kSlotRecordKey && key != kSlotPiecesKey &&
           !storage::StagedValue::OwnsKey(key);
  });
}

KeyChange PutOfA() {
  storage::Keyspace keyspace(0);
  KeyChange change{.kind = KeyChange::Kind::kPut, .key = "a", .data = {""}};
  storage::EncodeValue(*keyspace.database(0).PutString(keyspace.Hash("a"), "v"), change.data[0]);
  return change;
}

TEST_CASE("slot copier: the target ends with the source's keys, whatever is written meanwhile") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Generator generator(seed);
  HostFixture source;
  source.Lead();
  MoveTarget target;
  Words written;
  const auto write = [&] {
    written = generator.Next(static_cast<int64_t>(source.now_ms));
    if (written[0] != "swapdb") source.Submit(written);
    if (generator.Below(2) == 0) source.At(source.now_ms + generator.Below(30));
    source.Acknowledge();
  };
  size_t effects = 0;
  for (uint64_t attempt = 1; attempt <= 40; ++attempt) {
    const SlotChunk begin{.attempt = attempt, .replaces = attempt - 1};
    for (int i = 0; i < 100 && target.Receive(begin) != ChunkResult::kStored; ++i) continue;
    SlotCopier copier(source.host->partition(), {target.slots},
                      {.slice_bytes = 64,
                       .large_bytes = generator.Below(60),
                       .piece_bytes_min = generator.Below(150)});
    for (uint64_t number = 1; number < 50 || !copier.has_walked() || copier.backlog() > 0;
         ++number) {
      for (size_t i = number < 50 ? generator.Below(4) : 0; i > 0; --i) write();
      const std::vector<KeyChange> changes = copier.Next(/*walks=*/true);
      effects += std::ranges::count(changes, KeyChange::Kind::kEffect, &KeyChange::kind);
      REQUIRE(target.Receive({.attempt = attempt, .number = number, .changes = changes}) ==
              ChunkResult::kStored);
      if (!copier.has_walked() || copier.backlog() > 0) continue;
      CAPTURE(Joined(written));
      REQUIRE(DigestOfSlots(target, target.slots) == DigestOfSlots(source, target.slots));
      for (const int database : target.host->keyspace().databases_in_use()) {
        const storage::Database& arrived = target.host->keyspace().database(database);
        REQUIRE(arrived.foreign().keys == arrived.size() - arrived.hidden_size());
      }
    }
  }
  CHECK(effects > 0);
}

TEST_CASE("slot copier: a large value is not copied again for a moved element or a read") {
  HostFixture source;
  source.Lead();
  const std::string large(100, 'x');
  source.Submit({"rpush", "{a}list", large, "1", "2", "3"});
  source.Submit({"sadd", "{a}set", large, "1"});
  SlotCopier copier(source.host->partition(), {discovery::SlotSet::All()}, {.large_bytes = 50});
  copier.Next(/*walks=*/true);
  for (const Words& command :
       {Words{"lmove", "{a}list", "{a}active", "right", "left"},
        Words{"rpoplpush", "{a}active", "{a}list"}, Words{"rpoplpush", "{a}list", "{a}list"},
        Words{"smove", "{a}set", "{a}other", "1"}, Words{"sunionstore", "{a}union", "{a}set"}}) {
    CAPTURE(Joined(command));
    source.Submit(command);
    source.Acknowledge();
    const std::vector<KeyChange> changes = copier.Next(/*walks=*/true);
    CHECK_FALSE(changes.empty());
    for (const KeyChange& change : changes) {
      if (change.key == "{a}list" || change.key == "{a}set")
        CHECK(change.kind == KeyChange::Kind::kEffect);
    }
  }
}

TEST_CASE("slot copier: a flush of copied keys is passed on, and a swap breaks the sequence") {
  HostFixture source;
  source.Lead();
  source.Submit({"flushdb"});
  SlotCopier copier(source.host->partition(), {discovery::SlotSet::All()}, {});
  source.Submit({"set", "a", "1"});
  source.Submit({"flushdb"});
  source.Submit({"set", "a", "2"});
  CHECK(copier.Next(/*walks=*/true).size() == 1);
  CHECK_FALSE(copier.broken());
  CHECK_FALSE(copier.has_flushed());
  source.Submit({"flushdb"});
  std::vector<KeyChange> unconfirmed;
  copier.AddFlushes(unconfirmed);
  REQUIRE(unconfirmed.size() == 1);
  CHECK(unconfirmed[0].kind == KeyChange::Kind::kFlushed);
  CHECK_FALSE(copier.broken());
  source.Submit({"swapdb", "1", "2"});
  CHECK(copier.broken());
}

TEST_CASE("slot copier: changes that nobody takes need a bounded memory") {
  HostFixture source;
  source.Lead();
  source.Submit({"set", "large", std::string(100, 'x')});
  SlotCopier copier(source.host->partition(), {discovery::SlotSet::All()},
                    {.large_bytes = 50, .effect_bytes_max = 200, .changed_keys_max = 10});
  copier.Next(/*walks=*/true);
  for (int i = 0; i < 100; ++i) {
    source.Submit({"append", "large", "y"});
    source.Acknowledge();
  }
  CHECK(copier.backlog() < 10);
  CHECK_FALSE(copier.broken());
  for (int i = 0; i < 20; ++i) source.Submit({"set", std::to_string(i), "v"});
  CHECK(copier.broken());
}

TEST_CASE("slot copier: the effects that have waited for a value follow a few at a time") {
  HostFixture source;
  source.Lead();
  source.Submit({"set", "a", std::string(400'000, 'x')});
  SlotCopier copier(source.host->partition(), {discovery::SlotSet::All()}, {.slice_bytes = 4096});
  int written = 0;
  int64_t passed = 0;
  int paced_chunks = 0;
  for (int chunk = 0; chunk < 200 && (!copier.has_walked() || copier.backlog() > 0); ++chunk) {
    const std::vector<KeyChange> changes = copier.Next(/*walks=*/true);
    const auto effects = std::ranges::count(changes, KeyChange::Kind::kEffect, &KeyChange::kind);
    REQUIRE(effects <= 40);
    passed += effects;
    paced_chunks += copier.is_paced() ? 1 : 0;
    if (copier.has_walked() && copier.backlog() == 0) break;
    for (int i = 0; i < 10; ++i, ++written) source.Submit({"append", "a", "y"});
    source.Acknowledge();
  }
  CHECK(paced_chunks > 1);
  CHECK(passed == written);
}

TEST_CASE("slot copier: a value under constant writes is copied once, in small pieces") {
  HostFixture source;
  source.Lead();
  MoveTarget target;
  target.Receive({.attempt = 5});
  auto writer = [&, count = 0](int field) mutable {
    source.Submit({"hset", "a", std::to_string(field), std::to_string(++count).append(200, '.')});
    source.Acknowledge();
  };
  for (int field = 0; field < 2000; ++field) writer(field);
  SlotCopier copier(source.host->partition(), {target.slots},
                    {.slice_bytes = 4096, .effect_bytes_max = 100'000});
  int64_t copies = 0;
  int holds = 0;
  for (uint64_t number = 1; !copier.has_walked() || copier.backlog() > 0; ++number) {
    for (int i = 0; i < 50 && copier.KeysToHold().empty(); ++i) writer(i);
    holds += copier.KeysToHold().empty() ? 0 : 1;
    const std::vector<KeyChange> changes = copier.Next(/*walks=*/true);
    copies += std::ranges::count(changes, KeyChange::Kind::kBegin, &KeyChange::kind);
    for (const KeyChange& change : changes) REQUIRE(change.bytes() < 100'000);
    REQUIRE(target.Receive({.attempt = 5, .number = number, .changes = changes}) ==
            ChunkResult::kStored);
    REQUIRE(copies == 1);
  }
  CHECK(holds > 0);
  CHECK(DigestOfSlots(target, target.slots) == DigestOfSlots(source, target.slots));
}

TEST_CASE("slot receiver: a chunk waits until all replicas can hold it") {
  MoveTarget target;
  target.Receive({.attempt = 5});
  const SlotChunk chunk{.attempt = 5, .number = 1, .changes = {PutOfA()}};
  target.owner.room = 1;
  CHECK(target.Receive(chunk) == ChunkResult::kNoRoom);
  CHECK(target.host->keyspace().size() == 0);
  target.owner.room = UINT64_MAX;
  CHECK(target.Receive(chunk) == ChunkResult::kStored);
}

TEST_CASE("slot receiver: a string needs room only for its next piece") {
  MoveTarget target;
  target.Receive({.attempt = 5});
  target.owner.room = 1000;  // A full cache evicts only for what has arrived.
  const KeyChange begin{.kind = KeyChange::Kind::kBegin, .key = "a", .data = {"100000000"}};
  CHECK(target.Receive({.attempt = 5, .number = 1, .changes = {begin}}) == ChunkResult::kStored);
}

TEST_CASE("slot receiver: a repeated chunk is stored once, and a deposed source has no effect") {
  MoveTarget target;
  CHECK(target.Receive({.attempt = 5}) == ChunkResult::kStored);
  CHECK(target.Receive({.attempt = 5, .number = 1, .changes = {PutOfA()}}) == ChunkResult::kStored);
  CHECK(target.Receive({.attempt = 5, .number = 1, .changes = {{.key = "a"}}}) ==
        ChunkResult::kStored);
  CHECK(target.Receive({.attempt = 5}) == ChunkResult::kStored);
  CHECK(target.Receive({.attempt = 3}) == ChunkResult::kStartAgain);
  CHECK(target.Receive({.attempt = 3, .number = 2}) == ChunkResult::kStartAgain);
  CHECK(target.Receive({.attempt = 5, .number = 3}) == ChunkResult::kStartAgain);
  CHECK(target.host->keyspace().size() == 1);

  CHECK(target.Receive({.attempt = 7, .replaces = 5}) == ChunkResult::kNotYet);
  CHECK(target.Receive({.attempt = 7, .replaces = 5}) == ChunkResult::kStored);
  CHECK(target.host->keyspace().size() == 0);
}

TEST_CASE("slot receiver: a flush or a malformed change ends the attempt") {
  MoveTarget target;
  target.Receive({.attempt = 5});
  target.Receive({.attempt = 5, .number = 1, .changes = {PutOfA()}});
  SlotChunk next{.attempt = 5, .number = 2};
  SUBCASE("flush") { target.Submit({"flushall"}); }
  SUBCASE("no value") {
    next.changes = {{.kind = KeyChange::Kind::kPut, .key = "a", .data = {""}}};
  }
  SUBCASE("an own key") { next.changes = {{.key = "b"}}; }
  CHECK(target.Receive(next) == ChunkResult::kStartAgain);
}

TEST_CASE("slot receiver: only the watches of the newest last chunk continue") {
  MoveTarget target;
  Watches& watches = target.host->partition().watches();
  target.Receive({.attempt = 5});
  target.Receive(
      {.attempt = 5, .number = 1, .is_last = true, .watches = {{0, "a", 11}, {0, "{a}2", 12}}});
  target.Receive({.attempt = 5, .number = 2, .is_last = true, .watches = {{0, "a", 11}}});
  CHECK(watches.IsUnchanged(0, "a", 11));
  CHECK_FALSE(watches.IsUnchanged(0, "{a}2", 12));
}

TEST_CASE("slot keeper: a target that has lost the end of a move drops its beginning") {
  MoveTarget target;
  target.Submit({"set", "b", "own"});
  target.Receive({.attempt = 5});
  bool is_last = false;
  SUBCASE("complete") { is_last = true; }
  SUBCASE("incomplete") {}
  target.Receive({.attempt = 5, .number = 1, .is_last = is_last, .changes = {PutOfA()}});
  discovery::PartitionMap map = target.host->state().map();
  map.Complete(target.move);
  target.host->SetMap(map);
  CHECK_FALSE(target.host->state().in_step());
  for (int slice = 0; slice < 3; ++slice) target.Acknowledge();
  CHECK(target.host->state().in_step());
  CHECK(target.host->keyspace().database(0).Visible().keys == (is_last ? 2 : 1));
  CHECK(target.host->slots().idle());
}

}  // namespace
}  // namespace server
