#include "server/cluster/asker.h"

#include <doctest/doctest.h>

#include <string>

namespace server {
namespace {

struct AskBench final : Scheduler {
  explicit AskBench(AskLimits limits = {.timeout_ms = 100}) {
    asker.emplace(*this, time, /*seed=*/UINT64_MAX, limits);
  }

  void Defer(std::function<void()> task) override { After(0, std::move(task)); }
  void After(int64_t delay_ms, std::function<void()> task) override {
    timers.emplace(time.monotonic_ms + static_cast<uint64_t>(delay_ms), std::move(task));
  }
  void Pass(uint64_t ms) {
    time.monotonic_ms += ms;
    while (!timers.empty() && timers.begin()->first <= time.monotonic_ms)
      timers.extract(timers.begin()).mapped()();
  }
  Asker<char>::Request To(std::vector<raft::NodeId> nodes) {
    const auto send = [this](const AskAttempt& to) {
      sent += std::to_string(to.node);
      last = to;
      return to.node != kUnreachable;
    };
    const auto done = [this](const Asker<char>::Replies& replies) {
      for (const auto& [node, reply] : replies) ended += std::to_string(node) + reply;
      ended += ';';
    };
    return {.nodes = std::move(nodes), .send = send, .done = done};
  }
  uint64_t Ask(std::vector<raft::NodeId> nodes) {
    asker->Ask(To(std::move(nodes)));
    return last.id;
  }

  static constexpr raft::NodeId kUnreachable = 9;
  IterationTime time;
  std::multimap<uint64_t, std::function<void()>> timers;
  std::optional<Asker<char>> asker;
  AskAttempt last{};
  std::string sent;
  std::string ended;
};

}  // namespace

TEST_CASE("asker: a request ends once, with the first reply of each node that was asked") {
  AskBench bench;
  const uint64_t id = bench.Ask({1, 2});
  bench.asker->OnReply(2, id, 'b');
  bench.asker->OnReply(2, id, 'x');
  bench.asker->OnReply(3, id, 'x');
  bench.asker->OnReply(1, id + 1, 'x');
  CHECK(bench.ended.empty());
  bench.asker->OnReply(1, id, 'a');
  CHECK(bench.ended == "1a2b;");
  bench.asker->OnReply(1, id, 'x');
  bench.Pass(100);
  CHECK(bench.ended == "1a2b;");
}

TEST_CASE("asker: the deadline leaves silent nodes out, and only the slow clock stretches it") {
  for (const bool slow : {false, true}) {
    AskBench bench({.timeout_ms = 100, .slow_clock = slow});
    bench.asker->OnReply(1, bench.Ask({1, 2}), 'a');
    bench.time.excused_ms = 50;
    bench.Pass(slow ? 149 : 99);
    CHECK(bench.ended.empty());
    bench.Pass(1);
    CHECK(bench.ended == "1a;");
    CHECK(bench.sent == "12");
  }
}

TEST_CASE("asker: nothing waits for a node that is unreachable, lost or no longer awaited") {
  AskBench bench;
  bench.Ask({});
  bench.Ask({AskBench::kUnreachable});
  CHECK(bench.ended == ";;");
  raft::NodeId confirmed = 1;
  auto request = bench.To({1, 2, 3});
  request.awaits = [&confirmed](raft::NodeId node) { return node > confirmed; };
  bench.asker->Ask(request);
  CHECK(bench.sent == "923");
  bench.asker->Recheck(/*lost=*/3);
  CHECK(bench.ended == ";;");
  confirmed = 2;
  bench.asker->Recheck();
  CHECK(bench.ended == ";;;");
}

TEST_CASE("asker: silent nodes are asked again, and one that needs time gets a new deadline") {
  AskBench bench({.timeout_ms = 100, .resend_ms = 50});
  const uint64_t id = bench.Ask({1, 2});
  bench.asker->OnReply(1, id, 'a');
  bench.asker->OnNotYet(3, id);
  bench.Pass(50);
  CHECK(bench.last.id == id);
  CHECK(bench.last.silent_ms == 50);
  bench.asker->OnNotYet(2, id);
  bench.Pass(1);
  bench.Pass(49);  // The timer that was replaced.
  CHECK(bench.sent == "1222");
  bench.Pass(1);
  CHECK(bench.ended.empty());
  bench.Pass(50);
  CHECK(bench.ended == "1a;");
}

TEST_CASE("asker: a node may answer within the send, and a callback may ask again") {
  AskBench bench;
  int sends = 0;
  const auto serve = [&](const AskAttempt& to) {
    ++sends == 1 ? bench.asker->OnNotYet(1, to.id) : bench.asker->OnReply(1, to.id, 'a');
    return true;
  };
  bench.asker->Ask({.nodes = {1}, .send = serve, .done = [&](auto) { bench.Ask({2}); }});
  bench.Pass(1);
  CHECK(bench.sent == "2");
  bench.asker->OnReply(2, bench.last.id, 'b');
  CHECK(bench.ended == "2b;");
}

TEST_CASE("asker: the end of the owner or of the asker cancels a request") {
  AskBench bench({.timeout_ms = 100, .resend_ms = 50});
  base::Lifetime owner;
  auto request = bench.To({1});
  request.owner = owner.token();
  bench.asker->Ask(request);
  SUBCASE("owner") { owner.End(); }
  SUBCASE("asker") { bench.asker.reset(); }
  bench.Pass(50);
  bench.Pass(50);
  CHECK(bench.sent == "1");
  CHECK(bench.ended.empty());
}

TEST_CASE("asker: one request too many ends the oldest") {
  AskBench bench({.timeout_ms = 100, .pending_max = 2});
  bench.asker->OnReply(1, bench.Ask({1, 2}), 'a');
  bench.Ask({3});
  const uint64_t newest = bench.Ask({4});
  bench.Pass(0);
  bench.asker->OnReply(4, newest, 'd');
  CHECK(bench.ended == "1a;4d;");
}

TEST_CASE("asker: answered requests leave no timers behind, and a later one keeps its deadline") {
  AskBench bench;
  for (int i = 0; i < 250; ++i) {
    bench.asker->OnReply(1, bench.Ask({1}), 'a');
    REQUIRE(bench.timers.size() == 1);
    bench.Pass(1);
  }
  bench.ended.clear();
  bench.Ask({1});
  bench.Pass(99);
  CHECK(bench.ended.empty());
  bench.Pass(1);
  CHECK(bench.ended == ";");
  CHECK(bench.timers.empty());
}

}  // namespace server
