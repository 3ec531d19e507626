#include "tests/unit/client/session_fixture.h"

TEST_CASE("session: while the log's memory is full, a pipeline waits for its own replies") {
  SessionFixture rig({.mode = sim::ServerMode::kCluster});
  rig.server().shards()[0].state().log_memory_full = true;
  sim::SimConnection& client = rig.Connect();
  const server::PartitionHost& host = *rig.server().shards()[0].hosts().Find(0);
  std::string commands = "SET key0 value";
  std::string replies = "+OK|";
  for (int i = 1; i < 500; ++i) {
    commands += ";SET key" + std::to_string(i) + " value";
    replies += "+OK|";
  }
  SessionFixture::Send(client, commands);
  for (int i = 0; i < 20; ++i) rig.EndIteration();
  CHECK(host.keyspace().size() > 0);
  CHECK(host.keyspace().size() < 100);
  rig.Settle();
  CHECK(SessionFixture::Output(client) == replies);
}
