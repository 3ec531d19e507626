// Sessions whose commands cross shards, or wait for a commit.
#include <doctest/doctest.h>

#include "tests/simulation/scenarios/session_rig.h"

namespace sim {
namespace {

// Key b is on shard 0, and key a on shard 1.
RigShape TwoShardCluster(uint32_t nodes = 1) {
  return {.mode = ServerMode::kCluster, .threads = 2, .partitions = 2, .nodes = nodes};
}

}  // namespace

TEST_CASE("session: replies keep their order across shards and gates") {
  SessionRig rig(TwoShardCluster());
  auto& client = rig.Connect();
  rig.Stall(1);  // Meanwhile b commits.
  CHECK(rig.Ask(client, "PING;INCRBY a 1;INCRBY b 2;NOSUCH;INCRBY a 2;ECHO x;DBSIZE") == "+PONG|");
  rig.Resume();
  rig.Settle();
  CHECK(rig.Output(client) == ":1|:2|-ERR|:3|$1|x|:2|");
}

TEST_CASE("session: each reply behind a failed gate becomes one error") {
  for (const uint32_t shard : {0u, 1u}) {
    SessionRig rig(TwoShardCluster(/*nodes=*/2));
    auto& client = rig.Connect(shard);
    rig.cluster.network.CutBoth(1, 2);
    auto& other = rig.Connect(shard);
    CHECK(rig.Ask(client, "INCR a;GET a;PING") == "");
    CHECK(rig.Ask(other, "MULTI;INCR a;EXEC;GET a") == "+OK|+QUEUED|");
    rig.Run(3000);
    CHECK(rig.Output(client) == "-UNCERTAIN|-UNCERTAIN|+PONG|");
    CHECK(rig.Output(other) == "-UNCERTAIN|-UNCERTAIN|");
    CHECK(rig.idle());
  }
}

TEST_CASE("session: as one Redis a failed gate closes after the earlier replies") {
  for (const uint32_t shard : {0u, 1u}) {
    SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2, .nodes = 2});
    auto& client = rig.Connect(shard);
    rig.cluster.network.CutBoth(1, 2);
    rig.Send(client, "GET a;INCR a;PING");
    rig.Run(3000);
    CHECK(rig.Output(client) == "$-1|");
    CHECK(rig.ClosedFor(client, "the outcome of its command is unknown"));
  }
}

TEST_CASE("session: its commands on another shard outlive it") {
  SessionRig rig(TwoShardCluster());
  auto& client = rig.Connect();
  rig.Stall(1);
  rig.Send(client, "INCR a;MULTI;INCR a;SELECT 1;EXEC");
  client.Reset();
  rig.Settle();
  rig.Resume();
  rig.Settle();
  CHECK(rig.Ask("INCR a") == ":3|");
  CHECK(rig.idle());
}

TEST_CASE("session: a message from another shard is dropped after the last UNSUBSCRIBE") {
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  auto& client = rig.Connect(1);
  rig.Ask(client, "SUBSCRIBE c");
  auto& publisher = rig.Connect(0);
  rig.On(rig.SessionOf(client)->address.shard, [&](server::Shard&) {
    rig.Send(publisher, "PUBLISH c x");
    rig.cluster.Sleep(10 * kMillisecond);  // The message reaches this shard's mailbox.
    rig.SessionOf(client)->Receive("UNSUBSCRIBE\r\n");
  });
  CHECK(rig.Output(publisher) == ":1|");
  CHECK(rig.Ask(client, "PING") == "*3|$11|unsubscribe|$1|c|:0|+PONG|");
}

TEST_CASE("session: an EXEC that WATCH aborts on another shard answers in RESP3") {
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  auto& client = rig.Connect(1);
  rig.Ask(client, "HELLO 3;WATCH k");
  CHECK(rig.Ask(client, "INCR k;MULTI;CONFIG SET timeout 0;GET k;EXEC") ==
        ":1|+OK|+QUEUED|+QUEUED|_|");
}

TEST_CASE("session: SCRIPT FLUSH does not overtake an EVALSHA on another shard") {
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  auto& client = rig.Connect(1);
  for (const std::string flush : {"SCRIPT FLUSH", "MULTI;SCRIPT FLUSH;EXEC"}) {
    const std::string sha = rig.Ask(client, "SCRIPT LOAD 'return 1'").substr(4, 40);
    CHECK(rig.Ask(client, "EVALSHA " + sha + " 0;" + flush).substr(0, 7) == ":1|+OK|");
  }
}

TEST_CASE("session: no command overtakes a script that moves to its key's partition") {
  SessionRig rig({.mode = ServerMode::kCluster, .threads = 3, .partitions = 2});
  CHECK(rig.Ask(rig.Connect(2), "EVAL \"return redis.call('incr', 'a')\" 0;INCR a") == ":1|:2|");
}

TEST_CASE("session: EXEC sees the client's own write to a watched key on another shard") {
  SessionRig rig(TwoShardCluster());
  CHECK(rig.Ask("WATCH a;INCR a;MULTI;INCR b;EXEC") == "+OK|:1|+OK|+QUEUED|*-1|");
}

