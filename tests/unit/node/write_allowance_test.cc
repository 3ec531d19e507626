#include <doctest/doctest.h>

#include "server/node/tier_watch.h"

namespace server {
namespace {

TEST_CASE("write allowance: a minute's worth at once, and then the rate") {
  constexpr uint64_t kRate = 1 << 20;
  WriteAllowance allowance;
  WriteAllowance::Sample sample{
      .now_ms = 1, .bytes_per_second = kRate, .written_bytes = 59 * kRate};
  CHECK(allowance.Update(sample));
  sample.written_bytes = 120 * kRate;
  CHECK(!allowance.Update(sample));
  SUBCASE("time") {
    sample.now_ms += 50'000;
    CHECK(!allowance.Update(sample));
    sample.now_ms += 20'000;
  }
  SUBCASE("no limit") { sample.bytes_per_second = 0; }
  CHECK(allowance.Update(sample));
}

}  // namespace
}  // namespace server
