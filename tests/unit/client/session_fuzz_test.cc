// Runs the driver of the client_session fuzz target on random bytes. LOOM_RUNS sets how often.
#include <doctest/doctest.h>

#include <cstdlib>

#include "tests/simulation/random.h"
#include "tests/simulation/session/session_fuzzer.h"
#include "tests/simulation/workloads/wire.h"

namespace {

sim::FuzzResult FuzzWithSeed(uint64_t seed) {
  sim::Random random(seed);
  std::vector<uint8_t> input(random.Between(20, random.Percent(50) ? 200 : 1000));
  for (uint8_t& byte : input) byte = static_cast<uint8_t>(random.Next());
  return sim::FuzzSessions(input);
}

}  // namespace

TEST_CASE("session fuzzer: sessions keep their invariants under random events") {
  const char* runs = std::getenv("LOOM_RUNS");
  const std::vector<uint64_t> seeds = sim::Seeds(runs != nullptr ? std::stoull(runs) : 300);
  uint64_t sessions = 0;
  uint64_t commands = 0;
  for (const uint64_t seed : seeds) {
    INFO("LOOM_SEED=", seed);
    const sim::FuzzResult result = FuzzWithSeed(seed);
    if (seeds.size() == 1) MESSAGE(result.trace);
    CHECK(result.violation == "");
    sessions += result.sessions;
    commands += result.commands;
  }
  MESSAGE("seeds ", seeds.front(), " to ", seeds.back(), ": ", sessions, " sessions, ", commands,
          " commands");
}

TEST_CASE("session fuzzer: an input reproduces its run") {
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    CHECK(FuzzWithSeed(seed).trace == FuzzWithSeed(seed).trace);
  }
}

TEST_CASE("session fuzzer: malformed output is told from incomplete output") {
  const std::string reply = "%1\r\n+a\r\n*3\r\n$1\r\nx\r\n$-1\r\n:-5\r\n";
  CHECK(sim::CheckedReplySize(reply + "+OK\r\n") == reply.size());
  for (size_t size = 0; size < reply.size(); ++size)
    CHECK(sim::CheckedReplySize(reply.substr(0, size)) == size_t{0});
  for (const char* bad : {"\r\n", "x\r\n", ":a\r\n", "$1\r\nxy\r\n", "*-2\r\n", "-a\nb\r\n"})
    CHECK_FALSE(sim::CheckedReplySize(bad).has_value());
}
