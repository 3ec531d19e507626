#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/partition/host_fixture.h"

// With appendonly no, a deposed leader has only its peers and the entries in memory.
namespace server {
namespace {

// Replicates writes to `followers`, then runs `last`, which reaches no follower. Returns the
// contents before that write.
std::vector<std::string> RunAhead(HostFixture& fixture, const std::vector<raft::NodeId>& followers,
                                  std::vector<std::string> last) {
  fixture.Lead();
  fixture.Submit({"set", "other", "kept"});
  for (const char* value : {"1", "2", "3"}) {
    fixture.Submit({"set", "key", value});
    fixture.host->Flush();
    for (const raft::NodeId follower : followers) fixture.Acknowledge(follower);
    fixture.At(fixture.now_ms + 60);
  }
  std::vector<std::string> committed = Dump(fixture.host->keyspace());
  fixture.Submit(std::move(last));
  fixture.host->Flush();
  return committed;
}

}  // namespace

TEST_CASE("host: a deposed leader without a log is lost if it cannot take back a flush") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"flushall"});
  REQUIRE(fixture.owner.lost.empty());
  fixture.BeDeposed();
  REQUIRE(fixture.owner.lost.size() == 1);
  CHECK(fixture.owner.lost[0] == "has to run entry 1, which is neither in memory nor in a log");
}

TEST_CASE("host: a deposed leader without a log runs again what is in memory for a follower") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  const std::vector<std::string> committed = RunAhead(fixture, {2}, {"flushall"});
  REQUIRE(Dump(fixture.host->keyspace()) != committed);
  fixture.BeDeposed();
  CHECK(fixture.owner.lost.empty());
  CHECK(fixture.host->state().executed() == fixture.host->partition().commit());
  CHECK(Dump(fixture.host->keyspace()) == committed);
}

TEST_CASE(
    "host: a deposed leader takes no key of another log, and serves no read without its keys") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  const std::vector<std::string> committed = RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  const auto answer = [&](raft::Term term) {
    const KeysRequest request = fixture.keys_messages.back().request.value();
    REQUIRE(request.keys.size() == 1);
    const ValuePart part{.key = request.keys[0], .bytes = {'\0', '3'}, .is_last = true};
    const KeysPiece piece{request.transfer, 0, term, request.index, {part}, true};
    fixture.host->OnKeysMessage(NodeOf(2), base::EncodeFields(KeysMessage{.piece = piece}));
    fixture.At(fixture.now_ms + 30);
  };
  const auto may_read = [&] {
    return fixture.host->partition().Admit(*FindCommand("get"), /*stale=*/true, fixture.now_ms) ==
           Admission::kYes;
  };
  answer(fixture.term() - 1);
  CHECK_FALSE(may_read());
  answer(fixture.term());
  CHECK(may_read());
  CHECK(Dump(fixture.host->keyspace()) == committed);
  CHECK(fixture.owner.lost.empty());
}

TEST_CASE("host: a leader deletes the missing keys that no peer has, and keeps the others") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  fixture.transport.sent.clear();
  fixture.Lead();
  REQUIRE(fixture.host->state().IsLeader());
  REQUIRE_FALSE(fixture.host->partition().serving());
  for (int i = 0; i < 1000 && !fixture.host->partition().serving(); ++i) {
    fixture.At(fixture.now_ms + 50);
    // After a handover that has failed, it must be elected again.
    fixture.From(2, raft::VoteReply{.term = fixture.term(), .granted = true});
    fixture.Acknowledge();
  }
  REQUIRE(fixture.host->partition().serving());
  CHECK_FALSE(fixture.transport.Of<raft::TimeoutNow>().empty());  // The follower may be complete.
  const storage::Keyspace& keyspace = fixture.host->keyspace();
  CHECK(keyspace.size() == 1);
  CHECK(keyspace.database(0).Find(keyspace.Hash("other")) != nullptr);
  const raft::Entry* last = fixture.host->core().log().Find(fixture.last().index);
  REQUIRE(last != nullptr);
  CHECK(last->payload->ends_with("$3\r\ndel\r\n$3\r\nkey\r\n"));
  CHECK(fixture.owner.errors == "deletes the keys that no replica has sent keys=1");
}

