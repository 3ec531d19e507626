#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/platform/config/config.h"

namespace {

server::Config FromEnvironment(const std::vector<std::string>& environment) {
  auto config = server::Config::Load({.environment = environment});
  REQUIRE_MESSAGE(config.has_value(), config.error().what);
  return std::move(*config);
}

bool Has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("environment: unknown LOOMCACHE_ variables cause a warning, without their values") {
  server::Config config = FromEnvironment({"LOOMCACHE_FOO=secret", "LOOMCACHE_HZ=20"});
  CHECK(config.settings().hz == 20);
  const std::vector<std::string> warnings = config.TakeWarnings();
  REQUIRE(warnings.size() == 1);
  CHECK(Has(warnings[0], "LOOMCACHE_FOO is ignored: there is no setting 'foo'"));
  CHECK(Has(warnings[0], "LOOMCACHE_MAXMEMORY is maxmemory"));
  CHECK_FALSE(Has(warnings[0], "secret"));
  CHECK(config.TakeWarnings().empty());
}

TEST_CASE("environment: what Kubernetes injects for a Service is told apart from a setting") {
  server::Config linked = FromEnvironment({"LOOMCACHE_PORT=tcp://10.0.0.1:6379"});
  CHECK(linked.settings().port == 6379);
  CHECK(Has(linked.TakeWarnings().at(0), "enableServiceLinks: false"));
  server::Config config = FromEnvironment(
      {"LOOMCACHE_SERVICE_HOST=10.0.0.1", "LOOMCACHE_SERVICE_PORT=6379",
       "LOOMCACHE_SERVICE_PORT_CLIENT=6379", "LOOMCACHE_PORT_6379_TCP=tcp://10.0.0.1:6379",
       "LOOMCACHE_PORT_6379_TCP_PROTO=tcp", "LOOMCACHE_PORT_6379_TCP_PORT=1",
       "LOOMCACHE_PORT_6379_TCP_ADDR=10.0.0.1", "LOOMCACHE_CLIENT_PORT=tcp://10.0.0.2:6379",
       "LOOMCACHE_PORT=7000"});
  CHECK(config.settings().port == 7000);
  CHECK(config.TakeWarnings().empty());
}

TEST_CASE("environment: an empty password is spoken of") {
  CHECK(Has(FromEnvironment({"LOOMCACHE_REQUIREPASS="}).TakeWarnings().at(0),
            "LOOMCACHE_REQUIREPASS is empty"));
  CHECK(FromEnvironment({"LOOMCACHE_REQUIREPASS=x"}).TakeWarnings().empty());
}

}  // namespace
