#include <doctest/doctest.h>

#include <numeric>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/session_client.h"

namespace sim {

TEST_CASE("channels: messages keep their order when a spare connection replaces a silent one") {
  SimCluster cluster(Plan{});
  cluster.Start();
  REQUIRE(cluster.Settle());
  std::vector<int> received;
  SessionClient subscriber(cluster, 2);
  subscriber.on_push = [&](const Reply& push) {
    received.push_back(std::stoi(push.elements.at(2).text));
  };
  REQUIRE(subscriber.Open({{"SUBSCRIBE", "news"}}));

  // TCP's next retransmission comes well after the end of each cut.
  Client publisher(cluster, 1);
  std::vector<int> sent(600);
  std::iota(sent.begin(), sent.end(), 0);
  for (const int number : sent) {
    if (number % 200 == 0) cluster.network.CutBoth(1, 2);
    if (number % 200 == 25 + number / 200 * 25) cluster.network.Heal();
    publisher.Call({"PUBLISH", "news", std::to_string(number)});
    cluster.Sleep(10 * kMillisecond);
  }
  cluster.Sleep(5 * kSecond);
  CHECK(received == sent);
  CHECK(cluster.violation() == "");
}

}  // namespace sim
