#include "tests/simulation/simulator/options.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace {

using simulator::Options;

std::optional<Options> Parse(const std::vector<std::string_view>& words,
                             const char* environment_seed = nullptr) {
  std::string error;
  const std::optional<Options> options = simulator::ParseOptions(words, environment_seed, error);
  CHECK(options.has_value() == error.empty());
  return options;
}

}  // namespace

TEST_CASE("simulator options: numbers are taken whole, and a campaign of nothing is refused") {
  const std::vector<std::vector<std::string_view>> refused = {{"--seed"},
                                                              {"--seed", "12x"},
                                                              {"--seed", ""},
                                                              {"--seed", "-1"},
                                                              {"--minutes"},
                                                              {"--minutes", "0"},
                                                              {"--minutes", "-1"},
                                                              {"--minutes", "x"},
                                                              {"--seconds", "0"},
                                                              {"--seconds", "nan"},
                                                              {"--seeds", "0"},
                                                              {"--jobs", "0"},
                                                              {"--jobs", "65"},
                                                              {"--nodes", "0"},
                                                              {"--nodes", "3-2"},
                                                              {"--nodes", "3-10"},
                                                              {"--nodes", "3-"},
                                                              {"--fault", "no-such"},
                                                              {"--fault"},
                                                              {"--duration", "0"},
                                                              {"--duration", "x"},
                                                              {"--minutes", "1e400"},
                                                              {"--first", "x"},
                                                              {"--what"},
                                                              {"word"},
                                                              {"--with", "cache,no-such"},
                                                              {"--with", ""},
                                                              {"--minutes", "--twice"}};
  for (const auto& words : refused) {
    CAPTURE(std::string(words.front()));
    CAPTURE(words.size() > 1 ? std::string(words[1]) : "");
    CHECK_FALSE(Parse(words));
  }
  CHECK_FALSE(Parse({}, "junk"));
  CHECK_FALSE(Parse({}, ""));
}

TEST_CASE("simulator options: what is asked for is what runs") {
  const auto options = Parse({"--minutes", "0.5", "--jobs", "2", "--nodes", "3-5", "--fault",
                              "none", "--first", "7", "--duration", "9", "--twice", "--leaders",
                              "--with", "cache,moves", "--without", "dns"});
  REQUIRE(options);
  CHECK(options->seconds == 30);
  CHECK(options->jobs == 2);
  CHECK(options->limits.nodes_min == 3);
  CHECK(options->limits.nodes_max == 5);
  CHECK(options->first == 7);
  CHECK(options->limits.duration == 9 * sim::kSecond);
  CHECK(options->twice);
  CHECK(options->limits.checks_leaders);
  CHECK(options->limits.traits ==
        std::map<std::string, bool>{{"cache", true}, {"moves", true}, {"dns", false}});
  CHECK_FALSE(options->seed);
  CHECK(Parse({"--seed", "18446744073709551615"})->seed == UINT64_MAX);
  CHECK(Parse({"--seed", "1"}, "2")->seed == 2);
  CHECK(Parse({"--help"})->help.find("--without") != std::string::npos);
  const auto only = Parse({"--only", "moves", "--with", "cache", "--with", "dns"})->limits.traits;
  CHECK((only.at("moves") && only.at("cache") && only.at("dns")));
  CHECK_FALSE(only.at("transactions"));
  CHECK_FALSE(Parse({})->limits.checks_leaders);
}
