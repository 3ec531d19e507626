// When a node reports that it is unfit to lead.
#include "server/cluster/leaders/fitness.h"

#include <doctest/doctest.h>

namespace server {
namespace {

using Measured = Fitness::Measured;

// Feeds the measurement ten times a second, advances `now_ms`, and returns the final state.
Unfit After(Fitness& fitness, uint64_t& now_ms, uint64_t for_ms, const Measured& measured) {
  Unfit unfit = fitness.Update(now_ms, measured);
  for (const uint64_t end_ms = now_ms + for_ms; now_ms < end_ms;) {
    now_ms += 100;
    unfit = fitness.Update(now_ms, measured);
  }
  return unfit;
}

}  // namespace

TEST_CASE("fitness: a node in order is fit, whatever the time is") {
  for (uint64_t now_ms : {uint64_t{0}, uint64_t{1} << 40}) {
    Fitness fitness;
    const Measured usual{.to_apply = 300, .write_ms = 40, .iteration_ms = 12};
    CHECK(After(fitness, now_ms, 60'000, usual) == Unfit::kNo);
  }
}

TEST_CASE("fitness: a full log counts at once, and until it has had space for a while") {
  Fitness fitness;
  uint64_t now_ms = 1000;
  CHECK(After(fitness, now_ms, 0, {.disk_full = true}) == Unfit::kFull);
  CHECK(After(fitness, now_ms, 4'900, {}) == Unfit::kFull);
  CHECK(After(fitness, now_ms, 100, {.disk_full = true}) == Unfit::kFull);
  CHECK(After(fitness, now_ms, 4'900, {}) == Unfit::kFull);
  CHECK(After(fitness, now_ms, 200, {}) == Unfit::kNo);
}

TEST_CASE(
    "fitness: slow writes count when they stay slow, and until they have been quick for a while") {
  Fitness fitness;
  uint64_t now_ms = 1000;
  for (int spike = 0; spike < 10; ++spike) {
    CHECK(After(fitness, now_ms, 2'800, {.write_ms = 900}) == Unfit::kNo);
    CHECK(After(fitness, now_ms, 100, {.write_ms = 20}) == Unfit::kNo);
  }
  CHECK(After(fitness, now_ms, 3'200, {.write_ms = 101}) == Unfit::kSlow);
  // Neither slow nor quick: it stays what it was.
  CHECK(After(fitness, now_ms, 60'000, {.write_ms = 80}) == Unfit::kSlow);
  CHECK(After(fitness, now_ms, 9'900, {.write_ms = 50}) == Unfit::kSlow);
  CHECK(After(fitness, now_ms, 200, {.write_ms = 50}) == Unfit::kNo);
  CHECK(After(fitness, now_ms, 60'000, {.write_ms = 80}) == Unfit::kNo);
}

TEST_CASE("fitness: one long command makes no node busy, and turns that stay long do") {
  Fitness fitness;
  uint64_t now_ms = 1000;
  CHECK(After(fitness, now_ms, 0, {.iteration_ms = 4000}) == Unfit::kNo);
  CHECK(After(fitness, now_ms, 1'000, {.iteration_ms = 10}) == Unfit::kNo);
  for (int command = 0; command < 20; ++command) {  // One after another.
    now_ms += 4000;
    CHECK(After(fitness, now_ms, 0, {.iteration_ms = 800}) == Unfit::kNo);
  }
  CHECK(After(fitness, now_ms, 1'000, {.iteration_ms = 10}) == Unfit::kNo);
  CHECK(After(fitness, now_ms, 5'200, {.iteration_ms = 60}) == Unfit::kBusy);
  CHECK(After(fitness, now_ms, 9'000, {.iteration_ms = 10}) == Unfit::kBusy);
  CHECK(After(fitness, now_ms, 1'200, {.iteration_ms = 10}) == Unfit::kNo);
}

TEST_CASE("fitness: a node that still runs its log is behind until it has") {
  Fitness fitness;
  uint64_t now_ms = 1000;
  CHECK(After(fitness, now_ms, 0, {.to_apply = UINT64_MAX}) == Unfit::kBehind);
  CHECK(After(fitness, now_ms, 9'000, {.to_apply = 5'000}) == Unfit::kBehind);
  CHECK(After(fitness, now_ms, 0, {.to_apply = 10}) == Unfit::kNo);
}

TEST_CASE("fitness: of several causes the worst is told, and the others are not forgotten") {
  Fitness fitness;
  uint64_t now_ms = 1000;
  const Measured bad{.disk_full = true, .write_ms = 500, .iteration_ms = 100};
  CHECK(After(fitness, now_ms, 6'000, bad) == Unfit::kFull);
  CHECK(After(fitness, now_ms, 6'000, {.write_ms = 500, .iteration_ms = 100}) == Unfit::kSlow);
  CHECK(After(fitness, now_ms, 11'000, {.iteration_ms = 100}) == Unfit::kBusy);
  CHECK(After(fitness, now_ms, 0, {.stopping = true, .iteration_ms = 100}) == Unfit::kStopping);
}

}  // namespace server
