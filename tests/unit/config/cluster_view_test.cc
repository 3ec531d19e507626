// cluster-view, the two switches that also choose it, and the ports that depend on it.
#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "resp/split_args.h"
#include "server/platform/config/config.h"

namespace server {
namespace {

tl::expected<Config, ConfigError> LoadNode(const std::string& arguments,
                                           std::vector<std::string> environment = {}) {
  return Config::Load({.arguments = resp::SplitArgs(arguments + " --seeds a:1").value(),
                       .environment = std::move(environment)});
}

std::string FaultOf(const std::string& arguments) {
  const auto config = LoadNode(arguments);
  return config ? "" : config.error().what.substr(config.error().what.find('\n') + 1);
}

// The values of cluster-view, cluster-forward and cluster-standalone.
std::string Shown(const Config& config) {
  std::string text;
  for (const std::string_view name : {"cluster-view", "cluster-forward", "cluster-standalone"})
    text += (text.empty() ? "" : " ") + config.Get({&name, 1}).at(0).second;
  return text;
}

bool Sets(Config& config, const std::vector<std::string_view>& pairs) {
  return config.Set(pairs).has_value();
}

TEST_CASE("cluster view: the setting and the switches show each other") {
  CHECK(Shown(LoadNode("").value()) == "redis-cluster no no");
  CHECK(Shown(LoadNode("--cluster-forward yes").value()) == "forwarding yes no");
  CHECK(Shown(LoadNode("--cluster-view forwarding").value()) == "forwarding yes no");
  CHECK(Shown(LoadNode("--cluster-view one-redis").value()) == "one-redis no yes");
  CHECK(Shown(LoadNode("--cluster-standalone yes --cluster-forward yes").value()) ==
        "one-redis yes yes");
}

TEST_CASE("cluster view: only cluster-standalone changes the default of partitions") {
  CHECK(LoadNode("--cluster-view one-redis").value().settings().cluster_enabled);
  CHECK(LoadNode("--cluster-view one-redis").value().settings().partitions == 16);
  CHECK(LoadNode("--cluster-standalone yes").value().settings().partitions == 1);
  CHECK_FALSE(LoadNode("--cluster-standalone yes").value().settings().partitions_auto);
  CHECK(LoadNode("--cluster-standalone yes --partitions 4").value().settings().partitions == 4);
}

TEST_CASE("cluster view: a source overrides earlier ones, but must not contradict itself") {
  CHECK(FaultOf("--cluster-view forwarding --cluster-standalone yes") ==
        "'cluster-view forwarding' contradicts 'cluster-standalone yes'");
  CHECK(FaultOf("--cluster-view forwarding --cluster-forward no") ==
        "'cluster-view forwarding' contradicts 'cluster-forward no'");
  CHECK(FaultOf("--cluster-standalone yes --cluster-enabled no") ==
        "'cluster-standalone yes' contradicts 'cluster-enabled no'");
  CHECK(
      Shown(LoadNode("--cluster-view forwarding", {"LOOMCACHE_CLUSTER_STANDALONE=yes"}).value()) ==
      "forwarding yes no");
  CHECK(Shown(LoadNode("--cluster-forward no", {"LOOMCACHE_CLUSTER_VIEW=forwarding"}).value()) ==
        "redis-cluster no no");
}

TEST_CASE("cluster view: CONFIG SET switches forwarding, but not one-redis") {
  Config cluster = LoadNode("--cluster-enabled yes").value();
  CHECK(Sets(cluster, {"cluster-forward", "yes"}));
  CHECK_FALSE(Sets(cluster, {"cluster-view", "one-redis"}));
  CHECK_FALSE(Sets(cluster, {"cluster-view", "redis-cluster", "cluster-forward", "yes"}));
  CHECK(Shown(cluster) == "forwarding yes no");
  Config one = LoadNode("--cluster-view one-redis").value();
  CHECK(Sets(one, {"cluster-forward", "yes"}));
  CHECK_FALSE(Sets(one, {"cluster-view", "forwarding"}));
  CHECK(Shown(one) == "one-redis yes yes");
}

TEST_CASE("cluster view: a rewritten file does not contradict itself") {
  const std::string path =
      std::filesystem::temp_directory_path() / ("loomcache-view-" + std::to_string(getpid()));
  std::ofstream(path) << "cluster-enabled yes\ncluster-forward yes\n";
  Config config = LoadNode(path).value();
  CHECK(Sets(config, {"cluster-view", "redis-cluster"}));
  CHECK(config.Rewrite().has_value());
  CHECK(Shown(LoadNode(path).value()) == "redis-cluster no no");
  std::filesystem::remove(path);
}

TEST_CASE("cluster view: master-service needs pods of one Redis, and names that fit into a URL") {
  const std::string pods =
      "--cluster-enabled yes --discovery dns --discovery-dns-service nodes "
      "--bootstrap-expect 3 --pod-namespace cache --master-service ";
  CHECK(FaultOf(pods + "a-master --cluster-view one-redis").empty());
  CHECK(FaultOf(pods + "a-master") ==
        "'master-service' needs 'cluster-view one-redis' and 'discovery dns'");
  CHECK(FaultOf(pods + "../pods --cluster-view one-redis") ==
        "'master-service' and 'pod-namespace' must be names of Kubernetes");
}

TEST_CASE("cluster view: the port that shows Redis Cluster is checked") {
  const std::string one = "--cluster-view one-redis ";
  CHECK(FaultOf(one + "--redis-cluster-port 7000 --redis-cluster-announce-port 7001").empty());
  CHECK(FaultOf("--cluster-enabled yes --redis-cluster-port 7000") ==
        "'redis-cluster-port' needs 'cluster-view one-redis'");
  CHECK(FaultOf(one + "--redis-cluster-port 6379") ==
        "'port' and 'redis-cluster-port' must differ, and both are 6379");
  CHECK(FaultOf(one + "--redis-cluster-announce-port 1") ==
        "'redis-cluster-announce-port' needs a 'redis-cluster-port'");
  CHECK(FaultOf(one + "--redis-cluster-port 7000 --redis-cluster-tls yes") ==
        "'redis-cluster-tls yes' needs a 'tls-port'");
}

}  // namespace
}  // namespace server
