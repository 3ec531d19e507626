#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>

#include "base/random.h"
#include "server/families/sketches/t_digest/distribution.h"
#include "tests/compatibility/families/redis_sketches.h"
#include "tests/unit/families/sketch_harness.h"

namespace server::t_digest {
namespace {

using sketch_tests::Ask;
using sketch_tests::FromHex;
using sketch_tests::PayloadAt;
using sketch_tests::WithoutFooter;

constexpr uint64_t kSeed = 31;

TEST_CASE("t-digest: the commands that made Redis's payload make the same bytes") {
  Replica replica(1);
  std::string add = "tdigest.add k";
  for (int i = 0; i < 500; ++i) add += " " + std::to_string(i * i % 997);
  Ask(replica, "tdigest.create k");
  Ask(replica, add);
  CHECK(WithoutFooter(PayloadAt(replica, "k")) ==
        WithoutFooter(FromHex(sketch_tests::kRedisTDigest)));
}

TEST_CASE("t-digest: Redis's payload gives Redis's replies") {
  Replica replica(1);
  REQUIRE(replica.Lead({"restore", "k", "0", FromHex(sketch_tests::kRedisTDigest)}) == "+OK\r\n");
  CHECK(Ask(replica, "type k") == "TDIS-TYPE");
  CHECK(Ask(replica, "tdigest.min k") == "0");
  CHECK(Ask(replica, "tdigest.max k") == "996");
  const auto gives = [&replica](const std::string& command, double expected) {
    CHECK(std::stod(Ask(replica, command)) == doctest::Approx(expected).epsilon(1e-14));
  };
  gives("tdigest.quantile k 0.1", 91.49773755656109);
  gives("tdigest.quantile k 0.5", 498.84610956932875);
  gives("tdigest.quantile k 0.99", 987);
  gives("tdigest.cdf k 100", 0.11039653264478053);
  gives("tdigest.cdf k 500", 0.5010117704315225);
}

TEST_CASE("t-digest: few observations give exact replies") {
  Replica replica(1);
  Ask(replica, "tdigest.create k compression 1000");
  CHECK(Ask(replica, "tdigest.min k") == "nan");
  CHECK(Ask(replica, "tdigest.quantile k 0 1") == "nan nan");
  CHECK(Ask(replica, "tdigest.trimmed_mean k 0 1") == "nan");
  CHECK(Ask(replica, "tdigest.revrank k 1") == "-2");
  CHECK(replica.Lead({"tdigest.byrank", "k", "0"}, 3) == "*1\r\n,nan\r\n");

  Ask(replica, "tdigest.add k 1 2 2 3 3 3 4 4 4 4 5 5 5 5 5");
  CHECK(Ask(replica, "tdigest.quantile k 0 .1 .2 .3 .4 .5 .6 .7 .8 .9 1") ==
        "1 2 3 3 4 4 4 5 5 5 5");
  CHECK(Ask(replica, "tdigest.cdf k 0 3 3.5 inf") == "0 0.3 0.4 1");
  CHECK(Ask(replica, "tdigest.byrank k 0 1 2 3 9 10 14 15") == "1 2 2 3 4 5 5 inf");
  CHECK(Ask(replica, "tdigest.byrevrank k 0 4 5 13 14 15") == "5 5 4 2 1 -inf");

  Ask(replica, "tdigest.reset k");
  Ask(replica, "tdigest.add k 10 20 30 40 50 60");
  CHECK(Ask(replica, "tdigest.rank k 0 10 20 60 70") == "-1 0 1 5 6");
  CHECK(Ask(replica, "tdigest.revrank k 0 10 20 60 70") == "6 5 4 0 -1");
  Ask(replica, "tdigest.add k 70 80 90 100");
  CHECK(Ask(replica, "tdigest.trimmed_mean k 0.1 0.6") == "40");
  CHECK(Ask(replica, "tdigest.trimmed_mean k 0.3 0.9") == "65");
  CHECK(Ask(replica, "tdigest.info k")
            .starts_with("Compression 1000 Capacity 6010 Merged nodes 10 Unmerged nodes 0"));
}

TEST_CASE("t-digest: MERGE keeps or overrides its destination, also on a follower") {
  Replica leader(1);
  for (const char* command : {"tdigest.create a compression 50", "tdigest.add a 1 2",
                              "tdigest.create b compression 70", "tdigest.add b 3"})
    Ask(leader, command);
  const auto merges = [&leader](const std::string& arguments, const std::string& compression,
                                const std::string& values) {
    CAPTURE(arguments);
    CHECK(Ask(leader, "tdigest.merge to " + arguments) == "OK");
    CHECK(Ask(leader, "tdigest.info to").starts_with("Compression " + compression + " "));
    CHECK(Ask(leader, "tdigest.byrank to 0 1 2 3") == values);
  };
  merges("2 a b", "70", "1 2 3 inf");
  merges("1 a override", "50", "1 2 inf inf");
  merges("1 b", "50", "1 2 3 inf");
  merges("2 to b override compression 90", "90", "1 2 3 3");

  Replica follower(2);
  follower.Apply(leader.log.Take());
  CHECK(PayloadAt(follower, "to") == PayloadAt(leader, "to"));
}

TEST_CASE("t-digest: a refused command changes and logs nothing") {
  Replica replica(1);
  for (const char* command : {"set text 1", "tdigest.create k", "tdigest.add k 1"})
    Ask(replica, command);
  for (int i = 0; i < 52; ++i) REQUIRE(Ask(replica, "tdigest.merge k 1 k") == "OK");
  const std::string before = PayloadAt(replica, "k");
  replica.log.Take();
  for (const std::string command : {"tdigest.create k",
                                    "tdigest.create n compression",
                                    "tdigest.create n compression 0",
                                    "tdigest.create n compression 100001",
                                    "tdigest.add n 1",
                                    "tdigest.add text 1",
                                    "tdigest.add k 1 nan",
                                    "tdigest.add k 1 inf",
                                    "tdigest.merge k 1 k",
                                    "tdigest.merge n 0 k",
                                    "tdigest.merge n 2 k",
                                    "tdigest.merge n 2 k absent",
                                    "tdigest.merge n 1 text",
                                    "tdigest.merge text 1 k override",
                                    "tdigest.merge n 1 k compression",
                                    "tdigest.merge n 1 k other",
                                    "tdigest.quantile k 1.1",
                                    "tdigest.byrank k -1",
                                    "tdigest.cdf k x",
                                    "tdigest.trimmed_mean k 0.5 0.5",
                                    "tdigest.reset n"}) {
    CAPTURE(command);
    CHECK(replica.Lead(sketch_tests::SplitWords(command)).starts_with("-"));
  }
  CHECK(replica.log.Take().empty());
  CHECK(PayloadAt(replica, "k") == before);
}

TEST_CASE("t-digest: observations that come one at a time give accurate quantiles") {
  CAPTURE(kSeed);
  uint64_t random = kSeed;
  Sketch sketch(100);
  std::vector<double> values;
  for (int i = 0; i < 20'000; ++i) {
    values.push_back(static_cast<double>(base::NextRandom(random) >> 11));
    Observations one;
    one.Add(values.back());
    sketch.Merge(std::move(one));
  }
  CHECK(sketch.size() < 70);
  std::sort(values.begin(), values.end());
  const Distribution distribution(sketch);
  for (const double rank : {20, 200, 2000, 10'000, 18'000, 19'800, 19'980}) {
    CAPTURE(rank);
    const double value = distribution.ValueAt(rank);
    const auto found = std::lower_bound(values.begin(), values.end(), value) - values.begin();
    CHECK(std::abs(static_cast<double>(found) - rank) <= 5 + std::min(rank, 20'000 - rank) / 10);
    CHECK(distribution.RankOf(value) == doctest::Approx(rank));
  }
}

TEST_CASE("t-digest: extreme values give finite estimates") {
  Replica replica(1);
  Ask(replica, "tdigest.create k compression 1");
  for (int i = 0; i < 50; ++i) Ask(replica, "tdigest.add k 1.7e308 -1.7e308 1e-300");
  for (const char* command :
       {"tdigest.quantile k 0.3", "tdigest.cdf k 1e308", "tdigest.trimmed_mean k 0.5 1"})
    CHECK(std::isfinite(std::stod(Ask(replica, command))));
  CHECK(replica.Lead({"restore", "copy", "0", PayloadAt(replica, "k")}) == "+OK\r\n");
}

TEST_CASE("t-digest: centroids that resist merging stay within what a decoder accepts") {
  Observations added;
  double mean = 1;
  // Each heavy centroid is too heavy for its rank, and keeps two light ones apart.
  for (const double heavy : {1.0, 1e3, 1e6, 1e9, 1e12, 1e15}) {
    for (const double weight : {heavy, 1.0}) {
      for (const double sign : {-1, 1}) added.centroids.push_back({sign / mean, weight});
      added.weight += 2 * weight;
      ++mean;
    }
  }
  added.min = -1;
  added.max = 1;
  Sketch sketch(1);
  sketch.Merge(std::move(added));
  CHECK(std::ssize(sketch.observations().centroids) <= sketch.capacity());
  CHECK(storage::DecodeFamilyValue(sketch_tests::EncodingOf(sketch)) != nullptr);
}

TEST_CASE("t-digest: a damaged payload is refused or usable") {
  sketch_tests::UseDamagedPayloads(
      FromHex(sketch_tests::kRedisTDigest),
      {"tdigest.quantile k 0.003 0.5 0.997", "tdigest.rank k 0 500 996", "tdigest.add k 5"});
}

}  // namespace
}  // namespace server::t_digest
