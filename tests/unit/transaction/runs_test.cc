// How a coordinator serves runs. The test plays the partitions.
#include <doctest/doctest.h>

#include <deque>

#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/transaction/coordinator.h"
#include "tests/unit/transaction/calls.h"

namespace server {
namespace {

using Expected = StepRequest::Kind;
using Order = CommandRun::Options::Order;
using Wants = BatchCaller::Wants;
using Words = std::vector<std::string>;

constexpr uint32_t kOldMs = 1000;

// Keys b and c are in partition 0, and keys a and d in partition 1.
struct Served {
  struct Client {
    RunPtr run;
    std::string replies = {};  // Errors are cut after their first word.
  };

  // Starts a run. Pass sends it.
  Client& Start(const Words& commands, Order order = Order::kConnection) {
    Client& client = clients.emplace_back(Client{coordinator.NewRun()});
    client.run->options.order = order;
    for (const std::string& text : commands) {
      const StoredCommand command = Stored(text);
      const resp::Parser::Command parsed{command.views(), {}};
      const uint16_t slot = CommandRun::SlotFor(*command.row(), parsed.args, map).value();
      client.run->Add({command.row(), slot, 0}, parsed);
    }
    Serve(client);
    return client;
  }
  void Serve(Client& client) {
    coordinator.Serve(client.run, [this, &client] {
      client.run->TakeReplies([&](const Command&, std::string_view reply) {
        client.replies += reply.substr(0, reply.starts_with('-') ? reply.find(' ') : SIZE_MAX);
      });
      if (!client.run->complete()) Serve(client);
    });
  }
  void Pass(uint64_t ms) {
    time.monotonic_ms += ms;
    coordinator.Tick();
    while (coordinator.has_work()) coordinator.Flush();
  }

  // Removes the oldest call to the partition.
  Deferred Take(uint32_t partition) {
    Pass(0);
    REQUIRE_FALSE(calls[partition].empty());
    Deferred call = std::move(calls[partition].front());
    calls[partition].pop_front();
    return call;
  }
  // Answers a batch, which must have a command for each result.
  void Results(uint32_t partition, Wants wants, const std::vector<BatchResult>& results) {
    const Deferred call = Take(partition);
    REQUIRE(commands::IsBatch(*call.command));
    BatchCommandReader reader(call.call->steps[0].args[1]);
    std::optional<BatchCaller> caller;
    int database = 0;
    std::string_view command;
    std::string out;
    BeginBatchResults(term, out);
    for (const BatchResult& result : results) {
      REQUIRE(reader.Next(caller, database, command));
      if (caller) CHECK(caller->wants == wants);
      const size_t offset = BeginBatchResult(out);
      out += result.reply;
      EndBatchResult(result, offset, out);
    }
    CHECK(reader.ended_well());
    call.answer(Outcome::Replied(out));
    Pass(0);
  }
  StepRequest Answer(uint32_t partition, Expected kind, const Outcome& outcome) {
    const Deferred call = Take(partition);
    REQUIRE(commands::IsTransactionStep(*call.command));
    StepRequest request = StepRequestOf(*call.call).value();
    REQUIRE(request.kind == kind);
    call.answer(outcome);
    Pass(0);
    return request;
  }
  StepRequest Grant(uint32_t partition, Expected kind, const StepReply& reply = {}) {
    return Answer(partition, kind, Outcome::Replied(EncodeStepReply(reply)));
  }
  bool quiet() {
    Pass(0);
    return calls[0].empty() && calls[1].empty();
  }

