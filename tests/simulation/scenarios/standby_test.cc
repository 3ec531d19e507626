// A cluster as the standby of a single server, and their change of places.
#include "tests/simulation/workloads/standby.h"

#include "base/parse_number.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/host/slot_moves/slot_messages.h"
#include "server/transfer/changes/standby_roles.h"
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

using server::StandbyState;

// Its program dies at one call: before it has sent the command, or before it has read the reply.
class DyingLink final : public SimLink {
 public:
  DyingLink(Stage& stage, Seat seat, int& half_calls_left)
      : SimLink(stage, seat), left_(half_calls_left) {}

  server::LinkResult<std::vector<std::string>> Call(const Words& words) override {
    if (--left_ < 0) return server::FailLink("it has died");
    auto reply = SimLink::Call(words);
    return --left_ < 0 ? server::FailLink("it has died") : reply;
  }
  bool Pause(uint64_t duration_ms) override { return left_ >= 0 && SimLink::Pause(duration_ms); }

 private:
  int& left_;
};

// Partition 2 is the last to finish a step, and the last to receive its slots.
struct SlowPartition final : NodeObserver {
  bool OnStep(const Step& step) override {
    if (step.partition != 2 || !Loses(step.command)) return true;
    step.command.answer(server::Outcome::Of(server::Outcome::Status::kNotExecuted));
    return false;
  }

  bool Loses(const server::Deferred& command) {
    if (command.command == &server::commands::kSlotChunk) {
      const auto chunk = base::DecodeFields<server::SlotChunk>(command.call->steps[0].args[1]);
      return chunk->number == 0 && ++first_chunks % 20 != 0;
    }
    return server::commands::IsTransactionStep(*command.command) &&
           server::StepRequestOf(*command.call)->kind == server::StepRequest::Kind::kFinish &&
           ++finishes % 3 == 0;
  }

  int first_chunks = 0;
  int finishes = 0;
};

// Each side has a relay that runs all the time. The single server begins as the source.
class Sites {
 public:
  static constexpr Seat kSingle = 4;

  Sites() {
    fleet.Form();
    fleet.node(kSingle).Start();
    REQUIRE(Client(fleet.cluster, kSingle).Insist({"SET", "count", "0"}).text == "OK");
    REQUIRE(server::AwaitNewBase(cluster));
  }

  // Runs `body` while the relays do.
  void Run(const std::function<void()>& body) {
    bool has_ended = false;
    const auto relay = [&](Seat from, Seat to) {
      SimLink source(fleet.cluster, from);
      SimLink standby(fleet.cluster, to);
      server::StandbyRelay steps(source, standby, {[](const std::string&) {}, [this] { ++bases; }});
      for (; !has_ended; fleet.Run(20 * kMillisecond)) {
        if (fleet.cluster.now() >= relays_rest_until) (void)steps.Step();
      }
    };
    fleet.cluster.Together({[&] { relay(kSingle, kClientSeat); },
                            [&] { relay(kClientSeat, kSingle); },
                            [&] {
                              body();
                              has_ended = true;
                            }});
  }

  std::string Ask(Seat seat, const Words& command) {
    return Client(fleet.cluster, seat).Insist(command).text;
  }
  bool Shows(Seat seat, const std::string& count) {
    return fleet.Until([&] {
      return Client(fleet.cluster, seat).Call({"GET", "count"}).text == count;
    });
  }

  Fleet fleet{{.traits = {"one-redis", "forwarding"}, .partitions = 3}};
  SimLink single{fleet.cluster, kSingle};
  SimLink cluster{fleet.cluster};
  int bases = 0;
  Time relays_rest_until = 0;
};

TEST_CASE("standby: a cluster applies each write once through failovers and power failures") {
  Sites sites;
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    int count = 0;
    for (int round = 0; round < 6; ++round) {
      for (int write = 0; write < 10; ++write, sites.fleet.Run(7 * kMillisecond))
        count = std::stoi(sites.Ask(Sites::kSingle, {"INCR", "count"}));
      for (Seat seat = 1; seat <= 3; ++seat) {
        if (round % 3 == 2 || seat == sites.fleet.Leader(0)) sites.fleet.node(seat).LosePower();
      }
      sites.fleet.Run(2 * kSecond);
      sites.fleet.StartStopped();
      CHECK(sites.Shows(kClientSeat, std::to_string(count)));
      CHECK(sites.Ask(kClientSeat, {"INCR", "count"}).starts_with("READONLY"));
    }
  });
  CHECK(sites.bases == 1);
  CHECK(sites.fleet.cluster.Settle());
}

