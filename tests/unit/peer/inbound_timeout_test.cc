#include <doctest/doctest.h>

#include "server/cluster/peer/link_timeouts.h"

using server::InboundTimeout;

TEST_CASE("inbound timeout: an unidentified peer times out even if it sends bytes") {
  InboundTimeout timeout(1000);
  for (uint64_t now_ms = 1000; now_ms <= 1000 + InboundTimeout::kUntilIdentifiedMs; now_ms += 10) {
    timeout.OnReceived(now_ms);
    REQUIRE_FALSE(timeout.IsOver(now_ms));
  }
  CHECK(timeout.IsOver(1001 + InboundTimeout::kUntilIdentifiedMs));
}

TEST_CASE("inbound timeout: an identified peer times out after a long silence") {
  InboundTimeout timeout(0);
  timeout.OnIdentified(2000);
  CHECK_FALSE(timeout.IsOver(20'000));
  timeout.OnReceived(20'000);
  CHECK_FALSE(timeout.IsOver(20'000 + InboundTimeout::kSilenceMs));
  CHECK(timeout.IsOver(20'001 + InboundTimeout::kSilenceMs));
}
