#include <doctest/doctest.h>

#include "tests/simulation/memory_store.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

using Saved = CheckpointSaver::Outcome;

// A leader that notes how its checkpoints end.
struct Checkpoints {
  Checkpoints() : fixture({1, 2, 3}, false, &store) {
    fixture.host->checkpoints().on_ended = [this](PartitionHost&,
                                                  const CheckpointSaver::Result& result) {
      outcomes.push_back(result.outcome);
    };
    fixture.Lead();
    fixture.Submit({"set", "key", "value"});
    fixture.host->Flush();
    fixture.Acknowledge();
  }

  // Also completes any running checkpoint.
  void RunTo(uint64_t ms) {
    while (fixture.now_ms < ms) {
      fixture.At(fixture.now_ms + 50);
      fixture.Acknowledge();
      while (fixture.host->checkpoints().Advance(1 << 20)) fixture.executor.RunAll();
      fixture.executor.RunAll();
    }
    fixture.At(ms);
  }
  void Take() {
    REQUIRE(fixture.host->checkpoints().Start());
    RunTo(fixture.now_ms + 200);
  }
  // Another leader's snapshot replaces the state that is being checkpointed.
  void ReplaceState() {
    raft::SnapshotChunk chunk;
    chunk.term = fixture.term() + 1;
    chunk.info = {{chunk.term, 100}, {{1, 2, 3}, {}, {}}};
    fixture.From(2, chunk);
    fixture.At(fixture.now_ms + 10);
  }

  sim::MemoryStore store;
  HostFixture fixture;
  std::vector<Saved> outcomes;
};

storage::Status Refuse(std::string_view operation) {
  if (operation != "ingest") return {};
  return std::unexpected(storage::Error{storage::Code::kNoSpace, "no space"});
}

}  // namespace

TEST_CASE("host: a checkpoint whose state was replaced has not failed") {
  Checkpoints checkpoints;
  REQUIRE(checkpoints.fixture.host->checkpoints().Start());
  checkpoints.ReplaceState();
  CHECK(checkpoints.outcomes == std::vector{Saved::kAborted});
  CHECK_FALSE(checkpoints.fixture.host->checkpoints().failed());
}

TEST_CASE("host: a checkpoint whose state was replaced does not make up for one that failed") {
  Checkpoints checkpoints;
  checkpoints.store.fault = Refuse;
  checkpoints.Take();
  REQUIRE(checkpoints.fixture.host->checkpoints().failed());
  REQUIRE(checkpoints.fixture.host->checkpoints().Start());
  checkpoints.ReplaceState();
  CHECK(checkpoints.outcomes == std::vector{Saved::kFailed, Saved::kAborted});
  CHECK(checkpoints.fixture.host->checkpoints().failed());
}

TEST_CASE("host: a checkpoint that failed is taken again until the disk is well") {
  Checkpoints checkpoints;
  checkpoints.store.fault = Refuse;
  checkpoints.Take();
  CHECK(checkpoints.outcomes == std::vector{Saved::kFailed});

  checkpoints.RunTo(checkpoints.fixture.now_ms + 12'000);  // Retries are delayed and repeated.
  CHECK(checkpoints.outcomes == std::vector(3, Saved::kFailed));
  CHECK(checkpoints.fixture.host->checkpoints().failed());

  checkpoints.store.fault = nullptr;
  checkpoints.RunTo(checkpoints.fixture.now_ms + 6'000);
  CHECK(checkpoints.outcomes.back() == Saved::kDone);
  CHECK_FALSE(checkpoints.fixture.host->checkpoints().failed());
}

}  // namespace server