TEST_CASE(
    "standby: a switchover that dies at any call loses nothing, and leaves at most one writer") {
  Sites sites;
  Seat writer = Sites::kSingle;
  Seat other = kClientSeat;
  int count = 0;
  const auto takes_write = [&](Seat seat) {
    const std::string reply = sites.Ask(seat, {"INCR", "count"});
    if (reply.starts_with("READONLY")) return false;
    CHECK(reply == std::to_string(++count));
    return true;
  };
  const auto switch_over = [&](int half_calls) {
    DyingLink source(sites.fleet.cluster, writer, half_calls);
    DyingLink standby(sites.fleet.cluster, other, half_calls);
    (void)server::SwitchOver(source, standby, [&] {
      // The standby is behind when the source stops.
      sites.relays_rest_until = sites.fleet.cluster.now() + 300 * kMillisecond;
      sites.fleet.Run(50 * kMillisecond);
      takes_write(writer);
      return server::LinkResult<void>();
    });
    return half_calls >= 0;
  };
  sites.Run([&] {
    CHECK(sites.Shows(other, "0"));
    bool has_survived = false;
    for (int half_calls = 0; !has_survived && half_calls < 200; ++half_calls) {
      CAPTURE(half_calls);
      has_survived = switch_over(half_calls);
      const bool has_switched = takes_write(other);
      CHECK_FALSE((takes_write(writer) && has_switched));
      if (!has_switched) switch_over(/*half_calls=*/100'000);
      std::swap(writer, other);
      CHECK(takes_write(writer));
      CHECK_FALSE(takes_write(other));
      CHECK(sites.Shows(other, std::to_string(count)));
    }
    CHECK(has_survived);
  });
  CHECK(sites.bases == 1);
}

// A step with a flush and a later RENAME across partitions runs in two parts.
TEST_CASE("standby: readers see no half of a step, through splits and merges") {
  SlowPartition slow;
  Sites sites;
  sites.fleet.cluster.Observe(slow);
  const std::string one = sites.fleet.KeyOf(0);
  const std::string two = sites.fleet.KeyOf(1);
  const std::string three = sites.fleet.KeyOf(2);
  const std::string plain = "{" + three + "}plain";  // No workspace locks it.
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    int count = 0;
    const auto write = [&] {
      Client client(sites.fleet.cluster, Sites::kSingle);
      for (; count < 600; sites.fleet.Run(11 * kMillisecond)) {
        const std::string value = std::to_string(++count);
        const Words first = count % 10 == 0 ? Words{"FLUSHDB"} : Words{"DEL", one, two};
        client.Pipeline({{"MULTI"},
                         first,
                         {"SET", three, value},
                         {"COPY", three, one},
                         {"RENAME", three, two},
                         {"SET", "count", value},
                         {"SET", plain, value},
                         {"EXEC"}});
      }
    };
    const auto read = [&] {
      Client client(sites.fleet.cluster);
      for (int newest = 0; newest < 600; sites.fleet.Run(kMillisecond / 2)) {
        // Each read may see a later step than the one before.
        for (const std::string& key : {one, two, plain}) {
          const Reply reply = client.Call({"GET", key});
          if (newest == 0 && reply.text.empty()) continue;
          const int seen = base::ParseNumber<int>(reply.text).value_or(-1);
          CHECK_MESSAGE(seen >= newest, key, " is ", reply.text);
          if (seen < newest) return;
          newest = seen;
        }
      }
    };
    const auto list = [&] {
      Client client(sites.fleet.cluster);
      for (; count < 600; sites.fleet.Run(kMillisecond / 2)) {
        const Reply reply = client.Call({"KEYS", three});
        CHECK_MESSAGE((!IsError(reply) && reply.elements.empty()), reply.text);
      }
    };
    const auto resize = [&] {
      for (const char* partitions : {"5", "1", "4"}) {
        sites.fleet.Run(2 * kSecond);
        CHECK(sites.Ask(kClientSeat, {"CLUSTER", "PARTITIONS", partitions}) == "OK");
      }
    };
    sites.fleet.cluster.Together({write, read, list, resize});
    sites.fleet.AwaitWhole();
    CHECK(sites.fleet.registry().map.partitions() == 4);
    for (uint32_t partition = 0; partition < 4; ++partition)
      CHECK(sites.Ask(kClientSeat, {"DEL", sites.fleet.KeyOf(partition)}).starts_with("READONLY"));
  });
  CHECK(sites.bases == 1);
}

