#include <doctest/doctest.h>

#include "server/cluster/peer/link_timeouts.h"

TEST_CASE("dial schedule: timeouts and delays do not depend on the tick interval") {
  for (const uint64_t tick_ms : {10U, 50U, 100U}) {
    CAPTURE(tick_ms);
    server::DialSchedule schedule(/*seed=*/1);
    schedule.OnFailed(server::DialSchedule::Retry::kRarely);
    for (uint64_t now_ms = 0; now_ms < 3000; now_ms += tick_ms) {
      schedule.Tick(now_ms);
      REQUIRE(schedule.TimedOut(/*connected=*/false) == (now_ms > 250));
      REQUIRE(schedule.TimedOut(/*connected=*/true) == (now_ms > 2000));
      REQUIRE(schedule.due() == (now_ms >= 1000));
    }
  }
}

TEST_CASE("dial schedule: a pause of the process does not time out a dial") {
  server::DialSchedule schedule(/*seed=*/1);
  schedule.Tick(60'000);
  CHECK_FALSE(schedule.TimedOut(/*connected=*/false));
}
