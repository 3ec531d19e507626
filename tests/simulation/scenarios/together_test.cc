#include <doctest/doctest.h>

#include <set>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("together: a scan misses no key that moves to or from the home slot meanwhile") {
  constexpr size_t kKeys = 300;
  SimCluster cluster(
      {.traits = {"forwarding", "one-redis"}, .nodes = 1, .partitions = 3, .replicas = 1});
  cluster.Start();
  Client client(cluster);
  for (size_t i = 0; i < kKeys; ++i)
    client.Insist({"SET", std::string(1, "abc"[i % 3]) + ":" + std::to_string(i), "x"});
  const auto keep = [&](const char* patterns, size_t rules) {
    REQUIRE(client.Insist({"CONFIG", "SET", "keep-together", patterns}).text == "OK");
    cluster.Await(Stage::kSettlesWithin, "the regrouping", [&] {
      const auto& now = cluster.node(1).registry()->map.home().rules;
      return now.size() == rules && std::ranges::all_of(now, &discovery::HomeRule::is_complete)
                 ? ""
                 : "it has not ended";
    });
  };
  for (const size_t pause_at : {size_t{20}, size_t{150}, size_t{270}}) {
    for (const auto& [patterns, rules] : {std::pair("a:*", 1U), {"a:* b:*", 2U}, {"no", 0U}}) {
      std::set<std::string> seen;
      std::string cursor = "0";
      do {
        const Reply page = client.Insist({"SCAN", cursor});
        cursor = page.elements.at(0).text;
        const size_t before = seen.size();
        for (const Reply& key : page.elements.at(1).elements) seen.insert(key.text);
        if (before < pause_at && seen.size() >= pause_at) keep(patterns, rules);
      } while (cursor != "0");
      CHECK(seen.size() == kKeys);
    }
  }
  cluster.Settle();
  CHECK(cluster.violation() == "");
}

}  // namespace sim
