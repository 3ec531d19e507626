#include "server/partition/host/tiering/apply_pace.h"

#include <doctest/doctest.h>

namespace server {
namespace {

TEST_CASE("apply pace: a slow follower's backlog stays bounded") {
  constexpr uint64_t kApplyMs = 100;
  ApplyPace pace;
  raft::Index executed = 0;
  raft::Index commit = 0;
  uint64_t committed_ms = 0;
  for (uint64_t now_ms = 0; now_ms < 600'000; now_ms += 10) {
    pace.Update(now_ms, executed, commit);
    if (now_ms % kApplyMs == 0 && executed < commit) ++executed;
    if (now_ms < committed_ms + std::max<uint64_t>(pace.delay_ms(), 30)) continue;
    ++commit;
    committed_ms = now_ms;
    REQUIRE((commit - executed) * kApplyMs < 8000);
  }
  CHECK(executed * kApplyMs > 500'000);
  pace.Update(600'000, commit, commit);
  CHECK(pace.delay_ms() == 0);
}

TEST_CASE("apply pace: neither a replay nor a short backlog delays the leader") {
  ApplyPace replaying;
  ApplyPace busy;
  busy.Update(0, 0, 0);
  for (uint64_t now_ms = 60'000; now_ms < 120'000; now_ms += 10) {
    replaying.Update(now_ms, now_ms, 1'000'000);
    busy.Update(now_ms, now_ms, now_ms + 500);
    REQUIRE(replaying.delay_ms() + busy.delay_ms() == 0);
  }
}

}  // namespace
}  // namespace server
