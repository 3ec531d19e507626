// A coordinator whose participants are played by the test.
#include "server/transaction/coordinator/coordinator.h"

#include <doctest/doctest.h>

#include <deque>

#include "server/call/replies.h"
#include "server/partition/participant/lock_queue.h"
#include "tests/unit/transaction/calls.h"
#include "tests/unit/transaction/held_batches.h"

namespace server {
namespace {

using Sent = StepRequest::Kind;

// Key b is in partition 0, which decides, and key a in partition 1.
struct Coordinated {
  explicit Coordinated(const std::string& command) : Coordinated(CallWith({command})) {}
  explicit Coordinated(const PartitionCall& call) {
    coordinator.Run(
        {.call = std::make_shared<PartitionCall>(call),
         .answer = [this](const Outcome& outcome) { answers.push_back(outcome.reply); }});
    Pass(0);
  }

  void Pass(uint64_t ms) {
    time.monotonic_ms += ms;
    coordinator.Tick();
    while (coordinator.has_work()) coordinator.Flush();
  }
  // Answers the oldest step, which must be of this kind. Returns it.
  StepRequest Reply(Sent kind, const std::string& reply) {
    REQUIRE_FALSE(steps.empty());
    const Deferred step = std::move(steps.front());
    steps.pop_front();
    const StepRequest request = StepRequestOf(*step.call).value();
    REQUIRE(request.kind == kind);
    step.answer(Outcome::Recognize(reply));
    Pass(0);
    return request;
  }
  StepRequest Grant(Sent kind, const StepReply& reply = {}) {
    return Reply(kind, EncodeStepReply(reply));
  }
  void ReachCommit() {
    for (const Sent kind : {Sent::kLock, Sent::kLock, Sent::kPrepare}) Grant(kind);
  }
  void LockForOneRound() {
    allows_one_round = true;
    Grant(Sent::kLock);
    Grant(Sent::kLock);
  }
  void AcceptAborts() {
    Grant(Sent::kAbort);
    Grant(Sent::kAbort);
  }
  void LoseReply(Sent kind) { Reply(kind, commands::ErrorReply(kUncertainError)); }

