#include <doctest/doctest.h>

#include "server/partition/execution/effect_batch.h"
#include "tests/simulation/memory_store.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

// Member 2 sends three entries as leader, commits the first and dies.
void LoseLeader(HostFixture& fixture) {
  const std::vector<std::string_view> effect{"incr", "key"};
  EffectBatch batch;
  raft::Append append{.term = 1, .prev = {}, .commit = 1};
  append.entries.push_back({1, 1, {}, {}});
  for (const raft::Index index : {2, 3}) {
    batch.AddCommand(0, effect, /*now_ms=*/0);
    append.entries.push_back(
        {1, index, raft::EntryKind::kCommands, std::make_shared<const std::string>(batch.Take())});
  }
  fixture.From(2, append);
}

}  // namespace

TEST_CASE("host: a replica that has had no leader for seconds says what it has") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  LoseLeader(fixture);
  for (uint64_t ms = 0; ms <= 4900; ms += 50) fixture.At(ms);
  CHECK_FALSE(fixture.owner.stranded.has_value());
  for (uint64_t ms = 4950; ms <= 7000; ms += 50) fixture.At(ms);
  REQUIRE(fixture.owner.stranded.has_value());
  CHECK(fixture.owner.stranded->last == raft::Position{1, 3});
  CHECK(fixture.owner.stranded->members.voters == std::vector<raft::NodeId>{1, 2, 3});

  fixture.From(3, raft::Heartbeat{.term = 5, .commit = 3, .round = 1});
  fixture.At(7050);
  CHECK_FALSE(fixture.owner.stranded.has_value());
}

TEST_CASE("host: a replica that is concluded keeps all it has, known to be committed or not") {
  sim::MemoryStore store;
  HostFixture fixture({1, 2, 3}, false, &store);
  LoseLeader(fixture);
  REQUIRE(fixture.host->state().executed() == 1);
  fixture.host->checkpoints().Conclude();
  for (uint64_t ms = 50; ms <= 1000; ms += 50) {
    fixture.At(ms);
    while (fixture.host->checkpoints().Advance(1 << 20)) fixture.executor.RunAll();
    fixture.executor.RunAll();
  }
  REQUIRE(fixture.owner.concluded.has_value());
  CHECK(*fixture.owner.concluded == raft::Position{1, 3});
  REQUIRE(store.Find(0) != nullptr);
  CHECK(store.Find(0)->info.snapshot.last == raft::Position{1, 3});
  CHECK(store.Find(0)->rows.size() == 1);
}

}  // namespace server
