#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

raft::SnapshotChunk Whole(raft::Term term, raft::Position last) {
  raft::SnapshotChunk chunk;
  chunk.term = term;
  chunk.info = {last, {{1, 2, 3}, {}, {}}};
  chunk.done = true;
  return chunk;
}

// Returns a chunk of a snapshot that never ends.
raft::SnapshotChunk Piece(uint64_t transfer, uint64_t sequence) {
  raft::SnapshotChunk chunk = Whole(1, {1, 20});
  chunk.transfer = transfer;
  chunk.sequence = sequence;
  chunk.done = false;
  return chunk;
}

// A sole voter with one key, whose learner 2 needs a snapshot. Learner 3 stays silent.
struct SnapshotLeader {
  SnapshotLeader() {
    fixture.At(10);
    fixture.Submit({"set", "key", "value"});
    fixture.host->Flush();
    REQUIRE(fixture.host->partition().ProposeConfiguration({{1}, {}, {2, 3}}));
  }
  void Reject() {
    fixture.From(2, raft::HeartbeatReply{.term = fixture.term()});
    const raft::Index prev = fixture.host->core().followers()[0].next - 1;
    fixture.From(2, raft::AppendReply{.term = fixture.term(), .rejected = true, .prev = prev});
    fixture.At(fixture.now_ms + 10);
  }
  raft::SnapshotChunk AwaitSnapshot() {
    fixture.transport.sent.clear();
    for (int i = 0; i < 50 && fixture.transport.Of<raft::SnapshotChunk>().empty(); ++i) {
      Reject();
      fixture.host->checkpoints().Advance(1 << 20);
      fixture.executor.RunAll();
    }
    const auto chunks = fixture.transport.Of<raft::SnapshotChunk>();
    REQUIRE(chunks.size() == 1);
    return chunks[0];
  }
  void Refuse(const raft::SnapshotChunk& chunk) {
    fixture.From(
        2, raft::SnapshotReply{.term = chunk.term, .transfer = chunk.transfer, .accepted = false});
  }

  sim::MemoryStore store;
  HostFixture fixture{{1}, false, &store};
};

void LoseAllRows(sim::MemoryStore& store) {
  const auto writer = *store.NewWriter(0, storage::CheckpointStore::Kind::kFull);
  REQUIRE(writer->Finish(store.Find(0)->info));
  REQUIRE(writer->Ingest());
}

}  // namespace

TEST_CASE("host: a snapshot that is sent anew is taken from its beginning") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  const auto answer = [&](uint64_t transfer, uint64_t sequence) {
    fixture.transport.sent.clear();
    fixture.From(2, Piece(transfer, sequence));
    fixture.executor.RunAll();
    const auto answers = fixture.transport.Of<raft::SnapshotReply>();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].transfer == transfer);
    return answers[0];
  };
  for (uint64_t i = 0; i < 10; ++i) CHECK(answer(1, i).sequence == i + 1);

  // The link broke, and the leader cannot know what had arrived. It begins again with piece 0.
  for (uint64_t i = 0; i < 12; ++i) {
    CAPTURE(i);
    const raft::SnapshotReply taken = answer(2, i);
    CHECK(taken.accepted);
    CHECK(taken.sequence == i + 1);
  }

  // Late chunks from the broken link are refused and do not affect the new transfer.
  CHECK_FALSE(answer(1, 0).accepted);
  CHECK_FALSE(answer(1, 10).accepted);
  CHECK(answer(2, 12).accepted);
}

TEST_CASE("host: a piece of a snapshot that comes twice is answered twice, and written once") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  for (const uint64_t sequence : {0, 1, 1, 0}) {
    fixture.From(2, Piece(1, sequence));
    fixture.executor.RunAll();
  }
  const auto answers = fixture.transport.Of<raft::SnapshotReply>();
  REQUIRE(answers.size() == 4);
  CHECK(answers[2].accepted);
  CHECK(answers[2].sequence == 2);
  CHECK(answers[3].sequence == 2);
}

TEST_CASE("host: a transfer ends when the log continues, so that checkpoints can run") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  fixture.From(2, Piece(1, 0));
  fixture.executor.RunAll();
  fixture.From(
      2,
      raft::Append{.term = 1, .commit = 1, .entries = {{1, 1, raft::EntryKind::kNoop, nullptr}}});
  fixture.At(100);
  CHECK(fixture.host->checkpoints().Start());
  fixture.executor.RunAll();
}

TEST_CASE("host: a snapshot that lacks a chunk is refused") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  for (const uint64_t sequence : {0, 2}) {
    fixture.From(2, Piece(1, sequence));
    fixture.executor.RunAll();
  }
  const auto answers = fixture.transport.Of<raft::SnapshotReply>();
  REQUIRE(answers.size() == 2);
  CHECK(answers[0].accepted);
  CHECK_FALSE(answers[1].accepted);
}

TEST_CASE("host: a follower that waits for its disk keeps the transfer alive") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  fixture.From(2, Whole(1, {1, 20}));
  for (uint64_t ms = 500; ms < 8000; ms += 500) fixture.At(ms);
  const auto replies = fixture.transport.Of<raft::SnapshotReply>();
  REQUIRE(replies.size() >= 2);
  CHECK(replies.back().accepted);
  CHECK(replies.back().sequence == 0);
  fixture.executor.RunAll();
}