  IterationTime time{1'700'000'000'000, 1000};
  discovery::PartitionMap map{2};
  CommandServices services;
  std::deque<Deferred> steps;
  std::vector<std::string> answers;
  HeldBatches batches;
  bool may_restart_empty = false;
  // Otherwise partition 1 may restart empty, so transactions commit in two rounds.
  bool allows_one_round = false;
  Coordinator coordinator{
      1,
      {.time = time,
       .map = map,
       .services = services,
       .submit = [this](uint32_t, Deferred step) { steps.push_back(step); },
       .batches = batches,
       .workspace = {.memory = base::kUnlimitedMemory},
       .may_restart_empty =
           [this](uint32_t id) { return may_restart_empty || (id == 1 && !allows_one_round); }}};
};

const StepReply kGone = {.status = StepReply::Status::kAborted};

}  // namespace

TEST_CASE("coordinator: the decision is forgotten only after all have finished") {
  for (const bool finishes : {false, true}) {
    Coordinated run("mset a 1 b 2");
    run.ReachCommit();
    CHECK(run.answers.empty());
    CHECK(run.Grant(Sent::kCommit).prepared == std::vector<uint32_t>{1});
    CHECK(run.answers == std::vector<std::string>{"+OK\r\n"});
    run.Pass(10'000);
    finishes ? void(run.Grant(Sent::kFinish)) : run.LoseReply(Sent::kFinish);
    run.Pass(1000);
    CHECK(run.steps.empty() == !finishes);
    if (finishes) run.Grant(Sent::kForget);
  }
}

TEST_CASE(
    "coordinator: a decision that could be lost is acknowledged only after all have finished") {
  Coordinated run("mset a 1 b 2");
  run.may_restart_empty = true;
  run.ReachCommit();
  run.Grant(Sent::kCommit);
  run.Pass(10'000);
  CHECK(run.answers.empty());
  std::string expected = "-UNCERTAIN ";
  SUBCASE("the participant runs its work") {
    run.Grant(Sent::kFinish, {.ticket = 7});
    expected = "+OK";
  }
  SUBCASE("its reply is lost") { run.LoseReply(Sent::kFinish); }
  SUBCASE("it has finished by itself") {
    run.Grant(Sent::kFinish);
    run.Grant(Sent::kResolve);
    expected = "+OK";
  }
  SUBCASE("it has aborted, because the decider restarted empty") {
    run.Grant(Sent::kFinish);
    run.Grant(Sent::kResolve, kGone);
  }
  REQUIRE(run.answers.size() == 1);
  CHECK(run.answers[0].starts_with(expected));
}

TEST_CASE("one round: the client is answered when all have prepared") {
  Coordinated run("mset a 1 b 2");
  run.LockForOneRound();
  CHECK(run.steps.size() == 2);
  CHECK(run.Grant(Sent::kCommitIf).awaited.at(0).partition == 1);
  CHECK(run.answers.empty());
  run.Grant(Sent::kPrepare);
  CHECK(run.answers == std::vector<std::string>{"+OK\r\n"});
  run.Grant(Sent::kFinish);
  run.Pass(1000);
  CHECK(run.steps.size() == 1);  // Nothing is forgotten yet.
  CHECK(run.Grant(Sent::kFinish).prepared == std::vector<uint32_t>{0});
  run.Pass(1000);
  CHECK(run.Grant(Sent::kForget).forgotten == run.Grant(Sent::kForget).forgotten);
}

TEST_CASE("one round: after a failed step, only the decider knows the outcome") {
  Coordinated run("mset a 1 b 2");
  run.LockForOneRound();
  run.Grant(Sent::kCommitIf);
  run.Grant(Sent::kPrepare, kGone);  // A duplicate may have prepared.
  CHECK(run.steps.size() == 1);
  SUBCASE("it has aborted, and the next attempt takes two rounds") {
    run.Grant(Sent::kWithdraw, kGone);
    run.AcceptAborts();
    run.ReachCommit();
    run.Grant(Sent::kCommit);
    CHECK(run.answers == std::vector<std::string>{"+OK\r\n"});
  }
  SUBCASE("recovery has committed") {
    run.Grant(Sent::kWithdraw);
    CHECK(run.answers == std::vector<std::string>{"+OK\r\n"});
    run.Grant(Sent::kFinish);
    run.Grant(Sent::kFinish);
  }
  SUBCASE("it does not answer") {
    for (; run.answers.empty(); run.Pass(1000)) run.LoseReply(Sent::kWithdraw);
    CHECK(run.answers[0].starts_with("-UNCERTAIN "));
    CHECK(run.steps.empty());
  }
}

TEST_CASE("one round: a participant that is down fails the transaction for certain") {
  Coordinated run("mset a 1 b 2");
  run.LockForOneRound();
  run.Grant(Sent::kCommitIf);
  const std::string down = Outcome::Of(Outcome::Status::kNoLeader).reply;
  run.Reply(Sent::kPrepare, down);
  CHECK(run.answers.empty());
  run.Grant(Sent::kWithdraw, kGone);
  run.AcceptAborts();
  CHECK(run.answers == std::vector<std::string>{down});
}

TEST_CASE("one round: a silent participant does not keep the others' keys locked") {
  Coordinated run("mset a 1 b 2");
  run.LockForOneRound();
  run.Grant(Sent::kCommitIf);
  const Deferred unanswered = run.steps.at(0);
  run.steps.clear();
  run.Pass(200);
  CHECK(run.steps.empty());
  run.Pass(100);
  run.Grant(Sent::kWithdraw, kGone);
  run.AcceptAborts();
  run.ReachCommit();
}

TEST_CASE("one round: a withdrawal that has found the locks is certain at any age") {
  Coordinated run("mset a 1 b 2");
  run.allows_one_round = true;
  run.Grant(Sent::kLock, {.ticket = 7});
  run.Grant(Sent::kLock);
  run.Grant(Sent::kCommitIf);
  run.time.wall_ms += kOutcomeKeptMs;
  const std::string down = Outcome::Of(Outcome::Status::kNoLeader).reply;
  run.Reply(Sent::kPrepare, down);
  run.Grant(Sent::kWithdraw, {.status = StepReply::Status::kAborted, .ticket = 7});
  CHECK(run.answers == std::vector<std::string>{down});
}

TEST_CASE("one round: votes that may have outlived a refusal commit nothing") {
  Coordinated run("mset a 1 b 2");
  run.LockForOneRound();
  run.Grant(Sent::kCommitIf);
  run.time.wall_ms += kOutcomeKeptMs;
  run.Grant(Sent::kPrepare);
  CHECK(run.answers.empty());
  run.Grant(Sent::kWithdraw, kGone);
  CHECK(run.answers.at(0).starts_with("-UNCERTAIN "));
}

TEST_CASE("one round: it is not for partitions that may restart empty") {
  Coordinated run("mset a 1 b 2");
  run.may_restart_empty = true;
  run.LockForOneRound();
  run.Grant(Sent::kPrepare);
  run.Grant(Sent::kCommit);
}

TEST_CASE("one round: recovery commits only if all have prepared, and waits while it cannot tell") {
  Coordinated run("mget a b");
  run.steps.clear();
  run.coordinator.Recover(0, {.id = {7, 7}, .decider = 0, .prepared = {}, .awaited = {{1, 0}}});
  run.Pass(0);
  SUBCASE("prepared") {
    run.Grant(Sent::kVerify);
    run.Grant(Sent::kFinish);
  }
  SUBCASE("refused") {
    run.Grant(Sent::kVerify, kGone);
    run.Grant(Sent::kAbort);
  }
  SUBCASE("silent") { run.LoseReply(Sent::kVerify); }
  CHECK(run.steps.empty());
}

TEST_CASE("coordinator: a commit without an answer is repeated and never aborted") {
  Coordinated run("mset a 1 b 2");
  run.ReachCommit();
  for (; run.answers.empty(); run.Pass(1000)) run.LoseReply(Sent::kCommit);
  CHECK(run.answers[0].starts_with("-UNCERTAIN "));
  CHECK(run.steps.empty());
}

TEST_CASE("coordinator: a refused commit starts another attempt with the same rank") {
  Coordinated run("mset a 1 b 2");
  const StepRequest first = run.Grant(Sent::kLock);
  run.Grant(Sent::kLock);
  run.Grant(Sent::kPrepare);
  run.Grant(Sent::kCommit, kGone);
  run.AcceptAborts();
  const StepRequest second = run.Grant(Sent::kLock);
  CHECK(second.id != first.id);
  CHECK(second.rank == first.rank);
  CHECK(run.answers.empty());
}

TEST_CASE("coordinator: after a long suspension a missing decision proves nothing") {
  for (const bool monotonic : {false, true}) {
    Coordinated run("mset a 1 b 2");
    run.ReachCommit();
    run.LoseReply(Sent::kCommit);
    if (!monotonic) run.time.wall_ms += kOutcomeKeptMs;
    run.Pass(monotonic ? kOutcomeKeptMs : 100);
    run.Grant(Sent::kCommit, kGone);
    CHECK(run.answers.at(0).starts_with("-UNCERTAIN "));
    CHECK(run.steps.empty());
  }
}

TEST_CASE("coordinator: a command that needs no replies is answered once") {
  Coordinated run("lmove a b left right");
  run.Grant(Sent::kLock, {.replies = {"+none\r\n"}});
  run.Grant(Sent::kLock, {.replies = {"+list\r\n", "$1\r\nx\r\n"}});
  run.Grant(Sent::kPrepare);
  run.Grant(Sent::kCommit, {.replies = {":1\r\n"}});
  run.Grant(Sent::kFinish, {.replies = {"$1\r\nx\r\n"}});
  CHECK(run.answers == std::vector<std::string>{"$1\r\nx\r\n"});
}

TEST_CASE("coordinator: it ends the watches of partitions that only read") {
  PartitionCall call = CallWith({"incr b", "incr b"});
  call.steps.push_back(WatchStep(0, "a", {.token = 7}));
  Coordinated run(call);
  for (const Sent kind : {Sent::kLock, Sent::kLock, Sent::kRead}) run.Grant(kind);
  run.Grant(Sent::kCommit, {.replies = {":1\r\n", ":2\r\n"}});
  run.Pass(1000);
  CHECK(run.Grant(Sent::kForget).forgotten.size() == 1);
  CHECK(run.Grant(Sent::kForget).lock.watches.at(0).token == 7);
}

TEST_CASE("coordinator: an outage does not make the locks outlast those that wait for the keys") {
  Coordinated run("mset a 1 b 2");
  const uint32_t first_ms = run.Grant(Sent::kLock).lock_ttl_ms;
  run.Pass(10'000);
  run.LoseReply(Sent::kLock);
  run.AcceptAborts();
  const uint32_t second_ms = run.Grant(Sent::kLock).lock_ttl_ms;
  CHECK(second_ms > first_ms);
  CHECK(second_ms < LockQueue::kWaitMsMax);
}

TEST_CASE("coordinator: the first time to live grows with the size of the command") {
  Coordinated small("mset a 1 b 2");
  Coordinated large("mset a 1 b " + std::string(10 << 20, 'x'));
  CHECK(large.Grant(Sent::kLock).lock_ttl_ms >= 2 * small.Grant(Sent::kLock).lock_ttl_ms);
}

TEST_CASE("coordinator: a large transaction keeps its locks as long as it needs") {
  Coordinated run("mset a 1 b " + std::string(10 << 20, 'x'));
  run.ReachCommit();
  run.Pass(8000);
  run.Grant(Sent::kCommit, kGone);
  run.AcceptAborts();
  CHECK(run.Grant(Sent::kLock).lock_ttl_ms > 8000);
}

}  // namespace server
