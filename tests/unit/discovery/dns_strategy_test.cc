#include "discovery/dns_strategy.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/harness/seed.h"

namespace {

using discovery::AddressAnswer;
using discovery::DnsStrategy;
using discovery::Endpoint;
using discovery::Lookup;
using discovery::SrvAnswer;
using discovery::SrvRecord;

SrvAnswer Found(std::vector<SrvRecord> records, uint32_t ttl_s = 30) {
  return {.outcome = Lookup::kFound, .records = std::move(records), .ttl_s = ttl_s, .why = ""};
}
SrvAnswer Without(Lookup outcome, const std::string& why = "why") {
  return {.outcome = outcome, .records = {}, .ttl_s = 0, .why = why};
}

// Returns preset answers at once, or holds the query.
class FakeResolver final : public discovery::Resolver {
 public:
  void AskSrv(const std::string& name, std::function<void(const SrvAnswer&)> done) override {
    ++asked;
    last_srv_name = name;
    if (silent) return kept.push_back(std::move(done));
    done(srv);
  }
  void AskAddresses(const std::string& name,
                    std::function<void(const AddressAnswer&)> done) override {
    ++asked_addresses;
    last_address_name = name;
    done(addresses);
  }

  SrvAnswer srv = Without(Lookup::kNoSuchName);
  AddressAnswer addresses{.outcome = Lookup::kNoSuchName, .records = {}, .ttl_s = 0, .why = "why"};
  bool silent = false;
  std::vector<std::function<void(const SrvAnswer&)>> kept;
  int asked = 0;
  int asked_addresses = 0;
  std::string last_srv_name;
  std::string last_address_name;
};

struct Fixture {
  FakeResolver resolver;
  DnsStrategy strategy{{.service = "cache", .fallback_port = 16379, .seed = tests::Seed(1)},
                       resolver};
  uint64_t now_ms = 1'000'000;

  void Pass(uint64_t ms, bool hurry = false) {
    for (const uint64_t until_ms = now_ms + ms; now_ms < until_ms; now_ms += 10) {
      strategy.Tick(now_ms, hurry);
    }
  }
  std::vector<std::string> Notices() {
    std::vector<std::string> texts;
    while (const auto notice = strategy.TakeNotice()) texts.push_back(notice->text);
    return texts;
  }
};

}  // namespace

TEST_CASE("dns: a pod misses its name only among names of its own service") {
  using discovery::ListsOnlyOtherPods;
  const Endpoint other{"cache-10.pods.shop.svc.cluster.local.", 1};
  const Endpoint own{"cache-1.pods.shop.svc.cluster.local.", 1};
  CHECK(ListsOnlyOtherPods({other}, "cache-1.pods.shop.svc"));
  CHECK_FALSE(ListsOnlyOtherPods({other, own}, "cache-1.pods.shop.svc"));
  CHECK_FALSE(ListsOnlyOtherPods({other}, "cache-1.example.org"));
  CHECK_FALSE(ListsOnlyOtherPods({other}, ""));
}

TEST_CASE_FIXTURE(Fixture, "dns: SRV records of the bus port are whom to dial") {
  resolver.srv = Found({{"c-0.cache", 17001}, {"c-1.cache", 17002}, {"", 1}, {"nowhere", 0}});
  CHECK_FALSE(strategy.has_answer());
  Pass(10);
  CHECK(resolver.last_srv_name == "_bus._tcp.cache");
  CHECK(strategy.has_answer());
  CHECK(strategy.endpoints() ==
        std::vector<Endpoint>{{"c-0.cache.", 17001}, {"c-1.cache.", 17002}});
  CHECK(resolver.asked_addresses == 0);
}

TEST_CASE_FIXTURE(Fixture, "dns: without SRV records the service's addresses are dialled") {
  for (const Lookup outcome : {Lookup::kNoSuchName, Lookup::kNoRecords, Lookup::kFailed}) {
    resolver.srv = Without(outcome);
    resolver.addresses = {
        .outcome = Lookup::kFound, .records = {"10.0.0.1", "fd00::1"}, .ttl_s = 5, .why = ""};
    Pass(10'000);
    CHECK(resolver.last_address_name == "cache");
    CHECK(strategy.endpoints() == std::vector<Endpoint>{{"10.0.0.1", 16379}, {"fd00::1", 16379}});
  }
}

TEST_CASE_FIXTURE(Fixture, "dns: once there are SRV records, addresses that stood in for them go") {
  resolver.addresses = {.outcome = Lookup::kFound, .records = {"10.0.0.1"}, .ttl_s = 5, .why = ""};
  Pass(10);
  REQUIRE(strategy.endpoints() == std::vector<Endpoint>{{"10.0.0.1", 16379}});
  resolver.srv = Found({{"c-0", 1}});
  Pass(10'000);
  CHECK(strategy.endpoints() == std::vector<Endpoint>{{"c-0.", 1}});
}

TEST_CASE_FIXTURE(Fixture, "dns: NXDOMAIN at the start is nobody yet, and is asked again soon") {
  Pass(5'000, /*hurry=*/true);
  CHECK_FALSE(strategy.has_answer());
  CHECK(resolver.asked >= 9);
  CHECK(resolver.asked <= 12);
  CHECK(Notices() == std::vector<std::string>{"_bus._tcp.cache: no peers yet (why); asking on"});
  resolver.srv = Found({{"c-0", 1}});
  Pass(600, /*hurry=*/true);
  CHECK(strategy.endpoints().size() == 1);
}

TEST_CASE_FIXTURE(Fixture, "dns: whatever goes wrong later, the last good answer stays") {
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}});
  Pass(10);
  const std::vector<Endpoint> good = strategy.endpoints();
  (void)Notices();
  // Address records are ignored while SRV records work.
  resolver.addresses = {.outcome = Lookup::kFound, .records = {"10.0.0.9"}, .ttl_s = 5, .why = ""};
  for (const Lookup outcome : {Lookup::kFailed, Lookup::kNoSuchName, Lookup::kNoRecords}) {
    resolver.srv = Without(outcome);
    Pass(3'600'000);
    CHECK(strategy.endpoints() == good);
    CHECK(strategy.has_answer());
  }
  CHECK(Notices() == std::vector<std::string>{
                         "_bus._tcp.cache: why; going on with the 2 nodes known from before"});
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}});
  Pass(10'000);
  CHECK(Notices() == std::vector<std::string>{"cache: found again"});
}

