#include "discovery/phi_detector.h"

#include <doctest/doctest.h>

#include <cmath>
#include <random>
#include <string>
#include <vector>

#include "tests/harness/seed.h"

using discovery::PhiDetector;

namespace {

// Records `count` heartbeats `interval_ms` apart, and returns the time of the last.
uint64_t Hear(PhiDetector& detector, uint64_t from_ms, uint64_t interval_ms, int count) {
  for (int i = 0; i < count; ++i) detector.Heard(from_ms += interval_ms);
  return from_ms;
}

}  // namespace

TEST_CASE("phi: it is -log10 of the chance that a heartbeat comes so late") {
  PhiDetector detector({.threshold = 8,
                        .window = 100,
                        .min_std_deviation_ms = 20,
                        .acceptable_pause_ms = 0,
                        .first_interval_ms = 100,
                        .silence_max_ms = 10'000});
  const uint64_t last_ms = Hear(detector, 0, 100, 200);
  REQUIRE(detector.mean_ms() == doctest::Approx(100));
  REQUIRE(detector.deviation_ms() == doctest::Approx(20));
  // Half of all intervals exceed the mean. The other values are from normal distribution tables.
  CHECK(detector.Phi(last_ms + 100) == doctest::Approx(0.30103));
  CHECK(detector.Phi(last_ms + 120) == doctest::Approx(-std::log10(0.158655)).epsilon(1e-4));
  CHECK(detector.Phi(last_ms + 160) == doctest::Approx(-std::log10(1.349898e-3)).epsilon(1e-4));
  CHECK(detector.Phi(last_ms + 220) == doctest::Approx(-std::log10(9.865876e-10)).epsilon(1e-4));
  CHECK(detector.Phi(last_ms + 300) == doctest::Approx(-std::log10(7.619853e-24)).epsilon(1e-4));
}

TEST_CASE("phi: it never falls while a peer is silent, and stays finite for ever") {
  PhiDetector detector({});
  const uint64_t last_ms = Hear(detector, 0, 50, 100);
  double before = 0;
  for (uint64_t silent_ms = 0; silent_ms < 20'000; ++silent_ms) {
    const double phi = detector.Phi(last_ms + silent_ms);
    REQUIRE(phi >= before);
    before = phi;
  }
  CHECK(std::isfinite(detector.Phi(last_ms + 365ULL * 86'400'000)));
}

TEST_CASE("phi: a peer is suspected just when phi reaches the threshold") {
  for (const double threshold : {0.5, 1.0, 3.0, 8.0, 16.0, 100.0}) {
    CAPTURE(threshold);
    PhiDetector detector({.threshold = threshold, .silence_max_ms = 60'000});
    const uint64_t last_ms = Hear(detector, 0, 50, 300);
    const uint64_t at_ms = detector.suspected_at_ms();
    REQUIRE(at_ms > last_ms);
    CHECK(detector.Phi(at_ms) >= threshold);
    CHECK(detector.Phi(at_ms - 1) < threshold);
    CHECK(detector.Suspects(at_ms));
    CHECK_FALSE(detector.Suspects(at_ms - 1));
  }
}

TEST_CASE("phi: who was never heard is not missed") {
  PhiDetector detector({});
  CHECK_FALSE(detector.heard_before());
  CHECK(detector.Phi(1'000'000) == 0);
  CHECK_FALSE(detector.Suspects(1'000'000));
}

TEST_CASE("phi: with the defaults a peer that beats every 50 ms is missed after 0.3 s") {
  PhiDetector detector({});
  const uint64_t last_ms = Hear(detector, 0, 50, 400);
  const uint64_t silent_ms = detector.suspected_at_ms() - last_ms;
  CHECK(silent_ms > 280);
  CHECK(silent_ms < 350);
}

TEST_CASE("phi: the same moment on a steady link is no certainty, and two beats missed are none") {
  // Without a floor, any delay on a link without jitter would look like a failure.
  PhiDetector detector({});
  const uint64_t last_ms = Hear(detector, 0, 50, 1000);
  CHECK_FALSE(detector.Suspects(last_ms + 150));
  CHECK_FALSE(detector.Suspects(last_ms + 200));
}

TEST_CASE("phi: the first heartbeats are judged by what is expected of any peer") {
  PhiDetector detector({});
  detector.Heard(1000);
  CHECK_FALSE(detector.Suspects(1250));  // Only an announcement every 250 ms.
  CHECK(detector.Suspects(1500));
}

TEST_CASE("phi: a long outage does not blind it to the next one") {
  // Uncapped, a single one-hour sample among 200 would make the detector tolerate long silences.
  PhiDetector detector({});
  uint64_t now_ms = Hear(detector, 0, 50, 400);
  detector.Heard(now_ms += 3'600'000);
  CHECK(detector.suspected_at_ms() - now_ms < 500);
  now_ms = Hear(detector, now_ms, 50, 200);
  CHECK(detector.suspected_at_ms() - now_ms < 350);
}

TEST_CASE("phi: a peer that comes and goes for long is still missed within the ceiling") {
  PhiDetector detector({.silence_max_ms = 2000});
  uint64_t now_ms = 0;
  for (int i = 0; i < 1000; ++i) detector.Heard(now_ms += 30'000);
  CHECK(detector.suspected_at_ms() - now_ms <= 2000);
  CHECK(detector.Phi(now_ms + 2000) >= 8);
}

TEST_CASE("phi: a network that has become slower is learnt, and suspicion ends") {
  PhiDetector detector({.silence_max_ms = 4000});
  uint64_t now_ms = Hear(detector, 0, 50, 400);
  int suspicions = 0;
  for (int i = 0; i < 200; ++i) {
    if (detector.Suspects(now_ms + 400)) ++suspicions;
    detector.Heard(now_ms += 400);
  }
  CHECK(suspicions > 0);
  CHECK(suspicions < 60);
  CHECK_FALSE(detector.Suspects(now_ms + 400));
  // The detector adapts back.
  now_ms = Hear(detector, now_ms, 50, 250);
  CHECK(detector.suspected_at_ms() - now_ms < 350);
}

TEST_CASE("phi: heartbeats that come in bursts after a pause of the network are no failure") {
  // TCP retransmits after 200 ms or more. The delayed heartbeats then arrive together.
  PhiDetector detector({});
  std::mt19937_64 random(tests::Seed(1));
  CAPTURE(tests::Seed(1));
  uint64_t now_ms = Hear(detector, 0, 50, 100);
  for (int i = 0; i < 2000; ++i) {
    const bool lost = random() % 20 == 0;
    const uint64_t gap_ms = lost ? 250 : 50;
    REQUIRE_FALSE(detector.Suspects(now_ms + gap_ms));
    detector.Heard(now_ms += gap_ms);
    if (lost) {
      for (int burst = 0; burst < 4; ++burst) detector.Heard(now_ms);
    }
  }
}

TEST_CASE("phi: a clock that seems to go back is taken to stand still") {
  PhiDetector detector({});
  detector.Heard(1000);
  detector.Heard(900);
  CHECK(detector.last_heard_ms() == 1000);
  CHECK(detector.Phi(500) < 0.001);
}
