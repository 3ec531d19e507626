// Tests the order of MIGRATE's requests to the partition and the target, which must lose no data.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "tests/unit/commands/session_fakes.h"

namespace server {

using Words = std::vector<std::string>;

namespace {

class MigrateStage {
 public:
  MigrateStage() : session_(node_.Connect(1)) { node_.timers.emplace(); }

  std::string Migrate(const std::vector<std::string_view>& more = {}) {
    std::vector<std::string_view> words = {"MIGRATE", "there", "7000", "k", "2", "500"};
    words.insert(words.end(), more.begin(), more.end());
    return node_.Run(session_, words);
  }
  // Answers the last request to the partition and returns that request.
  std::vector<Words> Answer(const std::string& reply) {
    REQUIRE(!node_.on_partitions.empty());
    const Deferred deferred = std::move(node_.on_partitions.back().second);
    node_.on_partitions.clear();
    std::vector<Words> asked;
    for (const PartitionCall::Step& step : deferred.call->steps)
      asked.push_back(step.args.copies());
    deferred.answer(Outcome::Recognize(reply));
    return asked;
  }
  // The same for the other server.
  std::vector<std::string> AnswerThere(ForeignOutcome outcome) {
    REQUIRE(!node_.foreign.empty());
    const auto [call, answer] = std::move(node_.foreign.back());
    node_.foreign.clear();
    answer(std::move(outcome));
    return call.commands;
  }
  bool holds_writes() const { return !node_.holds.empty(); }
  bool idle() const {
    return node_.on_partitions.empty() && node_.foreign.empty() && !holds_writes();
  }
  std::string TakeReply() { return session_.TakeLate(); }

 private:
  FakeNode node_;
  FakeSession& session_;
};

const std::string kValue = "*2\r\n:-1\r\n$3\r\nabc\r\n";
const std::string kRestore = "*4\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$1\r\n0\r\n$3\r\nabc\r\n";

TEST_CASE("migrate: a value that cannot be dumped is an error, and nothing is sent") {
  MigrateStage stage;
  stage.Migrate({"COPY"});
  stage.Answer("*2\r\n:-1\r\n-OOM no\r\n");
  CHECK(stage.idle());
  CHECK(stage.TakeReply() == "-OOM no\r\n");
}

TEST_CASE("migrate: a key that changes on its way goes once more before it is deleted") {
  MigrateStage stage;
  CHECK(stage.Migrate() == "");
  CHECK(stage.holds_writes());
  CHECK(stage.Answer(":7\r\n") == std::vector<Words>{{"watch", "k"}});
  CHECK(stage.Answer(kValue) == std::vector<Words>{{"pttl", "k"}, {"dump", "k"}});
  CHECK(stage.AnswerThere({.refused = {}, .errors = {""}}) == std::vector<std::string>{kRestore});
  const std::vector<Words> deletion = {{"watch", "k"}, {"del", "k"}};
  CHECK(stage.Answer("*-1\r\n") == deletion);  // Another client has written the key.
  CHECK(stage.TakeReply() == "");

  stage.Answer(":8\r\n");
  stage.Answer(kValue);
  const std::vector<std::string> sent = stage.AnswerThere({.refused = {}, .errors = {""}});
  CHECK(sent[0].ends_with("$7\r\nREPLACE\r\n"));
  CHECK(stage.Answer("*1\r\n:1\r\n") == deletion);
  CHECK(stage.TakeReply() == "+OK\r\n");
  CHECK(stage.idle());
}

TEST_CASE("migrate: what the other server does not confirm stays") {
  const std::string busy = "BUSYKEY Target key name already exists.";
  using Failure = ForeignOutcome::Failure;
  for (const ForeignOutcome& outcome : {
           ForeignOutcome{.refused = {}, .errors = {busy}},
           ForeignOutcome{.refused = "NOAUTH Authentication required.", .errors = {}},
           ForeignOutcome{.failure = Failure::kReading, .refused = {}, .errors = {}},
       }) {
    MigrateStage stage;
    stage.Migrate();
    stage.Answer(":7\r\n");
    stage.Answer(kValue);
    stage.AnswerThere(outcome);
    CHECK(stage.idle());
    CHECK(stage.TakeReply().starts_with("-"));
  }
}

TEST_CASE("migrate: a renewed hold keeps its number, so a script outwaits overlapping ones") {
  MigrationHolds holds;
  const MigrationHold first{.id = 9, .slots = {1}};
  holds.Put(first, /*now_ms=*/0);
  const uint64_t found = holds.last_number();
  holds.Put({.id = 3, .slots = {2}}, /*now_ms=*/500);
  holds.Put(first, /*now_ms=*/500);
  CHECK_FALSE(holds.Expire(MigrationHold::kLifetimeMs));
  CHECK(holds.HasAnyUpTo(found));
  holds.Put({.id = first.id}, /*now_ms=*/600);
  CHECK_FALSE(holds.HasAnyUpTo(found));
  CHECK(holds.Covers(0, 2));
}

TEST_CASE("migrate: a copy is not deleted, and a missing key goes nowhere") {
  MigrateStage stage;
  stage.Migrate({"COPY"});
  stage.Answer(kValue);
  stage.AnswerThere({.refused = {}, .errors = {""}});
  CHECK(stage.idle());
  CHECK(stage.TakeReply() == "+OK\r\n");

  stage.Migrate({"COPY"});
  stage.Answer("*2\r\n:-2\r\n$-1\r\n");
  CHECK(stage.idle());
  CHECK(stage.TakeReply() == "+NOKEY\r\n");
}

}  // namespace
}  // namespace server
