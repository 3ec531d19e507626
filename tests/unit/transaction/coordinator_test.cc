// A coordinator whose participants are played by the test.
#include "server/transaction/coordinator/coordinator.h"

#include <doctest/doctest.h>

#include <deque>

#include "server/call/replies.h"
#include "server/transaction/participant/lock_queue.h"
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
  Coordinator coordinator{1,
                          {.time = time,
                           .map = map,
                           .services = services,
                           .submit = [this](uint32_t, Deferred step) { steps.push_back(step); },
                           .batches = batches,
                           .may_restart_empty = [this](uint32_t) { return may_restart_empty; }}};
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
  call.steps.push_back(WatchStep(0, "a", ":7\r\n"));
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