TEST_CASE("host: keys that make each other missing are asked for together") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  for (int round = 0; round < 5 && fixture.host->replica().incomplete(); ++round) {
    const KeysRequest request = fixture.keys_messages.back().request.value();
    EffectBatch batch;  // The leader runs this before each request arrives.
    const std::string_view copy[] = {"copy", "key", "other", "replace"};
    batch.AddCommand(0, copy, 0);
    const raft::Index index = fixture.last().index + 1;
    raft::Append append{.term = fixture.term(), .prev = fixture.last(), .commit = index};
    append.entries.push_back({append.term, index, raft::EntryKind::kCommands,
                              std::make_shared<const std::string>(batch.Take())});
    KeysPiece piece{request.transfer, 0, append.term, index, {}, true};
    for (const TransferredKey& key : request.keys)
      piece.parts.push_back({.key = key, .bytes = {'\0', '3'}, .is_last = true});
    fixture.host->OnKeysMessage(NodeOf(2), base::EncodeFields(KeysMessage{.piece = piece}));
    fixture.From(2, append);
  }
  CHECK_FALSE(fixture.host->replica().rebuilding());
  CHECK(fixture.host->keyspace().size() == 2);
}

TEST_CASE("host: a deposed leader keeps its data although a missing key's slot leaves") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  const KeysRequest request = fixture.keys_messages.back().request.value();
  const std::string edit = base::EncodeFields(
      SlotEdit{.kind = SlotEdit::Kind::kLeave,
               .record = {.epoch = 1, .foreign = "0-16383", .tallies = {{.keys = 2}}}});
  const std::string_view marker[] = {kSlotsMarker, edit};
  EffectBatch batch;
  batch.AddCommand(kMarkerDatabase, marker, 0);
  const raft::Index index = fixture.last().index + 1;
  raft::Append append{.term = fixture.term(), .prev = fixture.last(), .commit = index};
  append.entries.push_back({append.term, index, raft::EntryKind::kCommands,
                            std::make_shared<const std::string>(batch.Take())});
  const ValuePart part{.key = request.keys[0], .bytes = {'\0', '3'}, .is_last = true};
  const KeysPiece piece{request.transfer, 0, append.term, index, {part}, true};
  fixture.host->OnKeysMessage(NodeOf(2), base::EncodeFields(KeysMessage{.piece = piece}));
  fixture.From(2, append);
  CHECK_FALSE(fixture.host->replica().rebuilding());
  CHECK(fixture.host->keyspace().size() == 2);
  CHECK(fixture.host->keyspace().database(0).foreign().keys == 2);
}

TEST_CASE("host: a deposed leader takes back that slots have left") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  const std::vector<std::string> committed = RunAhead(fixture, {2, 3}, {"get", "key"});
  fixture.host->partition().slots().Log(
      {.kind = SlotEdit::Kind::kLeave,
       .record = {.epoch = 1, .foreign = "0-16383", .tallies = {{.keys = 2}}}});
  fixture.host->Flush();
  REQUIRE(fixture.host->keyspace().IsForeign("key"));
  fixture.BeDeposed();
  REQUIRE(fixture.owner.lost.empty());
  CHECK_FALSE(fixture.host->replica().rebuilding());
  CHECK_FALSE(fixture.host->keyspace().IsForeign("key"));
  CHECK(fixture.host->keyspace().database(storage::kLedgerDatabase).size() == 0);
  CHECK(Dump(fixture.host->keyspace()) == committed);
}

TEST_CASE("host: a deposed leader takes back an arriving key, but not a piece of a value") {
  for (const KeyChange::Kind kind : {KeyChange::Kind::kPut, KeyChange::Kind::kPiece}) {
    sim::MemoryStore store;
    HostFixture fixture({1, 2, 3}, false, &store);
    RunAhead(fixture, {2, 3}, {"get", "key"});
    SlotEditor& slots = fixture.host->partition().slots();
    slots.Log({.kind = SlotEdit::Kind::kRecount, .record = {.foreign = "0-16383", .arriving = 1}});
    fixture.host->Flush();
    fixture.Acknowledge(2);
    slots.Log({.kind = SlotEdit::Kind::kRecord,
               .record = {.foreign = "0-16383", .arriving = 1, .chunks = 1},
               .changes = {{.kind = kind, .key = "new", .data = {{'\0', '3'}}}}});
    fixture.host->Flush();
    fixture.BeDeposed();
    if (kind == KeyChange::Kind::kPiece) {
      CHECK(fixture.owner.lost.size() == 1);
      continue;
    }
    REQUIRE(fixture.owner.lost.empty());
    CHECK(fixture.host->state().slot_record().arriving == 1);
    CHECK(fixture.host->state().slot_record().chunks == 0);
    CHECK(fixture.host->keyspace().database(0).foreign().keys == 2);
    CHECK(fixture.keys_messages.back().request.value().keys.at(0).name == "new");
  }
}

