#include <doctest/doctest.h>

#include "server/node/tier_watch.h"

namespace server {
namespace {

TEST_CASE("automatic disk limit: a node that starts on a nearly full disk keeps its peers' limit") {
  constexpr uint64_t kMb = 1 << 20;
  AutomaticDiskLimit limit;
  AutomaticDiskLimit::Sample sample{.now_ms = 0,
                                    .space = {200 * kMb, 0, 2 * kMb},
                                    .file_bytes = 0,
                                    .value_bytes = 0,
                                    .has_peers = true,
                                    .leads = false,
                                    .usual_room = 100 * kMb};
  CHECK(limit.Update(sample) == 100 * kMb);
  sample.value_bytes = 20 * kMb;
  CHECK(limit.Update(sample) == 100 * kMb);
  CHECK(limit.exceeds_disk());
}

TEST_CASE("automatic disk limit: a disk that fills slowly costs keys only if no peer takes over") {
  constexpr uint64_t kValues = uint64_t{1} << 30;
  constexpr uint64_t kNeeded = kValues / 2 * 3;
  AutomaticDiskLimit limit;
  AutomaticDiskLimit::Sample sample{.now_ms = 0,
                                    .space = {8 * kValues, 0, 3 * kValues},
                                    .file_bytes = kValues,
                                    .value_bytes = kValues,
                                    .has_peers = true,
                                    .leads = true};
  CHECK(limit.Update(sample) == 3 * kValues);
  while (!limit.exceeds_disk()) {
    sample.now_ms += 60'000;
    limit.Update(sample);
    sample.space.available_bytes -= kValues / 64;
    REQUIRE(limit.Update(sample) > kNeeded);
  }
  SUBCASE("it has handed over") {
    sample.leads = false;
    sample.now_ms += AutomaticDiskLimit::kHandoverMs;
    CHECK(limit.Update(sample) > kNeeded);
    CHECK(limit.exceeds_disk());
    sample.space.available_bytes = 3 * kValues;
    CHECK(limit.Update(sample) == 3 * kValues);
    CHECK_FALSE(limit.exceeds_disk());
  }
  SUBCASE("it still leads") {
    sample.now_ms += AutomaticDiskLimit::kHandoverMs;
    CHECK(limit.Update(sample) < kNeeded);
  }
  SUBCASE("it is alone") {
    sample.has_peers = false;
    CHECK(limit.Update(sample) < kNeeded);
  }
}

}  // namespace
}  // namespace server
