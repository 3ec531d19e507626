#include "server/http/protocol/readiness.h"

#include <doctest/doctest.h>

namespace {

using namespace server::http;  // NOLINT: what is tested.

ReadyFacts Sound() {
  return {.listening = true,
          .silent_shards = {},
          .clustered = true,
          .member = true,
          .expected = {"a", "b", "c"},
          .expected_count = 3,
          .connected = {"a", "b", "c"},
          .partitions = 4,
          .loading = {},
          .leaderless = {},
          .behind = {}};
}

bool Ready(const ReadyFacts& facts) { return Readiness().Judge(facts, 1).ready; }

TEST_CASE("ready: a member whose partitions are loaded, led and caught up is ready") {
  CHECK(Ready(Sound()));
}

TEST_CASE("ready: each thing that is missing is named, and alone makes the node unready") {
  struct Case {
    std::string name;
    ReadyFacts facts;
  };
  std::vector<Case> cases(11, {"", Sound()});
  cases[0].name = "running";
  cases[0].facts.stopping = true;
  cases[1].name = "shards";
  cases[1].facts.silent_shards = {1};
  cases[2].name = "loaded";
  cases[2].facts.loading = {3};
  cases[3].name = "listening";
  cases[3].facts.listening = false;
  cases[4].name = "member";
  cases[4].facts.member = false;
  cases[5].name = "caught-up";
  cases[5].facts.behind = {2};
  cases[6].name = "caught-up";
  cases[6].facts.lost_replicas = 1;
  cases[7].name = "leaders";
  cases[7].facts.leaderless = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9};
  cases[8].name = cases[9].name = cases[10].name = "caught-up";
  cases[8].facts.missing_replicas = 1;
  cases[9].facts.control_joins = true;
  cases[10].facts.short_partitions = 1;
  for (const Case& wrong : cases) {
    CAPTURE(wrong.name);
    const ReadyVerdict verdict = Readiness().Judge(wrong.facts, 1);
    CHECK_FALSE(verdict.ready);
    for (const ReadyCheck& check : verdict.checks) {
      CAPTURE(check.name);
      CHECK(check.ok == (check.name != wrong.name));
      CHECK_FALSE(check.reason.empty());
    }
    CHECK(ReadyText(verdict).find("[-] " + wrong.name + ": ") != std::string::npos);
    CHECK(ReadyText(verdict).starts_with("unready\n"));
  }
}

TEST_CASE("ready: a server of its own is no member, and waits for nobody") {
  ReadyFacts facts{.listening = true,
                   .silent_shards = {},
                   .expected = {},
                   .connected = {},
                   .partitions = 1,
                   .loading = {},
                   .leaderless = {},
                   .behind = {}};
  CHECK(Ready(facts));
  facts.leaderless = {0};
  CHECK_FALSE(Readiness().Judge(facts, 1'000'000).ready);
}

TEST_CASE("ready: pods that are started one after another do not wait for each other for ever") {
  // The first of three nodes has an empty disk. It needs the others to form a cluster, but they
  // start only after it is ready.
  ReadyFacts alone = Sound();
  alone.member = false;
  alone.expected = {};
  alone.connected = {"a"};
  Readiness first;
  CHECK_FALSE(first.Judge(alone, 1000).ready);
  CHECK_FALSE(first.Judge(alone, 1000 + Readiness::kPatienceMs - 1).ready);
  const ReadyVerdict verdict = first.Judge(alone, 1000 + Readiness::kPatienceMs);
  CHECK(verdict.ready);
  CHECK(ReadyText(verdict).find("[~] member: ") != std::string::npos);

  // After a full shutdown, the first member to restart is alone, so its partitions have no leader.
  ReadyFacts restarted = Sound();
  restarted.connected = {"a", "b"};
  restarted.leaderless = {1};
  restarted.lost_replicas = 2;
  Readiness second;
  CHECK_FALSE(second.Judge(restarted, 1000).ready);
  CHECK_FALSE(second.Judge(restarted, 2000).ready);
  CHECK(second.Judge(restarted, 1000 + Readiness::kPatienceMs).ready);
}

