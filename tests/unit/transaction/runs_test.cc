// How a coordinator serves runs. The test plays the partitions.
#include <doctest/doctest.h>

#include <deque>

#include "base/field_codec.h"
#include "server/call/command.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/transaction/coordinator/coordinator.h"
#include "tests/unit/transaction/calls.h"
#include "tests/unit/transaction/held_batches.h"

namespace server {
namespace {

using Expected = StepRequest::Kind;
using Wants = BatchWants;
using Words = std::vector<std::string>;

constexpr uint32_t kOldMs = 1000;
constexpr raft::NodeId kFirstNode = 10;

enum class Order { kPartition, kConnection, kAtomic };

// Keys b and c are in partition 0, and keys a and d in partition 1. Each has a node of its own.
struct Served {
  struct Client {
    RunPtr run;
    std::string replies = {};  // Errors are cut after their first word.
  };

  Served() { batches.leaders = {{0, kFirstNode}, {1, kFirstNode + 1}}; }

  // Starts a run. Pass sends it.
  Client& Start(const Words& commands, Order order = Order::kConnection) {
    Client& client = clients.emplace_back(Client{coordinator.NewRun()});
    CommandRun& run = *client.run;
    run.options.ordered = order != Order::kPartition;
    if (order == Order::kAtomic) run.BeginUnit(*FindCommand("exec"));
    for (const std::string& text : commands) {
      const StoredCommand command = Stored(text);
      const resp::Parser::Command parsed{command.views(), {}};
      const uint16_t slot = CommandRun::SlotFor(*command.row(), parsed.args, map).value();
      if (order != Order::kAtomic) run.BeginUnit(*command.row());
      run.Add({command.row(), slot, 0}, parsed);
    }
    run.owner = lifetime.token();
    run.on_round_ended = [this, &client] {
      client.run->TakeAnswered([&](const CommandRun::Unit&, std::string_view reply, bool) {
        client.replies += reply.substr(0, reply.starts_with('-') ? reply.find(' ') : SIZE_MAX);
      });
      if (!client.run->complete()) coordinator.Serve(client.run);
    };
    coordinator.Serve(client.run);
    return client;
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
  // Answers the oldest batch for the partition's leader, which must have a command for each result.
  void Results(uint32_t partition, Wants wants, const std::vector<BatchResult>& results) {
    Pass(0);
    const auto sent =
        std::ranges::find(batches.sent, batches.Locate(partition, false), &HeldBatches::Sent::to);
    REQUIRE(sent != batches.sent.end());
    base::Reader in(sent->bytes);
    std::string out;
    PutBatchHeader(TakeBatchHeader(in), out);
    for (BatchResult result : results) {
      Caller caller;
      if (IsAtBatchCaller(in)) CHECK(TakeBatchCaller(in, caller).wants == wants);
      result.index = TakeBatchCommand(in).index;
      result.term = term;
      PutBatchResult(result, out);
    }
    CHECK(in.AtEnd());
    batches.sent.erase(sent);
    coordinator.batcher().OnResults(out);
    Pass(0);
  }
  void Reply(uint32_t partition, const std::string& command, const std::string& reply) {
    const Deferred call = Take(partition);
    CHECK(call.call->steps.at(0).args.copies() == Stored(command).args);
    call.answer(Outcome::Replied(reply));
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
    return calls[0].empty() && calls[1].empty() && batches.sent.empty();
  }

  IterationTime time{1'700'000'000'000, 1000};
  discovery::PartitionMap map{2};
  CommandServices services;
  // Otherwise partition 1 may restart empty, so transactions commit in two rounds.
  bool allows_one_round = false;
  uint32_t term = 1;
  HeldBatches batches;
  base::Lifetime lifetime;
  std::deque<Deferred> calls[2];
  std::deque<Client> clients;
  Coordinator coordinator{
      1,
      {.time = time,
       .map = map,
       .services = services,
       .submit = [this](uint32_t to, Deferred call) { calls[to].push_back(call); },
       .batches = batches,
       .workspace = {.memory = base::kUnlimitedMemory},
       .may_restart_empty = [this](uint32_t id) { return id == 1 && !allows_one_round; }}};
};

BatchResult ValueOf(std::string_view reply, uint32_t age_ms = kOldMs) {
  return {.written = 5, .age_ms = age_ms, .reply = reply};
}

const BatchResult kDeclined = {.status = BatchResult::Status::kDeclined};

}  // namespace

TEST_CASE("runs: the reads of all clients share one batch for each node, and take one round") {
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
  CHECK(served.coordinator.counts().unlocked_reads == 2);
  CHECK(served.quiet());
}

TEST_CASE("runs: a proven read comes from this node's replica, or else again from the leader") {
  Served served;
  const auto& client = served.Start({"get b", "strlen c"});
  std::string voucher;
  base::PutFields(ReadVoucher{.term = 1}, voucher);
  served.Results(0, Wants::kReplies,
                 {{.status = BatchResult::Status::kVouched, .reply = voucher}, ValueOf(":1\r\n")});
  CHECK(client.replies == "");
  served.batches.leaders.clear();  // Results looks at this node.
  SUBCASE("repeated") {
    served.Results(0, Wants::kRepeatedReplies, {ValueOf(":2\r\n")});
    CHECK(client.replies == ":2\r\n:1\r\n");
  }
  SUBCASE("changed meanwhile") {
    served.Results(0, Wants::kRepeatedReplies, {kDeclined});
    // The later read must not stay older than the first.
    served.Results(0, Wants::kReplies, {ValueOf(":3\r\n"), ValueOf(":4\r\n")});
    CHECK(client.replies == ":3\r\n:4\r\n");
  }
  CHECK(served.quiet());
}

TEST_CASE("runs: CACHE.GET travels as a read, and a miss alone as a write") {
  Served served;
  const auto& client = served.Start({"cache.get b", "cache.get a", "cache.get c"});
  served.Results(0, Wants::kRepliesAndAges, {ValueOf(":1\r\n"), ValueOf(":9\r\n")});
  served.Results(1, Wants::kRepliesAndAges, {kDeclined});
  CHECK(client.replies == ":1\r\n");
  served.Reply(1, "cache.get a", ":2\r\n");
  served.Results(0, Wants::kReplies, {ValueOf(":3\r\n")});
  CHECK(client.replies == ":1\r\n:2\r\n:3\r\n");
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
  SUBCASE("locked") { served.Results(1, Wants::kAges, {kDeclined}); }
  SUBCASE("at another leader") {
    ++served.term;
    served.Results(1, Wants::kAges, {ValueOf("")});
  }
  served.Grant(1, Expected::kLock);
  served.Grant(1, Expected::kRead, {.replies = {":3\r\n"}});
  CHECK(client.replies == ":1\r\n:3\r\n");
  CHECK(served.coordinator.counts().rechecked_reads == 1);
  CHECK(served.coordinator.counts().locking_reads == 1);
}

TEST_CASE("runs: a read that follows a locked key is repeated, unless the order is relaxed") {
  for (const Order order : {Order::kConnection, Order::kPartition}) {
    const bool relaxed = order == Order::kPartition;
    const Wants wants = relaxed ? Wants::kReplies : Wants::kRepliesAndAges;
    Served served;
    const auto& client = served.Start({"strlen b", "strlen a"}, order);
    served.Results(0, wants, {kDeclined});
    served.Results(1, wants, {ValueOf(":1\r\n")});
    if (relaxed) {
      served.Reply(0, "strlen b", ":2\r\n");
    } else {
      served.Grant(0, Expected::kLock);
      served.Grant(1, Expected::kLock);
      served.Grant(0, Expected::kRead, {.replies = {":2\r\n"}});
      served.Grant(1, Expected::kRead, {.replies = {":3\r\n"}});
    }
    CHECK(client.replies == (relaxed ? ":2\r\n:1\r\n" : ":2\r\n:3\r\n"));
  }
}

TEST_CASE("runs: the partitions of one node share a batch") {
  Served served;
  served.batches.leaders[1] = kFirstNode;
  const auto& client = served.Start({"incr a", "incr b"}, Order::kPartition);
  served.Start({"strlen c"});
  served.Results(0, Wants::kReplies, {ValueOf(":1\r\n"), ValueOf(":2\r\n"), ValueOf(":3\r\n")});
  CHECK(client.replies == ":1\r\n:2\r\n");
  CHECK(served.quiet());
  CHECK(served.coordinator.idle());
}

TEST_CASE("runs: a leader that takes no batch gets calls, in order") {
  Served served;
  served.batches.has_links = false;
  const auto& client = served.Start({"incr a", "incr d"});
  served.Reply(1, "incr a", ":1\r\n");
  served.Reply(1, "incr d", ":2\r\n");
  CHECK(client.replies == ":1\r\n:2\r\n");
}

TEST_CASE("runs: the calls of many long runs are bounded, and none waits for another's") {
  constexpr size_t kCommands = 1000;
  Served served;
  served.batches.has_links = false;
  for (int client = 0; client < 200; ++client) served.Start(Words(kCommands, "incr b"));
  served.Pass(0);
  CHECK(served.calls[0].size() < 35'000);

  const auto& other = served.Start(Words(kCommands, "incr a"));
  std::string expected;
  for (size_t i = 0; i < kCommands; ++i) {
    const std::string reply = ":" + std::to_string(i) + "\r\n";
    served.Reply(1, "incr a", reply);
    expected += reply;
  }
  CHECK(other.replies == expected);
}

TEST_CASE("runs: without its results a batch's reads are repeated, and its writes are not") {
  Served served;
  const auto& writer = served.Start({"incr a", "incr b"}, Order::kPartition);
  const auto& reader = served.Start({"strlen d"});
  served.Results(0, Wants::kReplies, {ValueOf(":1\r\n")});
  CHECK(served.coordinator.batcher().Awaits(kFirstNode + 1));
  SUBCASE("the link breaks") { served.coordinator.batcher().Abandon(kFirstNode + 1); }
  SUBCASE("the time is up") { served.Pass(10'000); }
  CHECK(writer.replies == "-UNCERTAIN:1\r\n");

  served.Results(1, Wants::kReplies, {ValueOf(":8\r\n"), ValueOf(":9\r\n")});  // Too late.
  served.Reply(1, "strlen d", ":0\r\n");
  CHECK(reader.replies == ":0\r\n");
  CHECK(served.quiet());
}

TEST_CASE("runs: a read follows its partition to a new leader, and a write waits for the old one") {
  Served served;
  const auto& writer = served.Start({"incr a"});
  const auto& reader = served.Start({"strlen d"});
  served.Pass(0);
  served.batches.leaders[1] = kFirstNode;
  served.Pass(200);
  served.Reply(1, "strlen d", ":0\r\n");
  CHECK(reader.replies == ":0\r\n");
  CHECK(writer.replies == "");
}

TEST_CASE("runs: the reads behind a lost one are repeated too") {
  Served served;
  const auto& client = served.Start({"strlen a", "strlen d"});
  served.Results(
      1, Wants::kReplies,
      {{.status = BatchResult::Status::kUnknown, .reply = "-UNCERTAIN x\r\n"}, ValueOf(":1\r\n")});
  served.Reply(1, "strlen a", ":2\r\n");
  served.Reply(1, "strlen d", ":3\r\n");
  CHECK(client.replies == ":2\r\n:3\r\n");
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
  CHECK(served.coordinator.counts().combined_runs == 2);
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
  CHECK(transaction.replies == "-OOM");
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
  const auto& stuck = served.Start({"strlen a", "incr b"});
  const auto& bystander = served.Start({"incr c", "incr c"}, Order::kAtomic);
  served.Grant(0, Expected::kLock);
  served.Pass(200);
  CHECK(served.Grant(0, Expected::kLock).lock.claim.keys == Words{"c"});
  served.Grant(0, Expected::kLock);
  served.Grant(0, Expected::kAbort);
  served.Grant(0, Expected::kCommit, {.replies = {":1\r\n", ":2\r\n"}});
  CHECK(bystander.replies == "*2\r\n:1\r\n:2\r\n");

  // The first transaction gets its lock late, and only gives it back.
  served.Grant(1, Expected::kLock);
  served.Grant(0, Expected::kAbort);
  CHECK(stuck.replies == "");
}

TEST_CASE("runs: a commit in one round is withdrawn before a silent partition is left behind") {
  Served served;
  served.allows_one_round = true;
  const auto& stuck = served.Start({"incr a", "incr b"});
  const auto& bystander = served.Start({"incr c", "incr c"}, Order::kAtomic);
  served.Grant(0, Expected::kLock);
  served.Grant(0, Expected::kCommitIf);
  served.Pass(300);
  CHECK(served.calls[0].size() == 1);
  SUBCASE("the withdrawal succeeds") {
    served.Grant(0, Expected::kWithdraw, {StepReply::Status::kAborted});
    CHECK(served.Grant(0, Expected::kLock).lock.claim.keys == Words{"c"});
    served.Grant(1, Expected::kLockAndPrepare);  // It is too late to commit anything.
    served.Grant(1, Expected::kAbort);
    CHECK(stuck.replies == "");
  }
  SUBCASE("recovery has committed") {
    served.Grant(1, Expected::kLockAndPrepare);
    CHECK(served.calls[1].empty());
    served.Grant(0, Expected::kWithdraw);
    served.Grant(0, Expected::kFinish, {.replies = {":1\r\n", ":1\r\n", ":2\r\n"}});
    served.Grant(1, Expected::kFinish, {.replies = {":7\r\n"}});
    CHECK(stuck.replies == ":7\r\n:1\r\n");
    CHECK(bystander.replies == "*2\r\n:1\r\n:2\r\n");
  }
}

TEST_CASE("runs: a transaction takes fewer commands if their replies would be large") {
  Served served;
  served.Start({"incr b", "get a", "get a", "get a"});
  served.Grant(0, Expected::kLock);
  CHECK(served.Grant(1, Expected::kLock, {.replies = {":300000000\r\n"}}).lock.probes.size() == 3);
  served.Grant(0, Expected::kAbort);
  served.Grant(1, Expected::kAbort);
  CHECK(served.clients[0].run->round_units() == 2);
}

}  // namespace server
