// A session on a single server.
#include <doctest/doctest.h>

#include "server/commands/overview/overview_api.h"
#include "tests/simulation/scenarios/session_rig.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

TEST_CASE("session: input may be cut at any byte") {
  SessionRig rig;
  const std::string bytes = ToResp({"SET", "k", "v"}) + "SAVE\r\n" + ToResp({"GET", "k"});
  for (size_t cut = 0; cut < bytes.size(); ++cut) {
    CAPTURE(cut);
    auto& client = rig.Connect();
    client.Write(bytes.substr(0, cut));
    rig.Run(1);
    client.Write(bytes.substr(cut));
    rig.Run(200);
    CHECK(rig.Ask(client, "DEL k") == "+OK|+OK|$1|v|:1|");
  }
}

TEST_CASE("session: a transaction stays one entry around a command that is admitted within it") {
  SessionRig rig;
  auto& client = rig.Connect();
  CHECK(rig.Ask(client, "SET a 1") == "+OK|");
  const raft::Index before = rig.host(0).core().last().index;
  const std::string reply = rig.Ask(
      client, "MULTI;SETNX big " + std::string(60'000, 'v') + ";DEBUG OBJECT a;INCR a;EXEC");
  CHECK(reply.find("*3|:1|+Value at") != std::string::npos);
  CHECK(rig.host(0).core().last().index == before + 1);
}

TEST_CASE("session: commands wait for the CONFIG SET before them") {
  SessionRig rig({.mode = ServerMode::kCluster, .threads = 2, .partitions = 2});
  auto& client = rig.Connect(1);
  auto& other = rig.Connect(1);
  rig.Stall(0);  // It has the settings, and shard 1 has the key.
  CHECK(rig.Ask(client, "PING;CONFIG SET timeout 0;INCR a") == "+PONG|");
  CHECK(rig.Ask(other, "INCR a") == ":1|");
  rig.Resume();
  CHECK(rig.Ask(client, "PING") == "+OK|:2|+PONG|");
}

TEST_CASE("session: QUIT sends all earlier replies and runs nothing after it") {
  SessionRig rig;
  auto& client = rig.Connect();
  const std::string value(1000, 'x');
  rig.SetSocketBuffers(100);
  client.SetWindow(4);
  CHECK(rig.Ask(client, "INCR k;ECHO " + value + ";INCR k;QUIT;INCR k") == ":1|");
  CHECK(rig.SessionOf(client) != nullptr);
  client.SetWindow(RawConnection::kUnlimited);
  CHECK(rig.Ask(client, "INCR k") == "$1000|" + value + "|:2|+OK|");
  CHECK(client.closed());
  CHECK(rig.Ask("INCR k") == ":3|");
}

TEST_CASE("session: RESET restores the state of a new connection") {
  SessionRig rig;
  auto& client = rig.Connect();
  rig.Ask(client, "HELLO 3;SELECT 1;SET k 1;WATCH k;INCR k;SUBSCRIBE c;CLIENT REPLY OFF;MULTI");
  CHECK(rig.Ask(client, "RESET;GET k;MULTI;EXEC;PUBLISH c x") == "+RESET|$-1|+OK|*0|:0|");
}

TEST_CASE("session: CLIENT REPLY also drops replies that arrive later") {
  for (const uint32_t threads : {1u, 2u}) {
    SessionRig rig(
        {.mode = threads == 1 ? ServerMode::kSingle : ServerMode::kOneRedis, .threads = threads});
    auto& client = rig.Connect(threads - 1);
    CHECK(rig.Ask(client, "INCR k;CLIENT REPLY SKIP;INCR k;INCR k") == ":1|:3|");
    CHECK(rig.Ask(client, "CLIENT REPLY OFF;INCR k;INFO;RPUSH l x;BLPOP l 0;NOSUCH") == "");
    CHECK(rig.Ask(client, "CLIENT REPLY ON;INCR k") == "+OK|:5|");
  }
}

TEST_CASE("session: CLIENT PAUSE WRITE holds a pipeline from its first write") {
  SessionRig rig;
  auto& client = rig.Connect();
  CHECK(rig.Ask(client, "CLIENT PAUSE 200 WRITE;GET k;INCR k;GET k") == "+OK|$-1|");
  rig.Run(199 - SessionRig::kSettleMs);
  CHECK(rig.Output(client) == "");
  rig.Settle();
  CHECK(rig.Output(client) == ":1|$1|1|");
}

TEST_CASE("session: an unknown command behind a paused write is refused under MONITOR") {
  SessionRig rig;
  auto& monitor = rig.Connect();
  auto& client = rig.Connect();
  rig.Ask(monitor, "CLIENT PAUSE 100 WRITE;MONITOR");
  CHECK(rig.Ask(client, "INCR k;NOSUCH") == "");
  rig.Run(100);
  CHECK(rig.Output(client) == ":1|-ERR|");
  const std::string shown = rig.Output(monitor);
  CHECK(shown.substr(shown.find(']') + 1) == R"( "INCR" "k"|)");
}

TEST_CASE("session: a paused command runs before the protocol error behind it") {
  SessionRig rig;
  auto& client = rig.Connect();
  rig.Ask("CLIENT PAUSE 100");
  CHECK(rig.Ask(client, "INCR k;*1;oops") == "");
  rig.Run(100);
  CHECK(rig.Output(client) == ":1|-ERR|");
  CHECK(client.closed());
}

TEST_CASE("session: CLIENT KILL closes others at once and its own client after the reply") {
  SessionRig rig({.mode = ServerMode::kOneRedis, .threads = 2});
  auto& blocked = rig.Connect(1);
  auto& client = rig.Connect();
  rig.Ask(blocked, "BLPOP l 0");
  CHECK(rig.Ask(client, "CLIENT KILL ID " + rig.IdOf(blocked) + ";RPUSH l x;LLEN l") ==
        ":1|:1|:1|");
  CHECK(blocked.closed());
  CHECK(rig.Ask(client, "CLIENT KILL ID " + rig.IdOf(client) + " SKIPME no;PING") == ":1|");
  CHECK(client.closed());
}

TEST_CASE("session: a blocked command holds the commands behind it") {
  SessionRig rig;
  auto& client = rig.Connect();
  CHECK(rig.Ask(client, "BLPOP l 0;BLPOP l 0.1;BLPOP l 0;PING") == "");
  rig.Ask("RPUSH l x");
  CHECK(rig.Output(client) == "*2|$1|l|$1|x|");
  rig.Run(200);
  CHECK(rig.Output(client) == "*-1|");
  CHECK(rig.Ask("CLIENT UNBLOCK " + rig.IdOf(client) + " ERROR") == ":1|");
  rig.Run(10);
  CHECK(rig.Output(client) == "-UNBLOCKED|+PONG|");
}

TEST_CASE("session: a client that half-closes gets its replies") {
  for (const uint32_t threads : {1u, 2u}) {
    SessionRig rig(
        {.mode = threads == 1 ? ServerMode::kSingle : ServerMode::kOneRedis, .threads = threads});
    auto& client = rig.Connect(threads - 1);
    rig.Send(client, "SAVE;RPUSH l x;BLPOP l 0;WAIT 0 0;PING");
    client.EndInput();
    rig.Run(200);
    CHECK(rig.Output(client) == "+OK|:1|*2|$1|l|$1|x|:0|+PONG|");
    CHECK(client.closed());
  }
}

TEST_CASE("session: a command that blocks after its client has left takes no element") {
  for (const uint32_t threads : {1u, 2u}) {
    SessionRig rig(
        {.mode = threads == 1 ? ServerMode::kSingle : ServerMode::kOneRedis, .threads = threads});
    auto& client = rig.Connect(threads - 1);
    rig.Ask("CLIENT PAUSE 100");
    rig.Send(client, "BLPOP l 0;INCR k");
    client.EndInput();
    rig.Run(100);
    CHECK(rig.Ask("RPUSH l x;LLEN l") == ":1|:1|");
    rig.Run(1000);
    CHECK(client.closed());
    CHECK(rig.Output(client) == "");
    CHECK(rig.Ask("GET k") == "$-1|");
  }
}

TEST_CASE("session: an endless WAIT that begins after its client has left ends") {
  SessionRig rig;
  auto& client = rig.Connect();
  rig.Send(client, "SAVE;WAIT 1 0");
  client.EndInput();
  rig.Run(2000);
  CHECK(client.closed());
  CHECK(rig.idle());
}

TEST_CASE("session: WAIT with the largest timeout keeps waiting") {
  SessionRig rig;
  auto& client = rig.Connect();
  rig.Send(client, "WAIT 1 9223372036854775807");
  rig.Run(1000);
  CHECK(rig.Ask("CLIENT UNBLOCK " + rig.IdOf(client)) == ":1|");
  rig.Run(100);
  CHECK(rig.Output(client) == ":0|");
}

TEST_CASE("session: a client that exceeds a limit is closed") {
  SessionRig rig;
  auto& client = rig.Connect();
  const std::string value(50'000, 'x');
  REQUIRE(rig.Ask("CONFIG SET client-query-buffer-limit 1mb client-output-buffer-limit "
                  "'normal 80000 1000 2';SET k " +
                  value) == "+OK|+OK|");
  rig.SetSocketBuffers(4096);
  client.SetWindow(0);
  SUBCASE("an incomplete command") {
    client.Write("*1\r\n$2000000\r\n" + std::string(1'100'000, 'x'));
  }
  SUBCASE("queued commands") {
    rig.Send(client, "MULTI");
    for (int i = 0; i < 22; ++i) rig.Send(client, "ECHO " + value);
  }
  SUBCASE("the hard limit on output") { rig.Ask(client, "GET k;GET k"); }
  SUBCASE("the soft limit on output") {
    rig.Ask(client, "GET k");
    rig.Run(2000 - SessionRig::kSettleMs);
    CHECK(rig.SessionOf(client) != nullptr);
    rig.Run(1100);
  }
  rig.Run(100);
  CHECK(rig.ClosedFor(client, "-buffer-limit"));
}

TEST_CASE("session: the idle timeout spares subscribers and blocked clients") {
  SessionRig rig;
  auto& idle = rig.Connect();
  auto& subscriber = rig.Connect();
  auto& blocked = rig.Connect();
  rig.Ask(idle, "CONFIG SET timeout 1");
  rig.Ask(subscriber, "SUBSCRIBE c");
  rig.Ask(blocked, "BLPOP l 0");
  rig.Run(2100);
  CHECK(idle.closed());
  CHECK_FALSE(subscriber.closed());
  CHECK_FALSE(blocked.closed());
}

TEST_CASE("session: AUTH and RESET apply to the next command of a pipeline") {
  SessionRig rig;
  rig.Ask("ACL SETUSER default >secret");
  CHECK(rig.Ask("INCR k;AUTH wrong;AUTH secret;INCR k;RESET;INCR k") ==
        "-NOAUTH|-WRONGPASS|+OK|:1|+RESET|-NOAUTH|");
}

TEST_CASE("session: a client that has not logged in gets small buffers") {
  SessionRig rig;
  rig.Ask("ACL SETUSER default >secret");
  CHECK(rig.Ask("*11") == "-ERR|");
  auto& client = rig.Connect();
  rig.SetSocketBuffers(4096);
  client.SetWindow(0);
  for (int i = 0; i < 10'000; ++i) rig.Send(client, "PING");
  rig.Settle();
  CHECK(rig.SessionOf(client)->memory_bytes() < 50'000);
  rig.Run(7000);
  CHECK(rig.ClosedFor(client, "it does not read its replies"));
}

TEST_CASE("session: changes of its user apply to queued and blocked commands") {
  SessionRig rig;
  auto& client = rig.Connect();
  rig.Ask(client, "ACL SETUSER u on nopass ~* +@all;AUTH u x;MULTI;INCR k");
  rig.Ask("ACL SETUSER u -incr");
  CHECK(rig.Ask(client, "EXEC;BLPOP l 0") == "*1|-NOPERM|");
  rig.Ask("ACL DELUSER u");
  CHECK(client.closed());
}

TEST_CASE("session: a duplicate reply closes only that session") {
  namespace overview = server::overview;
  struct AnswersTwice final : overview::OverviewApi {
    void AnswerOverview(const overview::Question&, std::function<void(std::string)>) override {}
    overview::Gauges OverviewGauges() const override { return {}; }
    overview::MemoryLimit DescribeLimit() const override { return {}; }
    void DescribeCluster(std::function<void(overview::ClusterFacts)> done) override {
      done({});
      done({});
    }
  } faulty;
  SessionRig rig;
  auto& client = rig.Connect();
  auto& other = rig.Connect();
  overview::OverviewApi* const real = std::exchange(rig.shard(0).services().overviews, &faulty);
  rig.Ask(client, "OVERVIEW ACKNOWLEDGE");
  rig.shard(0).services().overviews = real;
  CHECK(rig.Ask(other, "OVERVIEW ACKNOWLEDGE;PING") == "+OK|+PONG|");
  CHECK(rig.ClosedFor(client, "a command was answered twice"));
  rig.expects_bug = true;
}

TEST_CASE("session: internal commands are unknown to clients and scripts") {
  SessionRig rig;
  auto& client = rig.Connect();
  const auto ask = [&](const std::string& command) {
    rig.Send(client, command);
    rig.Settle();
    return client.TakeOutput();
  };
  const std::string listed = ask("COMMAND LIST;COMMAND;COMMAND DOCS;ACL CAT slow;ACL CAT fast");
  size_t internal = 0;
  for (const server::Command* row : server::AllCommands()) {
    if (!IsInternal(*row)) continue;
    ++internal;
    const std::string name(row->name);
    CAPTURE(name);
    CHECK(listed.find(name) == std::string::npos);
    CHECK(ask(name + " a b c d").starts_with("-ERR unknown command"));
    CHECK(rig.Ask("MULTI;" + name + " a b c d;EXEC") == "+OK|-ERR|-EXECABORT|");
    CHECK(ask("EVAL \"return redis.call('" + name + "')\" 0")
              .starts_with("-ERR Unknown Redis command"));
    CHECK(ask("COMMAND INFO " + name) == "*1\r\n$-1\r\n");
  }
  CHECK(internal == server::AllCommands().size() - server::PublicCommands().size());
  rig.SessionOf(client)->origin.http = true;
  CHECK(rig.Ask(client, "http.delete a b \"\" \"\"") == ":0|");
}

}  // namespace sim
