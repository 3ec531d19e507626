// cluster-view, and the ports that depend on it.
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

std::expected<Config, ConfigError> LoadNode(const std::string& arguments,
                                            std::vector<std::string> environment = {}) {
  return Config::Load({.arguments = resp::SplitArgs(arguments + " --seeds a:1").value(),
                       .environment = std::move(environment)});
}

std::string FaultOf(const std::string& arguments) {
  const auto config = LoadNode(arguments);
  return config ? "" : config.error().what.substr(config.error().what.find('\n') + 1);
}

std::string ViewOf(const Config& config) {
  return FormatValue(*FindSetting("cluster-view"), config.settings());
}

bool Sets(Config& config, const std::vector<std::string_view>& pairs) {
  return config.Set(pairs).has_value();
}

TEST_CASE("cluster view: one-redis makes a node of a cluster, which chooses its partitions") {
  CHECK(ViewOf(LoadNode("").value()) == "redis-cluster");
  const Config one = LoadNode("--cluster-view one-redis").value();
  CHECK(one.settings().cluster_enabled);
  CHECK(one.settings().partitions_auto);
  CHECK(FaultOf("--cluster-view one-redis --cluster-enabled no") ==
        "'cluster-view one-redis' contradicts 'cluster-enabled no'");
}

TEST_CASE("cluster view: a grown node has the view that is given, or its cluster's, or one-redis") {
  const auto view = [](std::vector<std::string> arguments, const SettingValues& stored) {
    arguments.insert(arguments.end(), {"--cluster-allow-join", "yes"});
    const auto recall = [&stored](const Settings&) { return stored; };
    return ViewOf(Config::Load({.arguments = std::move(arguments)}, {.recall = recall}).value());
  };
  const SettingValues forwarding = {{"cluster-view", "forwarding"}};
  CHECK(view({}, {}) == "one-redis");
  CHECK(view({}, forwarding) == "forwarding");
  CHECK(view({"--cluster-view", "redis-cluster"}, forwarding) == "redis-cluster");
}

TEST_CASE("cluster view: CONFIG SET switches forwarding, but not one-redis") {
  Config cluster = LoadNode("--cluster-enabled yes").value();
  CHECK(Sets(cluster, {"cluster-view", "forwarding"}));
  CHECK_FALSE(Sets(cluster, {"cluster-view", "one-redis"}));
  CHECK(ViewOf(cluster) == "forwarding");
  Config one = LoadNode("--cluster-view one-redis").value();
  CHECK_FALSE(Sets(one, {"cluster-view", "forwarding"}));
  CHECK(ViewOf(one) == "one-redis");
}

TEST_CASE("cluster view: a removed switch is refused from every source, with the step to take") {
  const auto says = [](const std::string& text, std::string_view step) {
    return text.find(step) != std::string::npos;
  };
  CHECK(says(FaultOf("--cluster-standalone yes"), "'cluster-view one-redis', with 'partitions 1'"));
  const auto from_variable = LoadNode("", {"LOOMCACHE_CLUSTER_FORWARD=yes"});
  REQUIRE_FALSE(from_variable.has_value());
  CHECK(says(from_variable.error().what, "'cluster-view forwarding'"));

  const std::string path =
      std::filesystem::temp_directory_path() / ("loomcache-view-" + std::to_string(getpid()));
  std::ofstream(path) << "cluster-enabled yes\ncluster-forward no\n";
  CHECK(says(FaultOf(path), "'cluster-view redis-cluster'"));
  std::filesystem::remove(path);

  Config config = LoadNode("--cluster-enabled yes").value();
  const std::string_view pair[] = {"cluster-forward", "yes"};
  const Config::SetResult set = config.Set(pair);
  REQUIRE_FALSE(set.has_value());
  CHECK(says(set.error(), "'cluster-view forwarding'"));
  CHECK(config.Get({pair, 1}).empty());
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
