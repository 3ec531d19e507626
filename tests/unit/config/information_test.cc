#include "server/platform/config/information.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/platform/config/config.h"
#include "server/platform/config/suggestion.h"
#include "server/platform/config/version.h"

namespace server {
namespace {

std::string Printed(const std::vector<std::string>& arguments) {
  const auto text = Information(arguments);
  if (!text) return "nothing";
  return *text ? **text : "error: " + text->error();
}

TEST_CASE("information: --version and --help are answered") {
  CHECK(Printed({"--version"}) == "LoomCache server v=" + std::string(kVersion) + " bits=64\n");
  CHECK(Printed({"-h"}).starts_with("Usage: loomcache"));
  CHECK(Printed({"--help", "--dir", "data"}).starts_with("Usage: loomcache"));
  CHECK(Printed({"--port", "1"}) == "nothing");
}

TEST_CASE("information: --help lists the settings, and describes one by any of its names") {
  CHECK(Printed({"--help", "settings"}).find("\nmaxmemory  ") != std::string::npos);
  CHECK(Printed({"--help", "BIO-CPULIST"})
            .ends_with("  Also called: bio-cpulist\n  CONFIG SET: no\n"));
  CHECK(Printed({"--help", "threads"})
            .ends_with("Values: 1 to 128, auto\n  Default: 1\n  CONFIG SET: no\n"));
  CHECK(Printed({"--help", "--sentinel"}).starts_with("sentinel\n  Refused: "));
  CHECK(Printed({"--help", "prot"}).starts_with("error: "));
}

TEST_CASE("information: every setting is described in a sentence") {
  for (const Setting& setting : AllSettings()) {
    CAPTURE(std::string(setting.name));
    CHECK(DescribeSetting(setting).ends_with('.'));
  }
}

TEST_CASE("suggestion: the closest setting is named, unless none is close") {
  CHECK(SuggestSetting("prot") == ". Did you mean 'port'?");
  CHECK(SuggestSetting("MAX_MEMORY_POLICY") == ". Did you mean 'maxmemory-policy'?");
  CHECK(SuggestSetting("io-thread") == ". Did you mean 'io-threads'?");
  CHECK(SuggestSetting("port=1") == ". Did you mean 'port', with a space before its value?");
  CHECK(SuggestSetting("").empty());
  CHECK(SuggestSetting("x").empty());
  CHECK(SuggestSetting("verison").empty());
  CHECK(SuggestSetting(std::string(1 << 20, 'a')).empty());
}

TEST_CASE("suggestion: the command line and the environment get one") {
  CHECK(Config::Load({.arguments = {"--maxmemroy", "1"}}).error().what.ends_with("'maxmemory'?"));
  CHECK(Config::Load({.arguments = {"--verison"}})
            .error()
            .what.ends_with("'--version', as the first argument?"));
  auto config = Config::Load({.environment = {"LOOMCACHE_REQUIREPAS=x"}});
  REQUIRE(config.has_value());
  CHECK(config->TakeWarnings().at(0).ends_with("'requirepass'?"));
}

}  // namespace
}  // namespace server
