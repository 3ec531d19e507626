#include "server/cluster/relay.h"

#include <doctest/doctest.h>

#include <array>
#include <random>
#include <set>
#include <utility>
#include <vector>

namespace server {
namespace {

// A node that mirrors a set of numbers to its peer. Number 0 only keeps the stream alive.
struct RelayEnd {
  explicit RelayEnd(raft::NodeId other) : peer(other) { relay.SetPeers(std::array{peer}); }

  void Send(uint64_t number) { relay.Send(peer, {RelayMessage::Kind::kOffset, number}); }
  void DeliverTo(RelayEnd& other) {
    Send(0);
    relay.Flush();
    for (const std::string& frame : std::exchange(frames, {}))
      other.relay.OnFrame(other.peer, frame, 0);
  }

  raft::NodeId peer;
  std::set<uint64_t> own = {0};
  std::set<uint64_t> mirrored;
  std::vector<std::string> frames;
  Relay relay{peer << 32,
              {.send = [this](raft::NodeId, std::string_view frame) { frames.emplace_back(frame); },
               .started =
                   [this](raft::NodeId) {
                     for (const uint64_t number : own) Send(number);
                   },
               .received = [this](raft::NodeId,
                                  const RelayMessage& message) { mirrored.insert(message.number); },
               .reset = [this](raft::NodeId) { mirrored.clear(); }}};
};

}  // namespace

TEST_CASE("relay: peers agree again after frames were lost, cut or reordered") {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    RelayEnd one(2);
    RelayEnd two(1);
    for (uint64_t number = 1; number < 50; ++number) {
      RelayEnd& from = random() % 2 == 0 ? one : two;
      from.own.insert(number);
      from.Send(number);
      from.relay.Flush();
      const uint64_t fault = random() % 10;
      if (fault == 0) from.frames.pop_back();
      if (fault == 1) from.frames.back().pop_back();
      if (fault == 2) std::swap(from.frames.front(), from.frames.back());
      if (fault > 5) from.DeliverTo(&from == &one ? two : one);
    }
    for (int round = 0; round < 3; ++round) {
      one.DeliverTo(two);
      two.DeliverTo(one);
    }
    CHECK(one.mirrored == two.own);
    CHECK(two.mirrored == one.own);
  }
}

TEST_CASE("relay: the state of a silent peer is dropped") {
  RelayEnd one(2);
  RelayEnd two(1);
  one.DeliverTo(two);
  two.relay.Tick(Relay::kSilenceMsMax);
  CHECK(two.relay.InSync(1));
  two.relay.Tick(Relay::kSilenceMsMax + 1);
  CHECK_FALSE(two.relay.InSync(1));
  CHECK(two.mirrored.empty());
}

}  // namespace server
