// Replays recorded heartbeat arrivals (arrivals/*.txt) into the failure detector. They come from
// real nodes under load, on links with jitter, loss and reordering. No node failed.
#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "discovery/phi_detector.h"

using discovery::PhiDetector;

namespace {

std::vector<uint64_t> Recorded(const std::string& name) {
  std::ifstream file(std::string(LOOM_ARRIVALS) + "/" + name + ".txt");
  REQUIRE(file.is_open());
  std::vector<uint64_t> intervals;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    std::istringstream numbers(line);
    for (uint64_t interval = 0; numbers >> interval;) intervals.push_back(interval);
  }
  REQUIRE(intervals.size() > 500);
  return intervals;
}

struct Replayed {
  size_t suspicions = 0;  // All are false positives.
  size_t longer = 0;      // Intervals that a fixed timeout of 300 ms would report as failures.
  std::vector<uint64_t> until_missed;  // Detection times for a crash after a heartbeat, sorted.

  uint64_t median() const { return until_missed[until_missed.size() / 2]; }
};

Replayed Replay(const std::string& name, const PhiDetector::Options& options = {}) {
  PhiDetector detector(options);
  Replayed replayed;
  uint64_t now_ms = 1000;
  detector.Heard(now_ms);
  for (const uint64_t interval : Recorded(name)) {
    replayed.until_missed.push_back(detector.suspected_at_ms() - now_ms);
    now_ms += interval;
    replayed.suspicions += detector.Suspects(now_ms) ? 1 : 0;
    replayed.longer += interval >= 300 ? 1 : 0;
    detector.Heard(now_ms);
  }
  std::sort(replayed.until_missed.begin(), replayed.until_missed.end());
  return replayed;
}

}  // namespace

TEST_CASE("phi, recorded: on links of 60 +- 40 ms nobody is suspected") {
  const Replayed replayed = Replay("jitter-60-40ms");
  CHECK(replayed.suspicions == 0);
  CHECK(replayed.median() < 350);
}

TEST_CASE("phi, recorded: what a starved machine or a bad link delays is suspected a few times") {
  for (const char* name : {"loaded", "jitter-150-100ms", "reordered"}) {
    CAPTURE(name);
    const Replayed replayed = Replay(name);
    CHECK(replayed.suspicions <= 3);
    CHECK(replayed.median() < 450);
  }
}

TEST_CASE("phi, recorded: with a quarter of the packets lost it is right where a timeout is not") {
  const Replayed replayed = Replay("loss");
  CHECK(replayed.longer >= 50);
  CHECK(replayed.suspicions * 10 <= replayed.longer);
}

TEST_CASE("phi, recorded: whenever a peer dies it is missed within the ceiling") {
  for (const char* name : {"loaded", "jitter-60-40ms", "jitter-150-100ms", "reordered", "loss"}) {
    CAPTURE(name);
    const Replayed replayed = Replay(name, {.silence_max_ms = 1500});
    CHECK(replayed.until_missed.back() <= 1500);
    CHECK(replayed.until_missed.front() >= 250);
  }
}

TEST_CASE("phi, recorded: a higher threshold or a longer pause is more patient") {
  for (const char* name : {"loaded", "reordered", "loss"}) {
    CAPTURE(name);
    const Replayed usual = Replay(name);
    CHECK(Replay(name, {.threshold = 16}).suspicions <= usual.suspicions);
    CHECK(Replay(name, {.threshold = 16}).median() > usual.median());
    CHECK(Replay(name, {.acceptable_pause_ms = 600}).suspicions <= usual.suspicions);
    CHECK(Replay(name, {.acceptable_pause_ms = 600}).median() > usual.median());
    CHECK(Replay(name, {.threshold = 1}).suspicions > usual.suspicions);
  }
}
