#include "server/peer/inbound_timeout.h"

#include <doctest/doctest.h>

using server::InboundTimeout;

TEST_CASE("inbound patience: who does not say its name is given up, whatever else it sends") {
  InboundTimeout patience(1000);
  for (uint64_t now_ms = 1000; now_ms <= 1000 + InboundTimeout::kUntilNamedMs; now_ms += 10) {
    patience.Heard(now_ms);
    REQUIRE_FALSE(patience.IsOver(now_ms));
  }
  CHECK(patience.IsOver(1001 + InboundTimeout::kUntilNamedMs));
}

TEST_CASE("inbound patience: who has said it is given up once it is silent for long") {
  InboundTimeout patience(0);
  patience.Named(2000);
  CHECK_FALSE(patience.IsOver(20'000));
  patience.Heard(20'000);
  CHECK_FALSE(patience.IsOver(20'000 + InboundTimeout::kSilenceMs));
  CHECK(patience.IsOver(20'001 + InboundTimeout::kSilenceMs));
}
