#include <doctest/doctest.h>

#include "server/transfer/redis/master_position.h"

namespace server {

TEST_CASE("synced offset: it never passes what the log has synced") {
  SyncedOffset synced;
  synced.OnWritten(5, 100);
  synced.OnWritten(7, 200);
  synced.OnWritten(7, 214);  // A keep-alive adds nothing to the log.
  CHECK(synced.Advance(4) == 0);
  CHECK(synced.Advance(6) == 100);
  CHECK(synced.Advance(7) == 214);
  for (int64_t n = 8; n <= 10'000; ++n) synced.OnWritten(static_cast<uint64_t>(n), 100 * n);
  CHECK(synced.Advance(9000) <= 900'000);
  CHECK(synced.Advance(10'000) == 1'000'000);
}

}  // namespace server
