#include "tests/harness/crash/network/link.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace {

using crash::Conditions;
using crash::Link;

TEST_CASE("link: a perfect one delivers at once, a cut one never") {
  Link link(1);
  CHECK(link.conditions().IsPerfect());
  CHECK(link.Send(1500, 100) == std::vector<int64_t>{100});
  link.Set({.cut = true});
  CHECK(link.Send(1500, 101).empty());
  link.Set({});
  CHECK(link.Send(1500, 102) == std::vector<int64_t>{102});
}

TEST_CASE("link: loses, duplicates and reorders as often as it is told") {
  Link link(2);
  link.Set({.loss = 0.2, .duplicate = 0.3, .reorder = 0.1, .reorder_us = 5000});
  int lost = 0, twice = 0, late = 0;
  for (int i = 0; i < 10'000; ++i) {
    const std::vector<int64_t> arrivals = link.Send(100, i);
    lost += arrivals.empty() ? 1 : 0;
    twice += arrivals.size() == 2 ? 1 : 0;
    late += !arrivals.empty() && arrivals[0] >= i + 5000 ? 1 : 0;
  }
  CHECK(lost > 1800);
  CHECK(lost < 2200);
  CHECK(twice > 2200);
  CHECK(twice < 2600);
  CHECK(late > 650);
  CHECK(late < 950);
}

TEST_CASE("link: jitter keeps the order") {
  Link link(3);
  link.Set({.delay_us = 50'000, .jitter_us = 40'000});
  int64_t last = 0;
  for (int64_t now = 0; now < 1'000'000; now += 1000) {
    const std::vector<int64_t> arrivals = link.Send(100, now);
    REQUIRE(arrivals.size() == 1);
    CHECK(arrivals[0] >= last);
    CHECK(arrivals[0] >= now + 10'000);
    last = arrivals[0];
  }
}

TEST_CASE("link: a slow one passes its rate, queues a quarter of a second and drops the rest") {
  Link link(4);
  link.Set({.bytes_per_s_max = 100'000});
  size_t passed = 0;
  int64_t latest = 0;
  for (int64_t now = 0; now < 1'000'000; now += 1000) {
    for (const int64_t arrival : link.Send(1000, now)) {
      ++passed;
      latest = std::max(latest, arrival);
    }
  }
  CHECK(passed >= 100);
  CHECK(passed <= 130);
  CHECK(latest < 1'300'000);
}

TEST_CASE("link: large packets vanish where the path is narrow") {
  Link link(5);
  link.Set({.packet_bytes_max = 600});
  CHECK(link.Send(600, 1).size() == 1);
  CHECK(link.Send(601, 1).empty());
}

TEST_CASE("link: conditions are read by their names, and nothing else is") {
  const auto conditions = crash::ParseConditions("loss=0.25 delay_us=1000 cut=1");
  REQUIRE(conditions);
  CHECK(conditions->loss == 0.25);
  CHECK(conditions->delay_us == 1000);
  CHECK(conditions->cut);
  CHECK(crash::ParseConditions("")->IsPerfect());
  for (const char* text : {"lost=1", "loss", "loss=", "loss=x", "loss=-1"}) {
    CAPTURE(text);
    CHECK_FALSE(crash::ParseConditions(text));
  }
}

}  // namespace
