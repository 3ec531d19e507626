#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/partition/host_fixture.h"

// With appendonly no, a deposed leader can undo uncommitted writes only from the entries in memory.
namespace server {
namespace {

// Replicates writes to `followers`, then runs one that reaches no follower. Returns the contents
// before that write.
std::vector<std::string> RunAhead(HostFixture& fixture,
                                  const std::vector<raft::NodeId>& followers) {
  fixture.Lead();
  for (const char* value : {"1", "2", "3"}) {
    fixture.Submit({"set", "key", value});
    fixture.host->Flush();
    for (const raft::NodeId follower : followers) fixture.Acknowledge(follower);
    fixture.At(fixture.now_ms + 60);
  }
  std::vector<std::string> committed = Dump(fixture.host->keyspace());
  fixture.Submit({"set", "key", "lost"});
  fixture.host->Flush();
  return committed;
}

}  // namespace

TEST_CASE("host: a deposed leader without a log is lost if memory has no more what it ran") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  RunAhead(fixture, {2, 3});
  REQUIRE(fixture.owner.lost.empty());
  fixture.BeDeposed();
  REQUIRE(fixture.owner.lost.size() == 1);
  CHECK(fixture.owner.lost[0] == "has to run entry 1, which is neither in memory nor in a log");
}

TEST_CASE("host: a deposed leader without a log runs again what is in memory for a follower") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  const std::vector<std::string> committed = RunAhead(fixture, {2});
  REQUIRE(Dump(fixture.host->keyspace()) != committed);
  fixture.BeDeposed();
  CHECK(fixture.owner.lost.empty());
  CHECK(fixture.host->state().executed() == fixture.host->partition().commit());
  CHECK(Dump(fixture.host->keyspace()) == committed);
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
