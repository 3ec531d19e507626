// Large requests and replies of a session.
#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/scenarios/session_rig.h"
#include "tests/simulation/workloads/wire.h"
#include "tests/unit/fixed_budget.h"

namespace sim {

TEST_CASE("session: large requests take turns, and one that never fits is skipped") {
  FixedBudget budget(3 << 20);
  SessionRig rig;
  rig.shard(0).state().memory = budget;
  std::vector<std::string> push(50, std::string(10'000, 'x'));
  push[0] = "RPUSH";
  push[1] = "list";
  std::vector<RawConnection*> clients(8);
  for (RawConnection*& client : clients) client = &rig.Connect();
  for (RawConnection* client : clients) client->Write(ToResp(push));
  rig.Run(1000);
  CHECK(rig.Ask("LLEN list") == ":384|");

  auto& client = rig.Connect();
  client.Write(ToResp({"SET", "k", std::string(2 << 20, 'x')}));
  rig.Run(500);
  CHECK(rig.Ask(client, "EXISTS k") == "-OOM|:0|");
  CHECK(budget.held_bytes == 0);
}

TEST_CASE("session: a read from another thread waits for the memory of its reply") {
  FixedBudget budget(8 << 20);
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  REQUIRE(rig.Ask("SETRANGE k 199999 x") == ":200000|");
  rig.shard(1).state().memory = budget;
  auto& client = rig.Connect(1);
  base::Reservation all(budget, base::MemoryUse::kWork);
  REQUIRE(all.Grow(budget.bytes_max));
  CHECK(rig.Ask(client, "GET k;STRLEN k") == "");
  all.ShrinkTo(0);
  rig.Run(200);
  CHECK((rig.Output(client) == "$200000|" + std::string(199'999, '\0') + "x|:200000|"));
}

TEST_CASE("session: an MGET across partitions does not wait for memory for ever") {
  FixedBudget budget(3 << 20);
  SessionRig rig({.mode = ServerMode::kOneRedis, .partitions = 4});
  std::string read = "MGET";
  for (int key = 0; key < 100; ++key) {
    REQUIRE(rig.Ask("SETRANGE " + std::to_string(key) + " 49999 x") == ":50000|");
    read += " " + std::to_string(key);
  }
  rig.shard(0).state().memory = budget;
  auto& client = rig.Connect();
  SessionRig::Send(client, read);
  rig.Run(65'000);
  const std::string reply = rig.Output(client);
  CHECK(
      (reply == "-OOM|" || (reply.starts_with("*100|") && std::ranges::count(reply, 'x') == 100)));
}

TEST_CASE("session: a slow reader gets a large value as it was, without a copy") {
  SessionRig rig;
  REQUIRE(rig.Ask("SETRANGE k 1999999 x") == ":2000000|");
  auto& client = rig.Connect();
  rig.SetSocketBuffers(64 << 10);
  client.SetWindow(0);
  rig.Ask(client, "GET k;PING");
  CHECK(rig.SessionOf(client)->memory_bytes(/*unsent_values=*/false) < 200'000);  // One write.
  CHECK(rig.Ask("SETRANGE k 1999999 y;DEL k") == ":2000000|:1|");
  client.SetWindow(RawConnection::kUnlimited);
  rig.Run(1000);
  CHECK((rig.Output(client) == "$2000000|" + std::string(1'999'999, '\0') + "x|+PONG|"));
}

TEST_CASE("session: a skipped request aborts its transaction") {
  FixedBudget budget(1 << 20);
  SessionRig rig;
  rig.shard(0).state().memory = budget;
  auto& client = rig.Connect();
  REQUIRE(rig.Ask(client, "MULTI;SET a 1") == "+OK|+QUEUED|");
  client.Write(ToResp({"SET", "k", std::string(2 << 20, 'x')}));
  rig.Run(500);
  CHECK(rig.Ask(client, "EXEC;EXISTS a") == "-OOM|-EXECABORT|:0|");
}

}  // namespace sim
