#include "server/shard/tiering/spare_cpu.h"

#include <doctest/doctest.h>

namespace server {
namespace {

// The cores that optional work takes beside clients, if it takes a whole one whenever it may.
double CoresTakenBeside(double client_cores, double limit) {
  constexpr int kTicks = 1000;
  SpareCpu spare;
  SpareCpu::Sample sample;
  int working_ticks = 0;
  for (int tick = 0; tick < kTicks; ++tick) {
    const int working = spare.has_some() ? 1 : 0;
    working_ticks += working;
    sample.now_ms += 10;
    sample.used_us += static_cast<uint64_t>(10'000 * (client_cores + working));
    spare.Update(sample, limit);
  }
  CHECK(spare.is_exhausted() == (client_cores > limit * 3 / 4));
  return static_cast<double>(working_ticks) / kTicks;
}

TEST_CASE("spare CPU: optional work leaves a quarter of the limit free") {
  CHECK(CoresTakenBeside(1, 4) == 1);
  CHECK(CoresTakenBeside(1, 2) == doctest::Approx(0.5).epsilon(0.02));
  CHECK(CoresTakenBeside(0.1, 0.5) == doctest::Approx(0.275).epsilon(0.02));
  CHECK(CoresTakenBeside(0.9, 1) < 0.01);
}

TEST_CASE("spare loop time: optional work takes what clients leave, and nothing of a busy loop") {
  SpareLoopTime spare;
  SpareLoopTime::Sample sample;
  const auto settle = [&](uint64_t client_percent) {
    for (int window = 0; window < 20; ++window) {
      sample.now_ms += 100;
      sample.busy_ms += std::min<uint64_t>(client_percent + spare.percent(), 100);
      spare.Update(sample);
    }
    return spare.percent();
  };
  CHECK(settle(0) == 80);
  CHECK(settle(100) == 0);
  CHECK(settle(50) >= 38);
  CHECK(settle(50) <= 40);
}

}  // namespace
}  // namespace server
