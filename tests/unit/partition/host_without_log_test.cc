#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/partition/commands_harness.h"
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
  std::vector<std::string> committed = Dump(fixture.host->partition().keyspace());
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
  REQUIRE(Dump(fixture.host->partition().keyspace()) != committed);
  fixture.BeDeposed();
  CHECK(fixture.owner.lost.empty());
  CHECK(fixture.host->partition().executed() == fixture.host->partition().commit());
  CHECK(Dump(fixture.host->partition().keyspace()) == committed);
}

}  // namespace server