  IterationTime time{1'700'000'000'000, 1000};
  discovery::PartitionMap map{2};
  CommandServices services;
  raft::Term term = 1;
  std::deque<Deferred> calls[2];
  std::deque<Client> clients;
  Coordinator coordinator{
      1, {time, map, services, [this](uint32_t to, Deferred call) { calls[to].push_back(call); }}};
};

BatchResult ValueOf(std::string_view reply, uint32_t age_ms = kOldMs) {
  return {.written = 5, .age_ms = age_ms, .reply = reply};
}

}  // namespace

TEST_CASE("runs: the reads of all clients share one batch for each partition, and take one round") {
  Served served;
  const auto& first = served.Start({"mget a b d"});
  const auto& second = served.Start({"strlen b", "exists a c"});
  served.Results(0, Wants::kRepliesAndAges,
                 {ValueOf("*1\r\n:2\r\n"), ValueOf(":7\r\n"), ValueOf(":1\r\n")});
  CHECK(first.replies == "");
  served.Results(1, Wants::kRepliesAndAges,
                 {ValueOf("*1\r\n:1\r\n"), ValueOf("*1\r\n:3\r\n"), ValueOf(":1\r\n")});
  CHECK(first.replies == "*3\r\n:1\r\n:2\r\n:3\r\n");
  CHECK(second.replies == ":7\r\n:2\r\n");
  CHECK(served.quiet());
}

TEST_CASE("runs: a value that is younger than the read needs a second round, or else locks") {
  Served served;
  const auto& client = served.Start({"strlen b", "strlen a"});
  served.Results(0, Wants::kRepliesAndAges, {ValueOf(":1\r\n")});
  served.Pass(9);
  served.Results(1, Wants::kRepliesAndAges, {ValueOf(":2\r\n", /*age_ms=*/11)});
  served.Results(0, Wants::kAges, {ValueOf("")});
  CHECK(client.replies == "");

  SUBCASE("unchanged") {
    served.Results(1, Wants::kAges, {ValueOf("", /*age_ms=*/0)});
    CHECK(client.replies == ":1\r\n:2\r\n");
    return;
  }
  SUBCASE("written") { served.Results(1, Wants::kAges, {{.written = 6}}); }
  SUBCASE("locked") { served.Results(1, Wants::kAges, {{BatchResult::Status::kLocked, 5}}); }
  SUBCASE("at another leader") {
    ++served.term;
    served.Results(1, Wants::kAges, {ValueOf("")});
  }
  served.Grant(1, Expected::kLock);
  served.Grant(1, Expected::kRead, {.replies = {":3\r\n"}});
  CHECK(client.replies == ":1\r\n:3\r\n");
}

TEST_CASE("runs: a read that follows a locked key is repeated, unless the order is relaxed") {
  for (const Order order : {Order::kConnection, Order::kPartition}) {
    const bool relaxed = order == Order::kPartition;
    const Wants wants = relaxed ? Wants::kReplies : Wants::kRepliesAndAges;
    Served served;
    const auto& client = served.Start({"strlen b", "strlen a"}, order);
    served.Results(0, wants, {{BatchResult::Status::kLocked}});
    served.Results(1, wants, {ValueOf(":1\r\n")});
    served.Grant(0, Expected::kLock);
    if (!relaxed) served.Grant(1, Expected::kLock);
    served.Grant(0, Expected::kRead, {.replies = {":2\r\n"}});
    if (!relaxed) served.Grant(1, Expected::kRead, {.replies = {":3\r\n"}});
    CHECK(client.replies == (relaxed ? ":2\r\n:1\r\n" : ":2\r\n:3\r\n"));
  }
}

TEST_CASE("runs: a leader that does not know batches gets a transaction") {
  Served served;
  const auto& client = served.Start({"incr a", "incr d"});
  served.Take(1).answer(Outcome::Of(Outcome::Status::kUnsupported));
  served.Grant(1, Expected::kLock);
  served.Grant(1, Expected::kCommit, {.replies = {":1\r\n", ":2\r\n"}});
  CHECK(client.replies == ":1\r\n:2\r\n");
}

TEST_CASE("runs: a batch of writes with an unknown outcome is not repeated") {
  Served served;
  const auto& client = served.Start({"incr a", "incr b"}, Order::kPartition);
  served.Take(1).answer(Outcome::Of(Outcome::Status::kUnknown));
  served.Results(0, Wants::kReplies, {ValueOf(":1\r\n")});
  CHECK(client.replies == "-UNCERTAIN:1\r\n");
  CHECK(served.quiet());
}

TEST_CASE("runs: the writes of all clients are one transaction, which locks as it prepares") {
  Served served;
  const auto& first = served.Start({"incr a", "incr b"});
  const auto& second = served.Start({"sadd b x", "sadd d x"});
  served.Grant(0, Expected::kLock);
  SUBCASE("if the keys are free") {
    CHECK(served.Grant(1, Expected::kLockAndPrepare).work.commands.size() == 2);
  }
  SUBCASE("and otherwise takes separate steps") {
    served.Grant(1, Expected::kLockAndPrepare, {StepReply::Status::kAborted});
    for (const Expected kind : {Expected::kAbort, Expected::kLock}) {
      served.Grant(0, kind);
      served.Grant(1, kind);
    }
    served.Grant(1, Expected::kPrepare);
  }
  served.Grant(0, Expected::kCommit, {.replies = {":2\r\n", ":1\r\n"}});
  served.Grant(1, Expected::kFinish, {.replies = {":3\r\n", ":1\r\n"}});
  CHECK(first.replies == ":3\r\n:2\r\n");
  CHECK(second.replies == ":1\r\n:1\r\n");
}

TEST_CASE("runs: a partition without memory refuses only the commands that would grow it") {
  Served served;
  const auto& pipeline = served.Start({"incr b", "incr a", "strlen d"});
  const auto& transaction = served.Start({"incr c", "incr a"}, Order::kAtomic);
  served.Grant(0, Expected::kLock);
  served.Grant(1, Expected::kLock, {.error = std::string(kOutOfMemoryError)});
  served.Grant(1, Expected::kRead, {.replies = {":0\r\n"}});
  CHECK(served.Grant(0, Expected::kCommit, {.replies = {":1\r\n"}}).work.commands.size() == 1);
  CHECK(pipeline.replies == ":1\r\n-OOM:0\r\n");
  CHECK(transaction.run->error().starts_with("-OOM "));
}

TEST_CASE("runs: a write does not take effect before an earlier refusal has been reported") {
  Served served;
  const auto& client = served.Start({"strlen b", "incr a", "incr b"});
  served.Grant(0, Expected::kLock);
  served.Grant(1, Expected::kLock, {.error = std::string(kOutOfMemoryError)});
  served.Grant(0, Expected::kRead, {.replies = {":0\r\n"}});
  served.Grant(1, Expected::kRead);
  CHECK(client.replies == ":0\r\n-OOM");
  served.Results(0, Wants::kReplies, {ValueOf(":1\r\n")});
  CHECK(client.replies == ":0\r\n-OOM:1\r\n");
}

TEST_CASE("runs: a partition that is down fails only its own commands") {
  Served served;
  const auto& client = served.Start({"incr b", "strlen a", "incr c"});
  served.Grant(0, Expected::kLock);
  served.Answer(1, Expected::kLock, Outcome::Of(Outcome::Status::kNoLeader));
  served.Grant(0, Expected::kAbort);
  served.Results(0, Wants::kReplies, {ValueOf(":1\r\n")});
  CHECK(client.replies == ":1\r\n-CLUSTERDOWN");
  served.Results(0, Wants::kReplies, {ValueOf(":2\r\n")});
  CHECK(client.replies == ":1\r\n-CLUSTERDOWN:2\r\n");
}

TEST_CASE("runs: a partition that was down is locked before the others") {
  Served served;
  served.Start({"strlen b", "incr a"});
  served.Grant(0, Expected::kLock);
  served.Answer(1, Expected::kLock, Outcome::Of(Outcome::Status::kNoLeader));
  served.Grant(0, Expected::kAbort);
  served.Grant(1, Expected::kAbort);
  served.Results(0, Wants::kReplies, {ValueOf(":0\r\n")});

  served.Start({"incr b", "incr a"});
  served.Pass(0);
  CHECK(served.calls[0].empty());
  served.Grant(1, Expected::kLock);
  served.Grant(0, Expected::kLock);
  served.Grant(1, Expected::kPrepare);
}

TEST_CASE("runs: a silent partition does not hold up the clients that do not use it") {
  Served served;
  served.coordinator.set_peers_are_current(false);
  const auto& stuck = served.Start({"incr a", "incr b"});
  const auto& bystander = served.Start({"incr c", "incr c"});
  served.Grant(0, Expected::kLock);
  served.Pass(200);
  CHECK(served.Grant(0, Expected::kLock).lock.claim.keys == Words{"c"});
  served.Grant(0, Expected::kLock);
  served.Grant(0, Expected::kAbort);
  served.Grant(0, Expected::kCommit, {.replies = {":1\r\n", ":2\r\n"}});
  CHECK(bystander.replies == ":1\r\n:2\r\n");

  // The first transaction gets its lock late, and only gives it back.
  served.Grant(1, Expected::kLock);
  served.Grant(0, Expected::kAbort);
  CHECK(stuck.replies == "");
}

TEST_CASE("runs: a transaction takes fewer commands if their replies would be large") {
  Served served;
  served.Start({"incr b", "get a", "get a", "get a"});
  served.Grant(0, Expected::kLock);
  CHECK(served.Grant(1, Expected::kLock, {.replies = {":300000000\r\n"}}).lock.probes.size() == 3);
  served.Grant(0, Expected::kAbort);
  served.Grant(1, Expected::kAbort);
  CHECK(served.clients[0].run->round_commands() == 2);
}

}  // namespace server
