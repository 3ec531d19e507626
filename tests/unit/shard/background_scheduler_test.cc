#include "server/shard/background_scheduler.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace server {
namespace {

struct ScheduledShard {
  using enum BackgroundTask;
  static constexpr uint64_t kMs = 1'000'000;
  static constexpr uint64_t kStepNs = BackgroundScheduler::kStepNs;

  // Starts work that never ends.
  void Start(BackgroundTask task, uint64_t step_ns = kStepNs) {
    scheduler.SetStep(task, [this, step_ns](uint64_t) {
      now_ns += step_ns;
      return true;
    });
    scheduler.Wake(task);
  }

  void StartAll() {
    for (const auto task : {kExpiry, kEviction, kDefrag, kCheckpoints, kIndexing, kQueries, kTags,
                            kMoves, kCompression, kTiering})
      Start(task);
    for (const auto task : {kDigests, kCensus}) Start(task, kStepNs / 8);
    scheduler.SetPercent(kTiering, 1);
    scheduler.SetPercent(kCompression, 1);
    scheduler.SetPercent(kEviction, 1);  // Together, the paced tasks then want 80 percent.
    scheduler.SetPercent(kDefrag, 25);
  }

  // Returns the length of the slice.
  uint64_t SliceAfter(uint64_t clients_ns) {
    const uint64_t began_ns = now_ns += clients_ns;
    scheduler.RunSlice([this] { return now_ns; });
    return now_ns - began_ns;
  }

  // Clients take `clients_ns` of each iteration. Without clients, the loop sleeps between steps.
  void RunTenSeconds(uint64_t clients_ns) {
    scheduler.ResetUsage();
    for (const uint64_t end_ns = now_ns + 10'000 * kMs; now_ns < end_ns;) {
      if (SliceAfter(clients_ns) == 0 && clients_ns == 0) now_ns = scheduler.due_ns().value();
    }
  }

  uint64_t Percent(BackgroundTask task) const {
    return (scheduler.usage().ns_of(task) + 50 * kMs) / (100 * kMs);
  }

  BackgroundScheduler scheduler;
  uint64_t now_ns = 1000 * kMs;
};

TEST_CASE_FIXTURE(ScheduledShard, "background: finished work leaves nothing to wake up for") {
  int steps = 0;
  scheduler.SetStep(kExpiry, [&](uint64_t) { return ++steps < 3; });
  CHECK_FALSE(scheduler.has_work());
  scheduler.Wake(kExpiry);
  CHECK(scheduler.has_work());
  SliceAfter(0);
  CHECK(steps == 3);
  CHECK_FALSE(scheduler.has_work());
}

TEST_CASE_FIXTURE(ScheduledShard, "background: a task may wake itself in its last step") {
  scheduler.SetStep(kCheckpoints, [this](uint64_t) {
    scheduler.Wake(kCheckpoints);
    return false;
  });
  scheduler.Wake(kCheckpoints);
  SliceAfter(0);
  CHECK(scheduler.due_ns() == now_ns + kMs);
  scheduler.Wake(kCheckpoints);
  CHECK_FALSE(scheduler.woken());
  CHECK_FALSE(scheduler.RunSlice([this] { return now_ns; }));
}

TEST_CASE_FIXTURE(ScheduledShard, "background: jobs run in order, and share one short slice") {
  std::string trace;
  for (const char name : {'a', 'b', 'c'}) {
    scheduler.Add(kQueries, [&, name] {
      now_ns += kStepNs / 2;
      trace += name;
    });
  }
  SliceAfter(100 * kMs);
  CHECK(trace == "ab");
  SliceAfter(0);
  CHECK(trace == "abc");
  CHECK_FALSE(scheduler.has_work());
}

TEST_CASE_FIXTURE(ScheduledShard,
                  "background: queries get as long as clients took, up to a limit") {
  Start(kQueries);
  CHECK(SliceAfter(0) == kStepNs);
  CHECK(SliceAfter(3 * kStepNs) == 3 * kStepNs);
  CHECK(SliceAfter(500 * kMs) == BackgroundScheduler::kSliceNsMax);
}

TEST_CASE_FIXTURE(ScheduledShard, "background: a share is the same on an idle and a busy shard") {
  Start(kDefrag);
  for (const uint64_t percent : {1U, 25U, 75U}) {
    scheduler.SetPercent(kDefrag, percent);
    for (const uint64_t clients_ns : {uint64_t{0}, kMs / 20, kMs}) {
      CAPTURE(clients_ns);
      RunTenSeconds(clients_ns);
      CHECK(Percent(kDefrag) == percent);
    }
  }
}

TEST_CASE_FIXTURE(ScheduledShard, "background: eager work takes only what paced work leaves") {
  for (const auto task : {kExpiry, kCheckpoints, kQueries}) Start(task);
  RunTenSeconds(0);
  CHECK(Percent(kExpiry) == 20);
  CHECK(Percent(kCheckpoints) == 25);  // One step in each millisecond.
  CHECK(Percent(kQueries) == 55);
}

TEST_CASE_FIXTURE(ScheduledShard, "background: all tasks together keep one bound; none starves") {
  StartAll();
  for (const uint64_t clients_ns : {uint64_t{0}, kMs / 20, kMs, 50 * kMs}) {
    CAPTURE(clients_ns);
    RunTenSeconds(clients_ns);
    const uint64_t slice_ns = std::clamp(4 * clients_ns, kStepNs, BackgroundScheduler::kSliceNsMax);
    CHECK(scheduler.usage().longest_slice_ns < slice_ns + kStepNs);
    CHECK(std::ranges::min(scheduler.usage().task_ns) > 10 * kMs);
    if (clients_ns > kMs) continue;
    CHECK(Percent(kExpiry) >= 18);
    CHECK(Percent(kDefrag) >= 22);
    CHECK(Percent(kCheckpoints) >= 18);
  }
}

TEST_CASE_FIXTURE(ScheduledShard,
                  "background: a task that has slept does not displace the others") {
  Start(kQueries);
  RunTenSeconds(0);
  Start(kMoves);
  RunTenSeconds(0);
  CHECK(Percent(kQueries) == 50);
}

TEST_CASE_FIXTURE(ScheduledShard, "background: a pause of the process does not postpone a task") {
  Start(kExpiry, 60'000 * kMs);
  SliceAfter(0);
  CHECK(scheduler.due_ns() == now_ns);
}

TEST_CASE_FIXTURE(ScheduledShard,
                  "background: a slice is fair and ends if the clock stands still") {
  Start(kIndexing, 0);
  int jobs = 0;
  for (int i = 0; i < 10; ++i) scheduler.Add(kMoves, [&jobs] { ++jobs; });
  SliceAfter(0);
  CHECK(jobs == 10);
}

}  // namespace
}  // namespace server
