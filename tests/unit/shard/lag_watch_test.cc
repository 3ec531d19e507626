#include "server/shard/tiering/lag_watch.h"

#include <doctest/doctest.h>

namespace server {
namespace {

TEST_CASE("lag watch: a follower lags by time, and not by the entries in flight") {
  LagWatch watch;
  for (uint64_t ms = 100; ms <= 2000; ms += 10)
    watch.Update({.now_ms = ms, .last = 100 * ms, .slowest = 100 * (ms - 100)});
  CHECK(!watch.has_lag());
  watch.Update({.now_ms = 2500, .last = 250'000, .slowest = 190'000});
  watch.Update({.now_ms = 3000, .last = 300'000, .slowest = 200'000});
  CHECK(watch.has_lag());
  watch.Update({.now_ms = 3500, .last = 350'000, .slowest = 340'000});
  CHECK(!watch.has_lag());
}

}  // namespace
}  // namespace server
