#include <doctest/doctest.h>

#include <numeric>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/session_client.h"

namespace sim {
namespace {

// One Redis with one partition, and a subscriber on each node.
struct Newsroom {
  using Numbers = std::vector<int>;

  explicit Newsroom(const char* threads = "2")
      : fleet({.traits = {"forwarding", "one-redis"},
               .partitions = 1,
               .settings = {{"threads", threads}, {"notify-keyspace-events", "Ez"}}}) {
    fleet.Form();
    for (Seat seat = 1; seat <= 3; ++seat) {
      SessionClient& client = subscribers.try_emplace(seat, fleet.cluster, seat).first->second;
      client.on_push = [this, seat](const Reply& push) {
        received[seat].push_back(std::stoi(push.elements.at(2).text));
      };
      REQUIRE(client.Open({{"SUBSCRIBE", kChannel}}));
    }
    fleet.Run(2 * kSecond);
    leader = fleet.Leader(0);
    second = leader % 3 + 1;
    third = second % 3 + 1;
  }

  void HandOverTo(Seat seat) {
    for (const auto& node : fleet.cluster.nodes())
      node->TransferLeadership(0, fleet.node(seat).self());
  }

  static Words Lone(int number) { return {"PUBLISH", kChannel, std::to_string(number)}; }
  static Words Event(int number) { return {"ZADD", std::to_string(number), "1", "member"}; }
  static Words Script(int number) {
    return {"EVAL",   "redis.call('PUBLISH', ARGV[1], ARGV[2]) return redis.call('INCR', KEYS[1])",
            "1",      "count",
            kChannel, std::to_string(number)};
  }

