#include "server/partition/replica/snapshot_transfer.h"

#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {

TEST_CASE("snapshot transfer: a follower has time to write a large value, and the disk to read") {
  constexpr size_t kValueBytes = 8 << 20;  // A second's worth.
  sim::MemoryStore store;
  auto writer = *store.NewWriter(0, storage::CheckpointStore::Kind::kFull);
  REQUIRE(writer->Put({.hash = 1, .key = "a", .value = std::string(kValueBytes, 'x')}));
  REQUIRE(writer->Finish({}));
  REQUIRE(writer->Ingest());

  HeldExecutor executor;
  size_t sent = 0;
  std::optional<bool> ended;
  SnapshotSender sender(
      {.partition = 0, .follower = 2, .term = 1, .idle_timeout_ms = 100}, store, executor,
      [&](raft::NodeId, const raft::SnapshotChunk&) { ++sent; }, {}, [&](bool ok) { ended = ok; });
  for (const uint64_t ms : {1000, 2000, 3000}) sender.Tick(ms);
  CHECK_FALSE(ended);  // No chunk has been sent yet.

  executor.RunAll();
  CHECK(sent == 8);
  sender.Tick(4000);
  CHECK_FALSE(ended);
  sender.Tick(4200);
  CHECK(ended == false);
}

}  // namespace server
