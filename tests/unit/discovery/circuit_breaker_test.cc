#include "discovery/circuit_breaker.h"

#include <doctest/doctest.h>

#include <set>

#include "discovery/backoff.h"

using discovery::Backoff;
using discovery::CircuitBreaker;
using State = discovery::CircuitBreaker::State;

namespace {

CircuitBreaker Breaker() {
  return CircuitBreaker(
      {.failures_max = 3, .open_first_ms = 200, .open_max_ms = 1000, .probe_ms = 500, .seed = 7});
}

// Polls every millisecond, and returns the time at which the next probe is admitted.
uint64_t NextAdmitted(CircuitBreaker& breaker, uint64_t now_ms) {
  while (!breaker.Admit(now_ms)) ++now_ms;
  return now_ms;
}

}  // namespace

TEST_CASE("breaker: failures in a row open it, and a good sign in between starts the count anew") {
  CircuitBreaker breaker = Breaker();
  breaker.OnFailure(10);
  breaker.OnFailure(20);
  breaker.OnGood();
  breaker.OnFailure(30);
  breaker.OnFailure(40);
  CHECK(breaker.StateAt(40) == State::kClosed);
  CHECK(breaker.Admit(40));
  breaker.OnFailure(50);
  CHECK(breaker.StateAt(50) == State::kOpen);
  CHECK_FALSE(breaker.Admit(50));
  CHECK(breaker.times_opened() == 1);
}

TEST_CASE("breaker: suspicion opens it at once, and says nothing new to one that is open") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(1000);
  CHECK(breaker.StateAt(1000) == State::kOpen);
  breaker.OnSuspected(1190);
  CHECK(breaker.StateAt(1200) == State::kHalfOpen);
  CHECK(breaker.times_opened() == 1);
}

TEST_CASE("breaker: the first good sign closes it, whatever its state") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(0);
  breaker.OnGood();
  CHECK(breaker.StateAt(0) == State::kClosed);
  CHECK(breaker.Admit(0));

  breaker.OnSuspected(0);
  REQUIRE(NextAdmitted(breaker, 1) <= 200);  // Half-open, with a probe under way.
  breaker.OnGood();
  for (int i = 0; i < 10; ++i) CHECK(breaker.Admit(200));
}

TEST_CASE("breaker: half-open lets one probe through until its outcome is known") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(0);
  const uint64_t probed_ms = NextAdmitted(breaker, 0);
  CHECK(probed_ms >= 100);  // Half of the first step, at the least.
  CHECK(probed_ms <= 200);
  CHECK(breaker.StateAt(probed_ms) == State::kHalfOpen);
  CHECK_FALSE(breaker.Admit(probed_ms));
  CHECK_FALSE(breaker.Admit(probed_ms + 499));

  breaker.OnFailure(probed_ms + 20);
  CHECK(breaker.StateAt(probed_ms + 20) == State::kOpen);
  const uint64_t again_ms = NextAdmitted(breaker, probed_ms + 20);
  CHECK(again_ms >= probed_ms + 20 + 200);  // Twice the first step.
  CHECK(again_ms <= probed_ms + 20 + 400);
  CHECK(breaker.times_opened() == 1);  // It has not been closed in between.
}

TEST_CASE("breaker: a probe of which nothing is heard again has failed") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(0);
  const uint64_t probed_ms = NextAdmitted(breaker, 0);
  CHECK_FALSE(breaker.Admit(probed_ms + 500));
  CHECK(breaker.StateAt(probed_ms + 500) == State::kOpen);
}

TEST_CASE("breaker: what fails while it is open makes the wait no longer") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(0);
  for (uint64_t ms = 0; ms < 100; ++ms) breaker.OnFailure(ms);
  CHECK(breaker.StateAt(200) == State::kHalfOpen);
}

TEST_CASE(
    "breaker: a peer that stays away is probed for ever, and not more rarely than the limit") {
  CircuitBreaker breaker = Breaker();
  breaker.OnSuspected(0);
  uint64_t last_ms = 0;
  for (int i = 0; i < 20; ++i) {
    const uint64_t probed_ms = NextAdmitted(breaker, last_ms);
    CHECK(probed_ms - last_ms <= 1000);
    breaker.OnFailure(probed_ms);
    last_ms = probed_ms;
  }
}

TEST_CASE("backoff: each step is twice the last up to the limit, and a part of it is chance") {
  Backoff backoff({.first_ms = 20, .max_ms = 500, .seed = 3});
  uint64_t step_ms = 20;
  for (int i = 0; i < 12; ++i) {
    const uint64_t wait_ms = backoff.Next();
    CHECK(wait_ms >= step_ms / 2);
    CHECK(wait_ms <= step_ms);
    step_ms = step_ms * 2 > 500 ? 500 : step_ms * 2;
  }
  backoff.Reset();
  CHECK(backoff.Next() <= 20);
}

TEST_CASE("backoff: those that lost the same peer do not come back in step") {
  std::set<uint64_t> waits;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Backoff backoff({.first_ms = 20, .max_ms = 500, .seed = seed});
    backoff.SetLongest();
    waits.insert(backoff.Next());
  }
  CHECK(waits.size() > 35);
}