TEST_CASE("host: a deposed leader keeps its data although a move changes a missing key") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  const KeysRequest request = fixture.keys_messages.back().request.value();
  const KeyChange change{
      .kind = KeyChange::Kind::kEffect, .key = "key", .data = {"append", "key", "0"}};
  EffectBatch batch;
  for (const SlotEdit& edit :
       {SlotEdit{.kind = SlotEdit::Kind::kRecount, .record = {.foreign = "0-16383", .arriving = 1}},
        SlotEdit{.changes = {change}}}) {
    const std::string encoded = base::EncodeFields(edit);
    const std::string_view marker[] = {kSlotsMarker, encoded};
    batch.AddCommand(kMarkerDatabase, marker, 0);
  }
  const raft::Index index = fixture.last().index + 1;
  raft::Append append{.term = fixture.term(), .prev = fixture.last(), .commit = index};
  append.entries.push_back({append.term, index, raft::EntryKind::kCommands,
                            std::make_shared<const std::string>(batch.Take())});
  const ValuePart part{.key = request.keys[0], .bytes = {'\0', '3', '0'}, .is_last = true};
  const KeysPiece piece{request.transfer, 0, append.term, index, {part}, true};
  fixture.host->OnKeysMessage(NodeOf(2), base::EncodeFields(KeysMessage{.piece = piece}));
  fixture.From(2, append);
  REQUIRE(fixture.owner.lost.empty());
  CHECK_FALSE(fixture.host->replica().rebuilding());
  storage::Keyspace& keyspace = fixture.host->keyspace();
  CHECK(keyspace.database(0).FindLoaded(keyspace.Hash("key"))->string() == "30");
  CHECK(keyspace.database(0).foreign().keys == 2);
}

TEST_CASE("host: a transfer of keys that always breaks off is given up") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  for (int i = 0; i < 200 && fixture.host->replica().incomplete(); ++i) {
    const KeysRequest request = fixture.keys_messages.back().request.value();
    KeysPiece piece{.transfer = request.transfer, .sequence = request.sequence};
    if (request.sequence == 0) {
      piece.term = fixture.term();
      piece.index = request.index;
      piece.parts.push_back({.key = request.keys[0], .value_size = 100, .bytes = {'\0', '3'}});
    }
    fixture.host->OnKeysMessage(NodeOf(2), base::EncodeFields(KeysMessage{.piece = piece}));
    fixture.host->Flush();
  }
  CHECK_FALSE(fixture.host->replica().incomplete());
}

TEST_CASE("host: a follower whose leader never sends its keys falls back to a rebuild") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3}, {"set", "key", "lost"});
  fixture.BeDeposed();
  for (int i = 0; i < 2000 && fixture.host->replica().incomplete(); ++i) {
    fixture.At(fixture.now_ms + 50);
    fixture.From(2, raft::Heartbeat{.term = fixture.term(), .commit = fixture.last().index});
  }
  CHECK_FALSE(fixture.host->replica().incomplete());
  CHECK(fixture.host->replica().rebuilding());
}

TEST_CASE("host: a restored leader without a log sends a snapshot that its entries continue") {
  sim::MemoryStore store;
  auto writer = store.NewWriter(0, storage::CheckpointStore::Kind::kFull);
  // A sole voter starts from a checkpoint without a log, in the state of a restored replica.
  REQUIRE((*writer)->Finish({.snapshot = {.last = {1, 5}, .configuration = {{1}, {}, {}}}}));
  REQUIRE((*writer)->Ingest());
  HostFixture fixture({1}, false, &store);
  fixture.At(10);
  fixture.Submit({"set", "key", "value"});
  fixture.host->Flush();
  const raft::Index released = fixture.last().index;
  REQUIRE(fixture.host->partition().ProposeConfiguration({{1}, {}, {2}}));
  const raft::Core& core = fixture.host->core();

  for (int i = 0; i < 20 && fixture.transport.Of<raft::SnapshotChunk>().empty(); ++i) {
    fixture.From(2, raft::HeartbeatReply{.term = fixture.term()});
    const raft::Index prev = core.followers()[0].next - 1;
    fixture.From(2, raft::AppendReply{.term = fixture.term(), .rejected = true, .prev = prev});
    fixture.At(fixture.now_ms + 10);
    fixture.host->checkpoints().Advance(1 << 20);
    fixture.executor.RunAll();
  }
  const auto chunks = fixture.transport.Of<raft::SnapshotChunk>();
  REQUIRE_FALSE(chunks.empty());
  CHECK(chunks[0].info.last.index >= released);
}

}  // namespace server
