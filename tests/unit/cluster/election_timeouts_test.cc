#include "server/cluster/membership/election_timeouts.h"

#include <doctest/doctest.h>

using server::ElectionTimeouts;

TEST_CASE("election timeouts: a lease holds only while no node promises for less") {
  ElectionTimeouts timeouts(500);
  CHECK(timeouts.leases_hold());
  CHECK(timeouts.Hear(1, 500));
  CHECK(timeouts.Hear(2, 2000));
  CHECK(timeouts.leases_hold());
  CHECK(timeouts.Hear(2, 499));
  CHECK_FALSE(timeouts.leases_hold());
  CHECK_FALSE(timeouts.Hear(2, 499));
  CHECK(timeouts.Hear(1, 600));
  CHECK_FALSE(timeouts.leases_hold());
  CHECK(timeouts.Hear(2, 500));
  CHECK(timeouts.leases_hold());
}

TEST_CASE("election timeouts: a node that does not say is taken for one that promises nothing") {
  ElectionTimeouts timeouts(50);
  CHECK(timeouts.Hear(1, 0));
  CHECK_FALSE(timeouts.leases_hold());
  timeouts.Forget(1);
  CHECK(timeouts.leases_hold());
}

TEST_CASE("election timeouts: also of more nodes than are remembered one by one") {
  ElectionTimeouts timeouts(500);
  for (raft::NodeId node = 1; node <= 5000; ++node) timeouts.Hear(node, 500);
  CHECK(timeouts.leases_hold());
  CHECK(timeouts.Hear(6000, 400));
  CHECK_FALSE(timeouts.Hear(6001, 450));
  CHECK_FALSE(timeouts.leases_hold());
}
