#include <doctest/doctest.h>

#include "tests/unit/partition/host_fixture.h"

namespace server {

TEST_CASE("host: when it closes, what has run is of unknown fate and what has not is handed back") {
  HostFixture fixture;
  const auto early = fixture.Submit({"set", "a", "1"});
  CHECK(early->empty());  // There is no leader yet.
  SUBCASE("before there was a leader") {
    std::vector<Deferred> waiting = fixture.host->Close();
    REQUIRE(waiting.size() == 1);
    CHECK(early->empty());
    waiting[0].answer(Outcome::Replied("elsewhere"));
    CHECK(*early == "elsewhere");
  }
  SUBCASE("while it leads") {
    fixture.Lead();
    CHECK(*early == "+OK\r\n");
    const auto late = fixture.Submit({"set", "a", "2"});
    const auto read = fixture.Submit({"get", "b"});
    fixture.host->Flush();
    CHECK(late->empty());
    CHECK(*read == "$-1\r\n");
    CHECK(fixture.host->Close().empty());
    CHECK(late->starts_with("-UNCERTAIN "));
  }
}

// A newcomer restarts with the snapshot of a founder. Its node must not wait until it leads.
TEST_CASE("host: a replica is not alone in a group whose only member is another") {
  CHECK(HostFixture({1}).host->membership().alone());
  CHECK(!HostFixture({2}).host->membership().alone());
}

TEST_CASE("host: a learner answers no stale reads, since it may be as old as the group") {
  HostFixture fixture({2, 3, 4});  // This one is 1.
  fixture.From(2, raft::Heartbeat{.term = 1, .commit = 0, .round = 1});
  const Command* get = FindCommand("get");
  CHECK(fixture.host->partition().Admit(*get, /*stale=*/true, fixture.now_ms) == Admission::kMoved);
}

}  // namespace server