TEST_CASE("ready: a node that its peers refuse stays unready") {
  ReadyFacts facts = Sound();
  facts.connected = {"a"};
  facts.leaderless = {1};
  facts.is_shut_out = true;
  Readiness readiness;
  CHECK_FALSE(readiness.Judge(facts, 1).ready);
  CHECK_FALSE(readiness.Judge(facts, 1 + 2 * Readiness::kPatienceMs).ready);
}

TEST_CASE("ready: who has met all others is held to everything from then on") {
  Readiness readiness;
  ReadyFacts facts = Sound();
  facts.connected = {"a", "b"};
  (void)readiness.Judge(facts, 2);
  facts.connected = {"a", "c"};  // Each peer has been connected, though never all at once.
  (void)readiness.Judge(facts, 3);
  facts.connected = {"a"};
  facts.leaderless = {1};
  CHECK_FALSE(readiness.Judge(facts, 1'000'000'000).ready);
}

TEST_CASE("ready: what a node can see to by itself is never waived") {
  ReadyFacts facts = Sound();
  facts.connected = {"a"};
  ReadyFacts stopping = facts;
  stopping.stopping = true;
  Readiness told;
  (void)told.Judge(stopping, 1);
  CHECK_FALSE(told.Judge(stopping, 1'000'000'000).ready);
  facts.loading = {1};
  Readiness readiness;
  (void)readiness.Judge(facts, 1);
  CHECK_FALSE(readiness.Judge(facts, 1'000'000'000).ready);
}

TEST_CASE("ready: a replica that has a leader must catch up, even if a peer never came") {
  ReadyFacts facts = Sound();
  facts.connected = {"a", "b"};
  facts.behind = {1};
  Readiness readiness;
  (void)readiness.Judge(facts, 1);
  const ReadyVerdict verdict = readiness.Judge(facts, 1'000'000);
  CHECK_FALSE(verdict.ready);
  CHECK(verdict.progressing);
}

TEST_CASE("ready: a long wait for leaders is no progress") {
  ReadyFacts facts = Sound();
  facts.leaderless = {1};
  Readiness readiness;
  CHECK(readiness.Judge(facts, 1).progressing);
  CHECK_FALSE(readiness.Judge(facts, 1 + Readiness::kPatienceMs).progressing);
}

TEST_CASE("ready: a starting follower applies all that it has missed, and may lag afterwards") {
  Readiness readiness;
  const auto ready = [&](uint64_t now_ms, uint64_t executed, uint64_t commit) {
    ReadyFacts facts = Sound();
    facts.followers = {{.partition = 2, .executed = executed, .commit = commit}};
    return readiness.Judge(facts, now_ms).ready;
  };
  CHECK_FALSE(ready(1, 10, 10));  // Only a heartbeat has arrived.
  CHECK_FALSE(ready(1000, 10, 50));
  CHECK_FALSE(ready(2000, 49, 60));
  CHECK(ready(3000, 50, 70));
  CHECK(ready(4000, 50, 90));
}

TEST_CASE("ready: peers delay only the first readiness, and not for ever") {
  ReadyFacts facts = Sound();
  SUBCASE("outgoing") { facts.missing_links[2].outgoing = 1; }
  SUBCASE("inbound") { facts.missing_links[2].inbound = 1; }
  SUBCASE("unfit") { facts.refuses_to_lead = true; }
  Readiness linked;
  CHECK_FALSE(linked.Judge(facts, 1).ready);
  CHECK_FALSE(linked.Judge(Sound(), 2).ready);
  CHECK(linked.Judge(Sound(), 1 + Readiness::kPeersNoticeMs).ready);
  CHECK(linked.Judge(facts, 1000).ready);

  Readiness unlinked;
  CHECK_FALSE(unlinked.Judge(facts, 1).ready);
  CHECK(unlinked.Judge(facts, 1 + Readiness::kPatienceMs).ready);
}

}  // namespace
