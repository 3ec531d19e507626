#include <doctest/doctest.h>

#include "server/tiering/node/tier_watch.h"

namespace server {
namespace {

TEST_CASE("write allowance: one disk at once, three in a day, and what clients read") {
  constexpr uint64_t kDisk = uint64_t{100} << 30;
  constexpr uint64_t kDayMs = 86'400'000;
  WriteAllowance allowance;
  WriteAllowance::Sample sample{1, kDisk, kDisk - 1, 0};
  CHECK(allowance.Update(sample));
  sample.written_bytes = 2 * kDisk;
  CHECK(!allowance.Update(sample));

  SUBCASE("time") {
    sample.now_ms += kDayMs / 4;
    CHECK(!allowance.Update(sample));
    sample.now_ms += kDayMs / 10;
  }
  SUBCASE("reads") { sample.read_bytes += kDisk + kDisk / 100; }
  CHECK(allowance.Update(sample));
}

}  // namespace
}  // namespace server
