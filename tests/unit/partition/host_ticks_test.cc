#include <doctest/doctest.h>

#include "server/partition/host/host_table.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

constexpr uint64_t kBeatMs = 50;

// A host whose ticks are left to HostTicks, every 10 ms, as a shard has it.
struct TickedHost : HostFixture {
  TickedHost() { ticks.Add(*host); }

  // Returns the number of full ticks.
  size_t TickUntil(
      uint64_t until_ms, const std::function<void()>& each = [] {}) {
    size_t flushed = 0;
    for (uint64_t ms = now_ms - now_ms % 10 + 10; ms <= until_ms; ms += 10) {
      ReadClock(ms);
      const size_t before = owner.active;
      ticks.Tick(ms, kBeatMs);
      if (owner.active != before) {
        ++flushed;
        host->Flush();
        ticks.OnFlushed(*host);
      }
      each();
    }
    return flushed;
  }
  void Hear() {
    const size_t before = owner.active;
    host->OnMessage(2, raft::Heartbeat{.term = 1, .commit = 0, .round = ++round});
    if (owner.active != before) host->Flush();
  }

  HostTicks ticks;
  uint64_t round = 0;
};

}  // namespace

TEST_CASE("host ticks: a follower that hears its leader costs a tick a second") {
  TickedHost fixture;
  fixture.Hear();
  uint64_t heard_ms = 0;
  const auto hear = [&] {
    if (fixture.now_ms < heard_ms + kBeatMs) return;
    heard_ms = fixture.now_ms;
    fixture.Hear();
  };
  fixture.TickUntil(500, hear);
  CHECK(fixture.host->quiet());
  CHECK(fixture.ticks.all_quiet());
  CHECK(fixture.TickUntil(10'500, hear) <= 11);
  CHECK(fixture.transport.Of<raft::HeartbeatReply>().size() > 200);
  CHECK(fixture.host->partition().leader() == 2);
}

TEST_CASE("host ticks: a quiet follower whose leader falls silent asks for votes in time") {
  TickedHost fixture;
  for (int i = 0; i < 40; ++i) {
    fixture.Hear();
    fixture.TickUntil(fixture.now_ms + kBeatMs);
  }
  REQUIRE(fixture.host->quiet());
  const uint64_t last_heard_ms = fixture.now_ms - kBeatMs;
  fixture.TickUntil(last_heard_ms + 490);
  CHECK(fixture.transport.Of<raft::PreVoteRequest>().empty());
  fixture.TickUntil(last_heard_ms + 830);
  CHECK_FALSE(fixture.transport.Of<raft::PreVoteRequest>().empty());
}

TEST_CASE("host ticks: a quiet leader sends its heartbeats, and gives up when nobody answers") {
  TickedHost fixture;
  fixture.Lead();
  const auto answer = [&] {
    const auto heartbeats = fixture.transport.Of<raft::Heartbeat>();
    fixture.transport.sent.clear();
    if (heartbeats.empty()) return;
    for (const raft::NodeId node : {2, 3}) {
      fixture.From(node, raft::HeartbeatReply{.term = fixture.term(),
                                              .round = heartbeats.back().round,
                                              .last = fixture.last().index});
    }
  };
  fixture.From(3, raft::AppendReply{.term = fixture.term(), .match = fixture.last().index});
  fixture.TickUntil(fixture.now_ms + 500, answer);
  CHECK(fixture.host->quiet());
  CHECK(fixture.TickUntil(fixture.now_ms + 10'000, answer) <= 11);
  CHECK(fixture.host->partition().serving());
  CHECK(fixture.host->replica().HasReadLease(fixture.now_ms));

  const uint64_t begin_ms = fixture.now_ms;
  fixture.transport.sent.clear();
  fixture.TickUntil(begin_ms + 400);
  CHECK(fixture.transport.Of<raft::Heartbeat>().size() >= 2 * 7);
  fixture.TickUntil(begin_ms + 1100);
  CHECK_FALSE(fixture.host->state().IsLeader());
}

TEST_CASE("host ticks: a follower that suspects its leader asks for votes when the lease is over") {
  TickedHost fixture;
  fixture.Hear();
  fixture.TickUntil(400, [&] { fixture.Hear(); });
  REQUIRE(fixture.host->quiet());
  fixture.host->replica().Suspect(2);
  fixture.host->Flush();
  fixture.ticks.OnFlushed(*fixture.host);
  CHECK_FALSE(fixture.ticks.all_quiet());
  fixture.TickUntil(890);
  CHECK(fixture.transport.Of<raft::PreVoteRequest>().empty());
  fixture.TickUntil(910);
  CHECK_FALSE(fixture.transport.Of<raft::PreVoteRequest>().empty());
}

TEST_CASE("host ticks: a command that waits is told when its time is up, however quiet it was") {
  TickedHost fixture;
  fixture.Hear();
  fixture.TickUntil(400, [&] { fixture.Hear(); });
  REQUIRE(fixture.host->quiet());
  fixture.TickUntil(2000);  // The leader falls silent, and no new one is elected.
  REQUIRE(fixture.host->partition().leader() == raft::kNobody);
  const auto answer = fixture.Submit({"get", "a"});
  const uint64_t asked_ms = fixture.now_ms;
  CHECK_FALSE(fixture.host->quiet());
  fixture.TickUntil(asked_ms + 990);
  CHECK(answer->empty());
  fixture.TickUntil(asked_ms + 1010);
  CHECK(answer->starts_with("-CLUSTERDOWN"));
}

TEST_CASE("host ticks: one that is removed is not looked at any more") {
  TickedHost fixture;
  fixture.TickUntil(100);
  fixture.ticks.Remove(*fixture.host);
  fixture.host.reset();
  fixture.ticks.Tick(1000, kBeatMs);
  fixture.ticks.Tick(1010, kBeatMs);
  CHECK(fixture.ticks.all_quiet());
}

}  // namespace server
