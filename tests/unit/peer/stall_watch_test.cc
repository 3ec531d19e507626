#include "server/cluster/peer/stall_watch.h"

#include <doctest/doctest.h>

#include <vector>

#include "server/cluster/peer/busy_marks.h"

namespace {

using server::StallWatch;
using ShardState = StallWatch::State;

constexpr StallWatch::Options kStallOptions{.period_ms = 50, .busy_ms_max = 10'000};

ShardState JudgeOne(StallWatch& watch, const StallWatch::Sample& sample, uint64_t now_ms) {
  return watch.Judge({&sample, 1}, now_ms).shards.front();
}

}  // namespace

TEST_CASE("stall watch: a thread that computes or waits for a processor is busy, up to the limit") {
  for (const bool runnable : {false, true}) {
    CAPTURE(runnable);
    StallWatch watch(kStallOptions);
    const auto judge = [&](uint64_t now_ms) {
      return JudgeOne(watch, {1000, runnable ? 7 : now_ms, runnable}, now_ms);
    };
    CHECK(judge(1050) == ShardState::kOnTime);
    judge(1100);
    for (uint64_t ms = 1150; ms <= 11'000; ms += 50) REQUIRE(judge(ms) == ShardState::kBusy);
    CHECK(judge(11'050) == ShardState::kOverdue);
    CHECK(JudgeOne(watch, {11'060, 0, true}, 11'200) == ShardState::kBusy);
  }
}

TEST_CASE("stall watch: a thread that sleeps is hung, whatever it did before") {
  StallWatch watch(kStallOptions);
  CHECK(JudgeOne(watch, {1000, 1, true}, 1100) == ShardState::kBusy);
  CHECK(JudgeOne(watch, {1110, 2, false}, 1210) == ShardState::kHung);
  CHECK(JudgeOne(watch, {1110, 3, false}, 1260) == ShardState::kBusy);
  CHECK(JudgeOne(watch, {1110, 3, false}, 1310) == ShardState::kBusy);
  CHECK(JudgeOne(watch, {1110, 3, false}, 1600) == ShardState::kHung);
}

TEST_CASE("stall watch: a node is deaf throughout one long command, but not through many") {
  StallWatch one(kStallOptions);
  StallWatch many(kStallOptions);
  int hearing = 0;
  for (uint64_t ms = 2000; ms < 10'000; ms += 50) {
    const std::vector<StallWatch::Sample> long_one = {{1900, 0, true}, {ms, 0, false}};
    REQUIRE(one.Judge(long_one, ms).deaf);
    // Two shards run commands of 400 ms in turns, so that one is always late.
    const std::vector<StallWatch::Sample> turns = {{ms / 400 * 400, 0, true},
                                                   {(ms - 200) / 400 * 400 + 200, 0, true}};
    const StallWatch::Verdict verdict = many.Judge(turns, ms);
    REQUIRE(verdict.busy_ms != 0);
    hearing += verdict.deaf ? 0 : 1;
  }
  CHECK(hearing >= 15);
}

TEST_CASE("stall watch: a shard that runs one long command after another hears between them") {
  for (const uint64_t command_ms : {150, 300, 330, 500, 2000}) {
    CAPTURE(command_ms);
    StallWatch watch(kStallOptions);
    server::BusyMarks marks;
    uint64_t seen = 0;
    int hearing = 0;
    for (uint64_t began_ms = 1000; began_ms < 1000 + 20 * command_ms; began_ms += command_ms) {
      for (uint64_t ms = began_ms + 100; ms < began_ms + command_ms; ms += 50) {
        const std::vector<StallWatch::Sample> samples = {{began_ms, 0, true}};
        marks.SetDeafUntil(watch.Judge(samples, ms).deaf ? ms + watch.valid_ms() : 0, ms);
      }
      hearing += marks.IsDeaf(began_ms + command_ms, seen) ? 0 : 1;
    }
    CHECK(hearing == 20);
  }
}

TEST_CASE("slow clock: it slows down while the cluster is busy, and never stops") {
  constexpr uint64_t kMs = 1'000'000;
  server::SlowClock clock;
  CHECK(clock.Advance(1000 * kMs, /*busy=*/true) == 1000);
  uint64_t slow_ms = 0;
  for (uint64_t ms = 1001; ms <= 1640; ++ms) slow_ms = clock.Advance(ms * kMs, /*busy=*/true);
  CHECK(slow_ms == 1010);
  CHECK(clock.Advance(1700 * kMs, /*busy=*/false) == 1070);
}
