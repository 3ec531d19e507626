#include "server/shard/clients/io_thread_count.h"

#include <doctest/doctest.h>

namespace server {
namespace {

// The work of a load, in percent of one thread. Four fifths of it can move to I/O threads.
struct LendingModel {
  size_t Run(uint64_t percent, size_t clients, int periods, size_t most = 8) {
    for (int i = 0; i < periods; ++i) {
      const uint64_t moved = threads == 0 ? 0 : percent * 4 / 5;
      threads = count.Update({.ms = 100,
                              .loop_busy_ms = std::min<uint64_t>(percent - moved, 100),
                              .threads_busy_ms = std::min<uint64_t>(moved, 100 * threads),
                              .clients = clients},
                             most);
    }
    return threads;
  }

  IoThreadCount count;
  size_t threads = 0;
};

TEST_CASE_FIXTURE(LendingModel, "I/O thread count: none for a light load, or for a few clients") {
  CHECK(Run(/*percent=*/60, /*clients=*/1000, /*periods=*/100) == 0);
  CHECK(Run(/*percent=*/100, /*clients=*/4, /*periods=*/100) == 0);
}

TEST_CASE_FIXTURE(LendingModel, "I/O thread count: it fills one thread before it takes the next") {
  CHECK(Run(/*percent=*/80, /*clients=*/1000, /*periods=*/100) == 1);
  CHECK(Run(/*percent=*/250, /*clients=*/1000, /*periods=*/100) == 3);
  CHECK(Run(/*percent=*/900, /*clients=*/1000, /*periods=*/100, /*most=*/4) == 4);
}

TEST_CASE_FIXTURE(LendingModel, "I/O thread count: it falls only after seconds of a light load") {
  REQUIRE(Run(/*percent=*/80, /*clients=*/1000, /*periods=*/1) == 1);
  CHECK(Run(/*percent=*/65, /*clients=*/1000, /*periods=*/100) == 1);
  CHECK(Run(/*percent=*/55, /*clients=*/1000, /*periods=*/29) == 1);
  CHECK(Run(/*percent=*/55, /*clients=*/1000, /*periods=*/1) == 0);
}

}  // namespace
}  // namespace server
