#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("definitions: a node that is cut off does not say that there is nothing to remove") {
  SimCluster cluster({.traits = {"forwarding"}});
  cluster.Start();
  cluster.Settle();
  cluster.network.Isolate(3);
  Client(cluster, 1).Insist({"ACL", "SETUSER", "guest", "on", "nopass"});
  Client client(cluster, 3);
  client.timeout = 30 * kSecond;
  const Reply reply = client.Call({"ACL", "DELUSER", "guest"});
  CHECK_MESSAGE(OutcomeOf(reply) == linearizability::Outcome::kNotExecuted, TextOf(reply));
  cluster.network.Heal();
  CHECK(client.Insist({"ACL", "DELUSER", "guest"}).text == "1");
  CHECK(cluster.violation() == "");
}

}  // namespace sim
