#include "server/node/log_pacing.h"

#include <doctest/doctest.h>

#include "server/platform/config/config.h"

TEST_CASE("log pacing: the log follows the data, within the disk and unless its size is set") {
  server::Config config = server::Config::Load({}).value();
  const auto extra_mb = [&](uint64_t data_mb, uint64_t free_mb) {
    return server::ExtraLogBytes(config.settings(), data_mb << 20, free_mb << 20) >> 20;
  };
  CHECK(extra_mb(100, 50'000) == 0);
  CHECK(extra_mb(400, 50'000) == 800 - 256);
  CHECK(extra_mb(5000, 50'000) == 1024 - 256);
  CHECK(extra_mb(5000, 9000) == 0);
  const std::string_view pair[] = {"checkpoint-wal-size", "256mb"};
  REQUIRE(config.Set(pair).has_value());
  CHECK(extra_mb(400, 50'000) == 0);
}