TEST_CASE("session: EXEC does not overtake a read while forwarded commands are retried") {
  SessionRig rig({.mode = ServerMode::kForwarding});
  auto& client = rig.Connect();
  rig.On(0, [&](server::Shard& shard) {
    // While this waits for a leader, later commands queue behind it.
    server::Deferred earlier = server::DeferredOf(server::ReplicasCall(0), /*slot=*/0);
    earlier.answer = [](const server::Outcome&) {};
    CHECK(shard.call_sender().Forward(0, raft::kNobody, earlier));
    rig.SessionOf(client)->Receive("WATCH a\r\nGET a\r\nMULTI\r\nINCR a\r\nEXEC\r\n");
    CHECK(rig.SessionOf(client)->Take().bytes.empty());
  });
  rig.Run(100);
  CHECK(rig.Output(client) == "+OK|$-1|+OK|+QUEUED|*1|:1|");
}

TEST_CASE("session: a write does not start before an earlier one elsewhere has committed") {
  for (const char* order : {"connection", "partition"}) {
    SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .partitions = 2, .nodes = 2});
    auto& client = rig.Connect();
    auto& observer = rig.Connect(1);
    CHECK(rig.Ask(client, std::string("CLIENT PIPELINE-ORDER ") + order) == "+OK|");
    rig.cluster.network.CutBoth(1, 2);
    CHECK(rig.Ask(client, "INCR b") == "");
    CHECK(rig.Ask(client, "INCR a") == "");
    // A write that has run holds up the read until it commits.
    const std::string expected = std::string_view(order) == "partition" ? "" : "$-1|";
    CHECK(rig.Ask(observer, "GET a") == expected);
    rig.cluster.network.Heal();
    rig.Run(200);
    CHECK(rig.Output(client) == ":1|:1|");
  }
}

TEST_CASE("session: a pipeline with WATCH, a write and EXEC needs no further event") {
  for (const uint32_t shard : {0u, 1u}) {
    SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .partitions = 2});
    CHECK(rig.Ask(rig.Connect(shard), "WATCH a;SET b 1;MULTI;SET a 2;EXEC") ==
          "+OK|+OK|+OK|+QUEUED|*1|+OK|");
  }
}

TEST_CASE("session: a pipeline of transactions in different partitions commits together") {
  SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .partitions = 2});
  auto& client = rig.Connect();
  SUBCASE("for the default user") {}
  SUBCASE("for a restricted user") {
    CHECK(rig.Ask(client, "ACL SETUSER u on nopass ~[ab] +@all;AUTH u x") == "+OK|+OK|");
  }
  CHECK(rig.Ask(client, "MULTI;INCR a;INCR b;EXEC;MULTI;INCR a;EXEC;INCR b;MULTI;MGET a b;EXEC") ==
        "+OK|+QUEUED|+QUEUED|*2|:1|:1|+OK|+QUEUED|*1|:2|:2|+OK|+QUEUED|*1|*2|$1|2|$1|2|");
  CHECK(rig.shard(0).coordinator().counts().committed == 1);
}

TEST_CASE("session: scripts for one partition share a commit, and keep their order") {
  SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .partitions = 2});
  auto& client = rig.Connect();
  const std::string stays = "EVAL \"return redis.call('incr', KEYS[1])\" 1 a;";
  const auto last_index = [&rig] { return rig.host(1).core().last().index; };
  const raft::Index before = last_index();
  CHECK(rig.Ask(client, stays + stays + stays + stays + "PING") == ":1|:2|:3|:4|+PONG|");
  CHECK(last_index() == before + 2);  // The first one does not wait for the others.

  const std::string leaves =
      "EVAL \"return redis.call('incr', KEYS[1]) + redis.call('strlen', 'b')\" 1 a;";
  CHECK(rig.Ask(client, stays + stays + leaves + stays + leaves + leaves + stays + "PING") ==
        ":5|:6|:7|:8|:9|:10|:11|+PONG|");
}

TEST_CASE("session: commands keep their order between runs and calls for another shard") {
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  const std::string script = "EVAL \"return redis.call('incr', 'k')\" 0;";
  CHECK(rig.Ask(rig.Connect(1), "INCR k;" + script + "INCR k;MULTI;INCR k;EXEC;INCR k;DBSIZE;" +
                                    script + "INCR k;FLUSHALL;INCR k") ==
        ":1|:2|:3|+OK|+QUEUED|*1|:4|:5|:1|:6|:7|+OK|:1|");
}

TEST_CASE("session: a script that only reads is no plain command") {
  SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .partitions = 2});
  CHECK(rig.Ask("MULTI;EVAL_RO \"return redis.call('strlen', KEYS[1])\" 1 a;SET b 1;EXEC") ==
        "+OK|+QUEUED|+QUEUED|*2|:0|+OK|");
}

TEST_CASE("session: while the log's memory is full, a pipeline waits for its own replies") {
  SessionRig rig({.mode = ServerMode::kCluster, .nodes = 2});
  auto& client = rig.Connect();
  CHECK(rig.Ask("CONFIG SET wal-memory-size 1000") == "+OK|");
  rig.cluster.network.Hold(2, 1, 100 * kMillisecond);
  CHECK(rig.Ask("SET large " + std::string(2000, 'x')) == "");
  std::string commands = "SET key0 value";
  std::string replies = "+OK|";
  for (int i = 1; i < 500; ++i) {
    commands += ";SET key" + std::to_string(i) + " value";
    replies += "+OK|";
  }
  CHECK(rig.Ask(client, commands) == "");
  CHECK(rig.host(0).keyspace().size() > 1);
  CHECK(rig.host(0).keyspace().size() < 100);
  rig.Run(200);
  CHECK(rig.Output(client) == replies);
}

}  // namespace sim