// A partition may have no slots yet while a higher one has.
TEST_CASE("standby: moves that end in any order need no new base") {
  SlowPartition slow;
  Sites sites;
  sites.fleet.cluster.Observe(slow);
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    bool has_ended = false;
    const auto write = [&] {
      for (; !has_ended; sites.fleet.Run(5 * kMillisecond))
        sites.Ask(Sites::kSingle, {"INCR", "count"});
    };
    const auto resize = [&] {
      for (const uint32_t partitions : {2U, 4U, 9U, 2U, 12U}) {
        CHECK(sites.Ask(kClientSeat, {"CLUSTER", "PARTITIONS", std::to_string(partitions)}) ==
              "OK");
        CHECK(sites.fleet.Until(
            [&] { return sites.fleet.registry().map.partitions() == partitions; }));
        sites.fleet.AwaitWhole();
      }
      has_ended = true;
    };
    sites.fleet.cluster.Together({write, resize});
    CHECK(sites.Shows(kClientSeat, sites.Ask(Sites::kSingle, {"GET", "count"})));
  });
  CHECK(sites.bases == 1);
}

TEST_CASE("standby: a promotion leaves no emptied partition behind as a standby") {
  struct StuckLast final : NodeObserver {
    bool OnStep(const Step& step) override {
      if (!is_active || step.command.command != &server::commands::kSlotChunk) return true;
      const discovery::SlotMove* move = step.node.registry()->map.MoveOf(step.partition);
      if (move == nullptr || move->from != 3) return true;
      step.command.answer(server::Outcome::Of(server::Outcome::Status::kNotExecuted));
      return false;
    }
    bool is_active = false;
  } stuck;
  Sites sites;
  sites.fleet.cluster.Observe(stuck);
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    CHECK(sites.Ask(kClientSeat, {"CLUSTER", "PARTITIONS", "4"}) == "OK");
    CHECK(sites.fleet.Until([&] { return sites.fleet.registry().map.partitions() == 4; }));
    sites.fleet.AwaitWhole();
    stuck.is_active = true;
    CHECK(sites.Ask(kClientSeat, {"CLUSTER", "PARTITIONS", "2"}) == "OK");
    CHECK(sites.fleet.Until([&] { return sites.fleet.registry().map.SlotsOf(2).empty(); }));
    CHECK(sites.Ask(kClientSeat, {"STANDBY", "PROMOTE"}) == "OK");
    CHECK(sites.Ask(kClientSeat, {"SWAPDB", "0", "1"}) == "OK");
  });
}

TEST_CASE("standby: a step that ends between its parts is never shown, and needs a new base") {
  Sites sites;
  const Words keys = {sites.fleet.KeyOf(0), sites.fleet.KeyOf(1), sites.fleet.KeyOf(2)};
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    Client client(sites.fleet.cluster, Sites::kSingle);
    for (int round = 1; round < 200 && sites.bases < 4; ++round) {
      const std::string value = std::to_string(round);
      client.Pipeline({{"MULTI"},
                       {"FLUSHDB"},
                       {"MSET", keys[0], value, keys[1], value, "count", value},
                       {"COPY", keys[0], keys[2]},
                       {"EXEC"}});
      sites.fleet.Run(sites.fleet.cluster.Between(1, 40 * kMillisecond));
      sites.relays_rest_until = sites.fleet.cluster.now() + 5 * kSecond;
      sites.fleet.Kill({1, 2, 3});
      sites.fleet.StartStopped();
      sites.fleet.Run(3 * kSecond);
      const Reply read = Client(sites.fleet.cluster).Call({"MGET", keys[0], keys[1], keys[2]});
      for (const Reply& each : read.elements) CHECK(each.text == read.elements[0].text);
      CHECK(sites.Shows(kClientSeat, value));
    }
  });
  CHECK(sites.bases == 4);
}

TEST_CASE("standby: it keeps its keys when the source returns empty") {
  Sites sites;
  sites.Run([&] {
    CHECK(sites.Shows(kClientSeat, "0"));
    NodeMachine& source = sites.fleet.node(Sites::kSingle);
    source.Kill();
    source.ReplaceDisk();
    source.Start();
    sites.fleet.Run(20 * kSecond);
    CHECK(server::ReadStandby(sites.cluster).value().record.state == StandbyState::kGap);
    CHECK(sites.Ask(kClientSeat, {"GET", "count"}) == "0");
    CHECK(sites.Ask(kClientSeat, {"STANDBY", "PROMOTE"}) == "OK");
    CHECK(server::AwaitNewBase(sites.single));
    CHECK(sites.Shows(Sites::kSingle, sites.Ask(kClientSeat, {"INCR", "count"})));
  });
}

}  // namespace
}  // namespace sim
