#include "server/cluster/membership/peer_watch.h"

#include <doctest/doctest.h>

#include <vector>

using server::PeerStatus;
using server::PeerWatch;

namespace {

class Fixture {
 public:
  void Beat(uint64_t ms, const std::vector<raft::NodeId>& peers) {
    for (const uint64_t until_ms = now_ms + ms; now_ms < until_ms;) {
      now_ms += 10;
      if (now_ms % 50 == 0) {
        for (const raft::NodeId peer : peers) watch.OnHeard(peer, now_ms - 3);
      }
      watch.Tick(now_ms);
    }
  }

  uint64_t now_ms = 1'000'000;
  std::vector<raft::NodeId> suspected;
  std::vector<raft::NodeId> trusted;
  PeerWatch watch{{.phi = {}, .step_max_ms = 100},
                  {.suspected = [this](raft::NodeId node) { suspected.push_back(node); },
                   .trusted = [this](raft::NodeId node) { trusted.push_back(node); }}};
};

}  // namespace

TEST_CASE("peer watch: silence does not count while this node is deaf") {
  Fixture f;
  f.Beat(2000, {1});
  for (int i = 0; i < 1000; ++i) f.watch.Tick(f.now_ms += 10, /*deaf=*/true);
  CHECK(f.suspected.empty());
  f.Beat(1000, {});
  CHECK(f.suspected.size() == 1);
}

TEST_CASE("peer watch: who falls silent is suspected once, and trusted with the first beat") {
  Fixture f;
  f.Beat(2000, {1, 2});
  CHECK(f.suspected.empty());
  f.Beat(280, {2});
  CHECK(f.suspected.empty());
  f.Beat(1000, {2});
  CHECK(f.suspected == std::vector<raft::NodeId>{1});
  CHECK(f.watch.Suspects(1));
  CHECK_FALSE(f.watch.Suspects(2));
  CHECK(f.trusted.empty());
  f.Beat(50, {1, 2});
  CHECK(f.trusted == std::vector<raft::NodeId>{1});
  CHECK_FALSE(f.watch.Suspects(1));
  f.Beat(1000, {2});
  CHECK(f.suspected == std::vector<raft::NodeId>{1, 1});
}

TEST_CASE("peer watch: after a pause of its own process nobody is suspected before he was read") {
  Fixture f;
  f.Beat(2000, {1, 2});
  f.now_ms += 60'000;
  f.watch.Tick(f.now_ms);  // Timers come before sockets.
  CHECK(f.suspected.empty());
  f.Beat(2000, {1, 2});
  CHECK(f.suspected.empty());
  // The pause was not theirs, and is not learnt as theirs.
  PeerStatus status{.id = 1, .name = "", .host = ""};
  f.watch.Describe(status);
  CHECK(status.interval_mean_ms < 60);
  CHECK(status.interval_deviation_ms < 25);
}

TEST_CASE("peer watch: who died during a pause of this process is suspected a moment later") {
  Fixture f;
  f.Beat(2000, {1, 2});
  f.now_ms += 60'000;
  f.Beat(350, {2});
  CHECK(f.suspected == std::vector<raft::NodeId>{1});
}

TEST_CASE("peer watch: who is forgotten is not missed") {
  Fixture f;
  f.Beat(1000, {1});
  f.watch.Forget(1);
  f.Beat(5000, {});
  CHECK(f.suspected.empty());
}

TEST_CASE("peer watch: it says what it knows of a peer") {
  Fixture f;
  f.Beat(20'000, {1});
  PeerStatus status{.id = 1, .name = "", .host = ""};
  f.watch.Describe(status);
  CHECK(status.heard);
  CHECK(status.silent_ms < 50);
  CHECK(status.interval_mean_ms == doctest::Approx(50));
  CHECK(status.phi < 1);
  CHECK(status.suspicions == 0);

  f.Beat(1000, {});
  f.watch.Describe(status);
  CHECK(status.suspected);
  CHECK(status.phi >= 8);
  CHECK(status.silent_ms >= 1000);
  CHECK(status.silent_ms < 1100);
  CHECK(status.suspicions == 1);

  PeerStatus stranger{.id = 9, .name = "", .host = ""};
  f.watch.Describe(stranger);
  CHECK_FALSE(stranger.heard);
}

TEST_CASE("peer watch: ticks 100 ms apart delay a suspicion by at most one tick") {
  Fixture f;
  f.Beat(2000, {1, 2});
  for (int tick = 1; tick <= 50; ++tick) {
    f.watch.OnHeard(2, f.now_ms + 47);
    f.watch.OnHeard(2, f.now_ms + 97);
    f.watch.Tick(f.now_ms += 100);
    CHECK(f.watch.Suspects(1) == (tick >= 4));
    CHECK_FALSE(f.watch.Suspects(2));
  }
}
