// Forming a cluster among nodes whose messages are lost, repeated and late.
#include <doctest/doctest.h>

#include "tests/unit/cluster/world.h"

namespace server {

TEST_CASE("cluster: three nodes that see each other form one, once") {
  World world(3, 3);
  world.Run(3000);
  REQUIRE(world.AllFormed());
  CHECK(world.at(1).cluster->registry()->nodes.size() == 3);
  for (int i = 1; i <= 3; ++i) CHECK(world.at(i).saves == 1);
}

TEST_CASE("cluster: it forms whatever is lost, late or repeated") {
  for (const uint64_t seed : sim::Seeds(25)) {
    CAPTURE(seed);
    World world(3, 3, seed);
    world.drop_percent = 40;
    world.duplicate_percent = 50;
    world.delay_percent = 30;
    world.Run(4000);
    const int victim = static_cast<int>(world.random.Between(1, 3));
    world.Stop(victim);
    world.Run(world.random.Below(2000));
    world.Start(victim);
    world.Run(40'000);
    CHECK(world.AllFormed());
  }
}

TEST_CASE("cluster: fewer nodes than expected form none, and the last one completes it") {
  World world(3, 3);
  world.at(3).cut = true;
  world.Run(5000);
  CHECK_FALSE(world.at(1).cluster->formed());
  world.at(3).cut = false;
  world.Run(5000);
  CHECK(world.AllFormed());
}

TEST_CASE("cluster: a proposer that restarts after writing it down tells the others") {
  World world(3, 3);
  world.Run(300);
  for (int i = 0; i < 200 && !world.at(1).saved; ++i) world.Run(10);
  REQUIRE(world.at(1).saved.has_value());
  world.Stop(1);
  world.Run(5000);
  world.Start(1);
  world.Run(5000);
  CHECK(world.AllFormed());
}

TEST_CASE("cluster: what cannot be written down is not taken part in") {
  World world(3, 3);
  world.at(1).disk_fails = true;
  world.Run(3000);
  for (int i = 1; i <= 3; ++i) CHECK_FALSE(world.at(i).cluster->formed());
  world.at(1).disk_fails = false;
  world.Run(10'000);
  CHECK(world.AllFormed());
}

TEST_CASE("cluster: promises that come after their time count for nothing") {
  World world(3, 3);
  world.Run(10);
  world.hold_prepared = true;  // The answers are under way for longer than a promise lasts.
  world.Run(2900);
  CHECK_FALSE(world.at(1).cluster->formed());
  Cluster& proposer = *world.at(1).cluster;
  world.at(1).cluster->Tick(100'000, 100'000);  // As after a pause: it proposes anew, and waits.
  CHECK_FALSE(proposer.formed());
}

TEST_CASE("cluster: a newcomer forms none where there is one, and is taken in") {
  World world(4, 3);
  world.at(1).cut = true;
  world.Run(5000);
  REQUIRE(world.at(2).cluster->formed());
  CHECK(world.at(2).cluster->registry()->nodes.front().name == NameOf(2));
  world.at(1).cut = false;
  CHECK(world.RunUntil([&] { return world.AllFormed() && world.Quiet(); }));
  CHECK(world.at(1).cluster->registry()->revision > 1);
  CHECK(world.at(1).cluster->registry()->IsMember(NameOf(1)));
}

TEST_CASE("cluster: an announcement is read as it was written, and damage never crashes") {
  Announcement announcement;
  announcement.cluster = std::string(40, 'c');
  announcement.node = NameOf(3);
  announcement.port = 7001;
  announcement.bus_port = 17001;
  announcement.ip = "10.0.0.1";
  announcement.hostname = "node-3";
  announcement.zone = "z";
  announcement.election_timeout_ms = 700;
  announcement.leads = {{0, 7, 3}, {15, 9, 4}, {kControlGroup, 2, 0}};
  announcement.registry = 4;
  announcement.lost = {{3, 2, {.term = 5, .index = 99}}};
  announcement.forget = {NameOf(2)};
  announcement.knows = {{NameOf(1), {"10.0.0.7", 17001}}, {NameOf(2), {"fd00::1", 17002}}};
  const std::string text = Encode(announcement);
  const auto read = DecodeAnnouncement(text);
  REQUIRE(read.has_value());
  CHECK(Encode(*read) == text);
  CHECK(read->election_timeout_ms == 700);
  CHECK(read->leads == announcement.leads);
  CHECK(read->lost == announcement.lost);
  CHECK(read->forget == announcement.forget);
  CHECK(read->knows == announcement.knows);
  CHECK_FALSE(DecodeAnnouncement("").has_value());
  sim::Random random(7);
  for (int i = 0; i < 20'000; ++i) {
    std::string damaged = text;
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Below(256));
    (void)DecodeAnnouncement(damaged.substr(0, random.Below(damaged.size() + 1)));
  }
}

}  // namespace server
