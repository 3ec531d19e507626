#include <doctest/doctest.h>

#include <optional>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/client_link.h"

namespace sim {
namespace {

// One Redis that migrates a queue to its own database 1.
struct Queue {
  using Awaited = std::shared_ptr<std::optional<std::string>>;

  Queue() : fleet({.traits = {"forwarding", "one-redis"}, .partitions = 1}) {
    fleet.Form();
    fleet.Run(2 * kSecond);
  }

  Awaited Send(Seat seat, const Words& command) {
    auto reply = std::make_shared<std::optional<std::string>>();
    links.push_back(ClientLink::Connect(fleet.cluster, seat));
    links.back()->Send({command}, [reply](const std::vector<std::string>& replies) {
      *reply = replies.empty() ? "closed" : replies.front();
    });
    return reply;
  }
  Awaited Migrate(Seat from, Seat to) {
    const Address target = fleet.cluster.AddressOf(to);
    return Send(from,
                {"MIGRATE", target.host(), std::to_string(target.port), "jobs", "1", "60000"});
  }
  // Empties the queue in database 1, and returns its length.
  int TakeMigrated() {
    const auto replies = Client(fleet.cluster, fleet.Leader(0))
                             .Pipeline({{"SELECT", "1"}, {"LLEN", "jobs"}, {"DEL", "jobs"}});
    return std::stoi(replies.at(1).text);
  }

  Fleet fleet;
  std::vector<std::shared_ptr<ClientLink>> links;
};

}  // namespace

TEST_CASE("migration: a job is either popped or moved, through whichever nodes") {
  Queue queue;
  Fleet& fleet = queue.fleet;
  const Words pops[] = {{"LPOP", "jobs"}, {"EVAL", "return redis.call('LPOP', 'jobs')", "0"}};
  int moved_count = 0;
  for (Seat mover = 1; mover <= 3; ++mover) {
    for (Seat worker = 1; worker <= 3; ++worker) {
      for (int step = 0; step < 24; ++step) {
        CAPTURE(mover);
        CAPTURE(worker);
        CAPTURE(step);
        REQUIRE(fleet.Ask(1, {"RPUSH", "jobs", "job"}) == "1");
        const auto migrated = queue.Migrate(mover, mover % 3 + 1);
        fleet.Run(step * step * kMillisecond / 25);
        const auto popped = queue.Send(worker, pops[step % 2]);
        REQUIRE(fleet.Until([&] { return *migrated && *popped; }));
        const int moved = queue.TakeMigrated();
        CHECK(moved + (**popped == "$3\r\njob\r\n" ? 1 : 0) == 1);
        CHECK(**migrated == (moved == 1 ? "+OK\r\n" : "+NOKEY\r\n"));
        moved_count += moved;
      }
    }
  }
  CHECK(moved_count > 0);
}

TEST_CASE("migration: a slow one holds up only its keys, and only while its node lives") {
  Queue queue;
  Fleet& fleet = queue.fleet;
  const Seat leader = fleet.Leader(0);
  const Seat mover = leader % 3 + 1;
  const Seat target = mover % 3 + 1;
  REQUIRE(fleet.Ask(leader, {"RPUSH", "jobs", "job"}) == "1");
  fleet.cluster.network.Hold(mover, target, 50 * kSecond);
  const auto migrated = queue.Migrate(mover, target);
  fleet.Run(kSecond);
  const auto popped = queue.Send(leader, {"LPOP", "jobs"});
  fleet.Run(5 * kSecond);
  CHECK_FALSE(popped->has_value());
  CHECK(fleet.Ask(leader, {"LLEN", "jobs"}) == "1");
  CHECK(fleet.Ask(leader, {"SET", "other", "1"}) == "OK");

  const auto script = queue.Send(leader, {"EVAL", "return redis.call('INCR', 'other')", "0"});
  fleet.Run(kSecond);
  CHECK(fleet.Ask(leader, {"MIGRATE", "nowhere", "1", "absent", "0", "10"}) == "NOKEY");
  fleet.Run(kSecond);
  CHECK_FALSE(script->has_value());  // It may write any key.

  REQUIRE_FALSE(migrated->has_value());
  fleet.Kill({mover});
  fleet.Run(2 * kSecond);
  CHECK(popped->value_or("") == "$3\r\njob\r\n");
  CHECK(script->value_or("") == ":2\r\n");
}

TEST_CASE("migration: a script waits, also if its client was refused after an earlier wait") {
  Queue queue;
  Fleet& fleet = queue.fleet;
  const Seat leader = fleet.Leader(0);
  const Seat mover = leader % 3 + 1;
  const Seat target = mover % 3 + 1;
  const auto migrate_slowly = [&] {
    REQUIRE(fleet.Ask(leader, {"RPUSH", "jobs", "job"}) == "1");
    fleet.cluster.network.Hold(mover, target, 5 * kSecond);
    auto migrated = queue.Migrate(mover, target);
    fleet.Run(kSecond);
    return migrated;
  };

  auto migrated = migrate_slowly();
  const auto popped = queue.Send(leader, {"LPOP", "jobs"});
  const std::shared_ptr<ClientLink> worker = queue.links.back();
  fleet.Run(kSecond);
  REQUIRE(fleet.Ask(leader, {"ACL", "SETUSER", "default", "-lpop"}) == "OK");
  REQUIRE(fleet.Until([&] { return *migrated && *popped; }));
  REQUIRE((*popped)->starts_with("-NOPERM"));
  REQUIRE(queue.TakeMigrated() == 1);

  migrated = migrate_slowly();
  std::optional<std::string> taken;
  worker->Send({{"EVAL", "return redis.call('RPOP', 'jobs')", "0"}},
               [&](const std::vector<std::string>& replies) { taken = replies.at(0); });
  REQUIRE(fleet.Until([&] { return *migrated && taken; }));
  CHECK(*taken == "$-1\r\n");
  CHECK(queue.TakeMigrated() == 1);
}

}  // namespace sim