TEST_CASE_FIXTURE(Fixture, "dns: a failing server is asked less and less, but never given up") {
  resolver.srv = Without(Lookup::kFailed);
  Pass(2'000);
  CHECK(resolver.asked >= 3);
  const int before = resolver.asked;
  Pass(100'000);
  CHECK(resolver.asked - before <= 25);
  CHECK(resolver.asked - before >= 17);
}

TEST_CASE_FIXTURE(Fixture, "dns: a partial answer takes nobody away before it has stood for long") {
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}, {"c-2", 1}}, 5);
  Pass(10);
  resolver.srv = Found({{"c-0", 1}}, 5);
  Pass(590'000);
  CHECK(strategy.endpoints().size() == 3);
  Pass(30'000);
  CHECK(strategy.endpoints() == std::vector<Endpoint>{{"c-0.", 1}});
}

TEST_CASE_FIXTURE(Fixture,
                  "dns: no failure, however long, counts as a good answer without somebody") {
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}}, 5);
  Pass(10);
  resolver.srv = Without(Lookup::kFailed);
  Pass(3'600'000);
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}}, 5);
  Pass(10'000);
  CHECK(strategy.endpoints().size() == 2);
}

TEST_CASE_FIXTURE(Fixture, "dns: the TTL says when to ask again, between a floor and a ceiling") {
  const auto asked_in_10_min = [&](uint32_t ttl_s) {
    resolver.srv = Found({{"c-0", 1}}, ttl_s);
    Pass(120'000);  // The wait that started with the previous TTL.
    const int before = resolver.asked;
    Pass(600'000);
    return resolver.asked - before;
  };
  for (const uint32_t ttl_s : {0U, 1U, 5U}) {
    const int asked = asked_in_10_min(ttl_s);
    CHECK(asked >= 108);  // 5 s and up to a tenth more.
    CHECK(asked <= 121);
  }
  CHECK(asked_in_10_min(30) >= 18);
  CHECK(asked_in_10_min(30) <= 21);
  CHECK(asked_in_10_min(604'800) >= 9);
  CHECK(asked_in_10_min(604'800) <= 11);
}

TEST_CASE_FIXTURE(Fixture, "dns: a thousand liars do not crowd out who is named now") {
  std::vector<SrvRecord> lies;
  for (int i = 0; i < 2'000; ++i) lies.push_back({"lie-" + std::to_string(i), 1});
  resolver.srv = Found(lies, 5);
  Pass(10);
  CHECK(strategy.endpoints().size() == DnsStrategy::kEndpointsMax);
  resolver.srv = Found({{"c-0", 1}, {"c-1", 1}}, 5);
  Pass(10'000);
  CHECK(strategy.endpoints().size() == DnsStrategy::kEndpointsMax);
  const auto& now = strategy.endpoints();
  CHECK(std::find(now.begin(), now.end(), Endpoint{"c-1.", 1}) != now.end());
  Pass(620'000);
  CHECK(strategy.endpoints() == std::vector<Endpoint>{{"c-0.", 1}, {"c-1.", 1}});
}

TEST_CASE_FIXTURE(Fixture,
                  "dns: a resolver that never answers is asked anew, its late word ignored") {
  resolver.silent = true;
  Pass(31'000);
  CHECK(resolver.asked == 2);
  resolver.kept.front()(Found({{"late", 1}}));
  CHECK(strategy.endpoints().empty());
  resolver.kept.back()(Found({{"c-0", 1}}));
  CHECK(strategy.endpoints() == std::vector<Endpoint>{{"c-0.", 1}});
}

TEST_CASE("dns: an answer that comes when nobody wants it any more does nothing") {
  FakeResolver resolver;
  resolver.silent = true;
  {
    DnsStrategy strategy({.service = "cache", .fallback_port = 1, .seed = 1}, resolver);
    strategy.Tick(1, false);
  }
  REQUIRE(resolver.kept.size() == 1);
  resolver.kept.front()(Found({{"c-0", 1}}));
}