TEST_CASE("host: a follower stays in its term until it has installed an uncommitted snapshot") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  fixture.From(2, raft::Append{.term = 1, .prev = {1, 20}, .commit = 15});
  fixture.From(2, Whole(1, {1, 20}));
  fixture.From(3, raft::Heartbeat{.term = 2});
  CHECK(fixture.term() == 1);
  SUBCASE("it succeeds") {
    fixture.executor.RunAll();
    fixture.host->Flush();
    CHECK(fixture.host->partition().commit() == 20);
    fixture.From(3, raft::Heartbeat{.term = 2});
    CHECK(fixture.term() == 2);
  }
  SUBCASE("it fails") {
    store.fault = [](std::string_view operation) -> storage::Status {
      if (operation != "ingest") return {};
      return std::unexpected(storage::Error{storage::Code::kIo, "EIO"});
    };
    fixture.executor.RunAll();
    fixture.At(10);
    CHECK(fixture.owner.lost.size() == 1);
  }
}

TEST_CASE("host: a snapshot that is older than one being loaded does nothing") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  fixture.From(2, raft::Append{.term = 1, .prev = {1, 20}, .commit = 20});
  fixture.From(2, Whole(1, {1, 20}));
  fixture.executor.RunOne();  // Opens the file.
  fixture.executor.RunOne();  // Writes and ingests it.
  CHECK(store.Find(0)->info.snapshot.last.index == 20);
  CHECK(fixture.host->partition().commit() == 0);  // It is still to be loaded.

  // The leader resends the snapshot during loading. It gets no reply, which avoids a third
  // transfer.
  const size_t answers = fixture.transport.Of<raft::SnapshotReply>().size();
  raft::SnapshotChunk again = Whole(1, {1, 20});
  again.transfer = 2;
  fixture.From(2, again);
  CHECK(fixture.transport.Of<raft::SnapshotReply>().size() == answers);

  // A new leader, which cannot know that, has an older checkpoint.
  fixture.From(3, Whole(2, {1, 10}));
  fixture.executor.RunAll();
  fixture.host->Flush();
  CHECK(fixture.host->partition().commit() == 20);
  CHECK(fixture.host->state().executed() == 20);
  CHECK(store.Find(0)->info.snapshot.last.index == 20);
  CHECK_FALSE(fixture.transport.Of<raft::SnapshotReply>().back().accepted);

  // It is refused after the load too.
  fixture.From(3, Whole(2, {1, 10}));
  fixture.executor.RunAll();
  CHECK(store.Find(0)->info.snapshot.last.index == 20);
  CHECK_FALSE(fixture.transport.Of<raft::SnapshotReply>().back().accepted);

  // A newer snapshot is still accepted.
  fixture.From(3, Whole(2, {2, 30}));
  fixture.executor.RunAll();
  fixture.host->Flush();
  CHECK(fixture.host->state().executed() == 30);
  CHECK(store.Find(0)->info.snapshot.last.index == 30);
}

TEST_CASE("host: a snapshot of which the rest never comes stops no checkpoint for ever") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  raft::SnapshotChunk first = Whole(1, {1, 2});
  first.done = false;
  fixture.From(2, first);
  fixture.executor.RunAll();
  fixture.At(20);
  CHECK_FALSE(fixture.host->checkpoints().Start());

  // Another leader has those entries, and sends them.
  raft::Append append{.term = 2, .prev = {}, .commit = 3};
  for (raft::Index index = 1; index <= 3; ++index) append.entries.push_back({1, index, {}, {}});
  fixture.From(3, append);
  fixture.At(40);
  CHECK(fixture.host->partition().commit() == 3);
  CHECK(fixture.host->checkpoints().Start());
}

TEST_CASE("host: a snapshot whose leader is gone stops no checkpoint for ever") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  fixture.From(2, Piece(1, 0));
  fixture.executor.RunAll();
  while (fixture.now_ms < 20'000) {
    fixture.At(fixture.now_ms + 50);
    fixture.From(2, raft::Heartbeat{.term = 1});
  }
  CHECK_FALSE(fixture.host->checkpoints().CanStart());  // The transfer may only be slow.
  while (fixture.now_ms < 40'000) fixture.At(fixture.now_ms + 50);
  CHECK(fixture.host->checkpoints().CanStart());
}

TEST_CASE("host: the end of one snapshot does not end the next, however slow the disk is") {
  SnapshotLeader leader;
  HostFixture& fixture = leader.fixture;
  leader.Refuse(leader.AwaitSnapshot());
  // The executor runs nothing until the next transfer has begun.
  for (const raft::Configuration& members :
       {raft::Configuration{{1}, {}, {3}}, {{1}, {}, {2, 3}}}) {
    REQUIRE(fixture.host->partition().ProposeConfiguration(members));
    fixture.At(fixture.now_ms + 10);
  }
  leader.Reject();
  REQUIRE(fixture.host->core().followers()[0].state == raft::Progress::State::kSnapshot);
  CHECK(leader.AwaitSnapshot().transfer == 2);
}

TEST_CASE("host: a checkpoint that lacks rows is not sent, but written again") {
  SnapshotLeader leader;
  const raft::SnapshotChunk first = leader.AwaitSnapshot();
  leader.Refuse(first);
  LoseAllRows(leader.store);
  CHECK(*leader.AwaitSnapshot().bytes == *first.bytes);
}

TEST_CASE("host: a checkpoint that lacks rows is not loaded") {
  SnapshotLeader leader;
  leader.AwaitSnapshot();
  LoseAllRows(leader.store);
  const HostFixture restarted({1}, false, &leader.store);
  REQUIRE(restarted.owner.lost.size() == 1);
  CHECK(restarted.owner.lost[0].ends_with("has 0 keys, not 1"));
}

}  // namespace server
