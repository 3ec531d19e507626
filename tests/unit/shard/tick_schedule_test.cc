#include "server/shard/tick_schedule.h"

#include <doctest/doctest.h>

namespace server {
namespace {

TEST_CASE("ticks: an idle shard ticks once in each heartbeat interval, and misses none") {
  TickSchedule schedule;
  uint64_t now_ms = 1003;
  REQUIRE(schedule.OnActivity(now_ms));
  for (now_ms += TickSchedule::kTickMs; !schedule.resting();
       now_ms += schedule.PlanNext(now_ms, 50)) {
    REQUIRE(now_ms < 1200);
    schedule.BeginTick(now_ms);
  }
  int seconds = 0;
  for (uint64_t beat = now_ms / 50; now_ms < 4500;
       ++beat, now_ms += schedule.PlanNext(now_ms, 50)) {
    schedule.BeginTick(now_ms);
    CHECK(now_ms / 50 == beat);
    CHECK(schedule.delay_ms() == 0);  // A rest does not look like a busy thread.
    seconds += schedule.Every(1000) ? 1 : 0;
  }
  CHECK(seconds == 3);
}

TEST_CASE("ticks: activity ends a rest, and a late tick reports its delay") {
  TickSchedule schedule;
  schedule.BeginTick(5000);
  CHECK(schedule.PlanNext(5000, 500) == 501);
  CHECK(schedule.OnActivity(5103));
  CHECK(schedule.PlanNext(5103, 500) == 8);
  CHECK_FALSE(schedule.OnActivity(5105));
  schedule.BeginTick(5141);
  CHECK(schedule.delay_ms() == 30);
  CHECK(schedule.PlanNext(5141, 500) == TickSchedule::kTickMs);
}

TEST_CASE("ticks: activity just before a heartbeat does not postpone it") {
  TickSchedule schedule;
  schedule.BeginTick(5001);
  REQUIRE(schedule.PlanNext(5001, 50) == 50);
  REQUIRE(schedule.OnActivity(5050));
  CHECK(schedule.PlanNext(5050, 50) == 1);
}

}  // namespace
}  // namespace server