  static constexpr const char* kChannel = "__keyevent@0__:zadd";
  Fleet fleet;
  std::map<Seat, Numbers> received;
  std::map<Seat, SessionClient> subscribers;
  Seat leader, second, third;
};

}  // namespace

TEST_CASE("channels: a new leader's messages wait for the old one's, or else those are dropped") {
  for (const auto publish : {Newsroom::Lone, Newsroom::Event, Newsroom::Script}) {
    for (const Time delay : {120 * kMillisecond, 2 * kSecond}) {
      Newsroom room;
      Client publisher(room.fleet.cluster, room.leader);
      room.fleet.cluster.network.Hold(room.leader, room.third, delay);
      publisher.Call(publish(1));
      room.HandOverTo(room.second);
      room.fleet.Run(60 * kMillisecond);
      REQUIRE(room.fleet.Leader(0) == room.second);
      publisher.Call(publish(2));
      room.fleet.Run(4 * kSecond);
      CHECK(room.received[room.second] == std::vector{1, 2});
      CHECK(room.received[room.third] == (delay < kSecond ? std::vector{1, 2} : std::vector{2}));
    }
  }
}

TEST_CASE("channels: handovers lose no message, and PUBLISH does not overtake a script's") {
  for (const char* threads : {"1", "3"}) {
    Newsroom room(threads);
    Client publisher(room.fleet.cluster, 1);
    std::vector<int> sent;
    bool done = false;
    const auto publish = [&] {
      while (!done) {
        const int number = static_cast<int>(sent.size());
        publisher.Pipeline({Newsroom::Script(number), Newsroom::Lone(number + 1)});
        sent.insert(sent.end(), {number, number + 1});
      }
    };
    const auto hand_over = [&] {
      for (Seat turn = 0; turn < 6; ++turn) {
        room.HandOverTo(turn % 3 + 1);
        room.fleet.Run(300 * kMillisecond);
      }
      done = true;
    };
    room.fleet.cluster.Together({publish, hand_over});
    room.fleet.Run(kSecond);
    for (const auto& [seat, numbers] : room.received) CHECK(numbers == sent);
    CHECK(room.received.size() == 3);
  }
}

TEST_CASE("channels: a client's messages keep their order, whichever node and thread has it") {
  Newsroom room("3");
  room.fleet.cluster.network.set_quality({.delay_min = 100, .delay_max = 20 * kMillisecond});
  std::vector<int> sent;
  const auto next = [&] { return sent.emplace_back(static_cast<int>(sent.size())); };
  for (Seat turn = 0; turn < 45; ++turn) {  // Each client gets a random thread.
    Client publisher(room.fleet.cluster, turn % 3 + 1);
    publisher.Pipeline({Newsroom::Lone(next()), Newsroom::Script(next()), Newsroom::Lone(next())});
    publisher.Pipeline({{"MULTI"}, Newsroom::Lone(next()), {"EXEC"}, Newsroom::Lone(next())});
    publisher.Pipeline({{"MULTI"}, {"PING"}, Newsroom::Lone(next()), {"EXEC"}});
    room.fleet.Run(100 * kMillisecond);
  }
  for (Seat seat = 1; seat <= 3; ++seat) CHECK(room.received[seat] == sent);
}

TEST_CASE("channels: on every node, a transaction publishes to the channel that it has joined") {
  Newsroom room;
  for (Seat seat = 1; seat <= 3; ++seat) {
    const std::string channel = "own:" + std::to_string(seat);
    int messages = 0;
    SessionClient client(room.fleet.cluster, seat);
    client.on_push = [&](const Reply& push) { messages += push.elements.at(0).text == "message"; };
    REQUIRE(client.Open({{"HELLO", "3"}}));
    client.link().Send({{"MULTI"}, {"SUBSCRIBE", channel}, {"PUBLISH", channel, "1"}, {"EXEC"}},
                       [](const auto&) {});
    room.fleet.Run(kSecond);
    CHECK(messages == 1);
  }
}

TEST_CASE("channels: on every node, EXEC says that the user has lost the right to all its steps") {
  Newsroom room;
  for (Seat seat = 1; seat <= 3; ++seat) {
    for (const Words& step : {Newsroom::Lone(1), Words{"GET", "key"}}) {
      Client admin(room.fleet.cluster, seat);
      admin.Insist({"ACL", "SETUSER", "writer", "on", ">pw", "+@all", "allkeys", "allchannels"});
      SessionClient writer(room.fleet.cluster, seat);
      REQUIRE(writer.Open({{"AUTH", "writer", "pw"}, {"MULTI"}, step, {"PING"}}));
      admin.Insist({"ACL", "SETUSER", "writer", "resetkeys", "resetchannels"});
      const Reply reply = writer.Call({"EXEC"});
      REQUIRE(reply.elements.size() == 2);
      CHECK(reply.elements[0].text.starts_with("NOPERM ACLs rules changed"));
      CHECK(reply.elements[1].text == "PONG");
    }
  }
  CHECK(room.received.empty());
}

TEST_CASE("channels: a changed key aborts a transaction whose steps are all refused") {
  Newsroom room;
  for (Seat seat = 1; seat <= 3; ++seat) {
    Client admin(room.fleet.cluster, seat);
    admin.Insist({"ACL", "SETUSER", "writer", "on", ">pw", "+@all", "allkeys", "allchannels"});
    SessionClient writer(room.fleet.cluster, seat);
    REQUIRE(
        writer.Open({{"AUTH", "writer", "pw"}, {"WATCH", "key"}, {"MULTI"}, Newsroom::Lone(1)}));
    admin.Insist({"ACL", "SETUSER", "writer", "resetchannels"});
    admin.Insist({"INCR", "key"});
    CHECK(TextOf(writer.Call({"EXEC"})) == "nil");
  }
}

TEST_CASE("channels: a command that was forwarded to a lost leader publishes through the next") {
  for (const auto publish : {Newsroom::Lone, Newsroom::Script}) {
    Newsroom room;
    room.fleet.cluster.network.Isolate(room.leader);
    CHECK_FALSE(IsError(Client(room.fleet.cluster, room.second).Call(publish(1))));
    room.fleet.Run(kSecond);
    CHECK(room.received[room.third] == std::vector{1});
  }
}

TEST_CASE("channels: messages keep their order when a spare connection replaces a silent one") {
  SimCluster cluster(Plan{});
  cluster.Start();
  REQUIRE(cluster.Settle());
  std::vector<int> received;
  SessionClient subscriber(cluster, 2);
  subscriber.on_push = [&](const Reply& push) {
    received.push_back(std::stoi(push.elements.at(2).text));
  };
  REQUIRE(subscriber.Open({{"SUBSCRIBE", "news"}}));

  // TCP's next retransmission comes well after the end of each cut.
  Client publisher(cluster, 1);
  std::vector<int> sent(600);
  std::iota(sent.begin(), sent.end(), 0);
  for (const int number : sent) {
    if (number % 200 == 0) cluster.network.CutBoth(1, 2);
    if (number % 200 == 25 + number / 200 * 25) cluster.network.Heal();
    publisher.Call({"PUBLISH", "news", std::to_string(number)});
    cluster.Sleep(10 * kMillisecond);
  }
  cluster.Sleep(5 * kSecond);
  CHECK(received == sent);
  CHECK(cluster.violation() == "");
}

}  // namespace sim
