// Scripts and pops of several clients that share a transaction.
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <random>

#include "server/call/replies.h"
#include "server/call/ticks.h"
#include "tests/simulation/random.h"
#include "tests/unit/transaction/two_partitions.h"

namespace server::call_groups_test {
uint64_t ticks_per_reading = 0;
}  // namespace server::call_groups_test

// Replaces the processor's counter, so that the groups do not depend on the machine's speed.
uint64_t server::ReadTicks() {
  static uint64_t ticks = 0;
  return ticks += call_groups_test::ticks_per_reading;
}

namespace server::call_groups_test {
namespace {

using Words = std::vector<std::string>;

PartitionCall Script(const std::string& source, const Words& keys, const Words& rest = {}) {
  Words args = {"eval", source, std::to_string(keys.size())};
  args.insert(args.end(), keys.begin(), keys.end());
  args.insert(args.end(), rest.begin(), rest.end());
  return CallOf(*FindCommand("eval"), base::PackedStrings(args).views(), 0, 2);
}

PartitionCall Count(const std::string& team, const std::string& user) {
  return Script("return {redis.call('incr', KEYS[1]), redis.call('incr', KEYS[2])}", {team, user});
}

void FillList(TwoPartitions& cluster, const std::string& key, int count) {
  Words push = {"rpush", key};
  for (int i = 0; i < count; ++i) push.push_back("job:" + std::to_string(i));
  cluster.Prepare(push);
}

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

TEST_CASE("groups: scripts that wait for a key share one commit") {
  TwoPartitions cluster;
  std::vector<PartitionCall> calls;
  for (int i = 0; i < 100; ++i) {
    calls.push_back(Count("b", "{a}" + std::to_string(i % 7)));
    calls.back().caller.resp_version = 2 + i % 2;
  }
  cluster.CompareTogether(calls);
  CHECK(cluster.coordinator.counts().committed == 2);  // The first has not waited.
  CHECK(cluster.coordinator.counts().grouped_calls == 99);
  CHECK(cluster.coordinator.counts().retried == 0);
  CHECK(cluster.commands["incr"] == 200);
}

TEST_CASE("groups: scripts without a common key do not wait for each other") {
  TwoPartitions cluster;
  cluster.CompareTogether({Count("{b}1", "{a}1"), Count("{b}2", "{a}2"), Count("{b}3", "{a}3")});
  CHECK(cluster.cost.rounds == 1);
  CHECK(cluster.coordinator.counts().grouped_calls == 0);
}

TEST_CASE("groups: slow scripts and large replies make small groups, and few runs") {
  for (const bool is_slow : {true, false}) {
    CAPTURE(is_slow);
    TwoPartitions cluster;
    ticks_per_reading = is_slow ? 10'000'000 : 0;
    std::vector<PartitionCall> calls;
    for (int i = 0; i < 50; ++i) {
      calls.push_back(Script("redis.call('incr', ARGV[1]) return ('x'):rep(ARGV[2])", {"b"},
                             {"n" + std::to_string(i), is_slow ? "1" : "300000"}));
    }
    cluster.CompareTogether(calls);
    ticks_per_reading = 0;
    CHECK(cluster.coordinator.counts().committed == calls.size());
    CHECK(cluster.cost.runs <= 2 * calls.size());
  }
}

TEST_CASE("groups: clients that keep leaving do not starve one that stays") {
  TwoPartitions cluster;
  FillList(cluster, "a", 100);
  std::deque<std::string> answers;
  std::vector<std::shared_ptr<KeyWait>> leaving;
  const auto send = [&] {
    const auto wait = std::make_shared<KeyWait>();
    cluster.Send(CallWith({"blpop b a 0"}), answers.emplace_back(), wait);
    return wait;
  };
  leaving.push_back(send());
  send();
  cluster.before_round = [&] {
    for (const auto& wait : std::exchange(leaving, {})) wait->Stop(KeyWait::End::kGone);
    while (answers[1].empty() && answers.size() < 1000 && leaving.size() < 10)
      leaving.push_back(send());
  };
  cluster.Settle();
  CHECK(answers[1] == "*2\r\n" + Bulk("a") + Bulk("job:0"));
  CHECK(answers.size() < 100);
}

TEST_CASE("groups: pops from a long queue take few rounds together") {
  TwoPartitions cluster;
  FillList(cluster, "a", 5000);
  cluster.CompareTogether(std::vector(40, CallWith({"lmpop 2 b a left"})));
  CHECK(cluster.coordinator.counts().committed == 2);
  CHECK(cluster.cost.rounds <= 5);
}

TEST_CASE("groups: any mix of calls gives the replies and data of a single server") {
  const std::vector<std::function<PartitionCall(const std::string&)>> kinds = {
      [](const std::string& n) {
        return Script("return redis.call('rpush', 'a', ARGV[1])", {"b"}, {n});
      },
      [](const std::string&) { return CallWith({"lmpop 2 b a right count 2"}); },
      [](const std::string&) { return CallWith({"lmove a b left right"}); },
      [](const std::string&) {
        return Script(
            "local job = redis.call('lpop', 'a') or 'none' "
            "return {job, redis.call('hincrby', job, 'runs', 1), redis.call('llen', KEYS[1])}",
            {"b"});
      },
      [](const std::string& n) {
        return Script("redis.call('incr', ARGV[1]) return redis.call('incr', 'a')", {"b"}, {n});
      },
      [](const std::string&) {
        return Script("for i = 1, 300000 do end return 1", {"b", "a"});
      },
      [](const std::string&) { return Script("return redis.call('dbsize')", {"b"}); },
      [](const std::string& n) {
        PartitionCall call = CallWith({"lpush b " + n, "llen a"});
        call.steps.push_back(Script("return redis.call('rpop', KEYS[1])", {"b"}).steps[0]);
        return call;
      }};
  for (const uint64_t seed : sim::Seeds(10)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    TwoPartitions cluster;
    FillList(cluster, "a", seed % 2 == 0 ? 10 : 2000);
    std::vector<PartitionCall> calls;
    for (int i = 0; i < 150; ++i)
      calls.push_back(kinds[random() % kinds.size()]("n" + std::to_string(random() % 20)));
    cluster.CompareTogether(calls);
    CHECK(cluster.coordinator.counts().committed < calls.size() / 2);
  }
}

TEST_CASE("groups: a blocked client is served before the next script") {
  TwoPartitions cluster;
  std::string popped;
  Deferred blocked = DeferredOf(CallWith({"blpop a 0"}), /*slot=*/0);
  blocked.wait = std::make_shared<KeyWait>();
  blocked.answer = [&popped](const Outcome& outcome) { popped = outcome.reply; };
  cluster.hosts[1].host->Submit(std::move(blocked));
  Words answers(3);
  cluster.Send(Count("b", "b"), answers[0]);
  cluster.Send(Script("return redis.call('rpush', 'a', 'x')", {"b"}), answers[1]);
  cluster.Send(Script("return redis.call('lpop', 'a')", {"b"}), answers[2]);
  cluster.Settle();
  CHECK(popped == "*2\r\n" + Bulk("a") + Bulk("x"));
  CHECK(answers[2] == "$-1\r\n");
}

TEST_CASE("groups: pops that find nothing block, and a client that leaves takes nothing") {
  TwoPartitions cluster;
  FillList(cluster, "a", 3);
  Words answers(5);
  std::vector<std::shared_ptr<KeyWait>> waits;
  for (std::string& answer : answers)
    cluster.Send(CallWith({"blpop b a 0"}), answer,
                 waits.emplace_back(std::make_shared<KeyWait>()));
  cluster.before_round = [&] {
    if (!answers[0].empty()) waits[2]->Stop(KeyWait::End::kGone);
  };
  cluster.Settle();
  const auto job = [](int number) {
    return "*2\r\n" + Bulk("a") + Bulk("job:" + std::to_string(number));
  };
  CHECK(answers[0] == job(0));
  CHECK(answers[1] == job(1));
  CHECK(answers[2] == "*-1\r\n");
  CHECK(answers[3] == job(2));
  CHECK(answers[4] == "");
  cluster.Run(Script("return redis.call('rpush', KEYS[2], 'job:3')", {"b", "a"}));
  CHECK(answers[4] == job(3));
}

// The test plays the participants. Key b is in partition 0, and key a in partition 1.
struct Played {
  void Send(const PartitionCall& call) {
    Outcome& answer = answers.emplace_back();
    coordinator.Run({.call = std::make_shared<PartitionCall>(call),
                     .answer = [&answer](Outcome outcome) { answer = std::move(outcome); }});
    Pass(0);
  }
  void Pass(uint64_t ms) {
    time.monotonic_ms += ms;
    coordinator.Tick();
    while (coordinator.has_work()) coordinator.Flush();
  }
  // Answers steps until none is left, except those for which `play` returns nullopt.
  void Play(const std::function<std::optional<Outcome>(uint32_t, const StepRequest&)>& play) {
    for (; !steps.empty(); Pass(0)) {
      const auto [partition, step] = std::move(steps.front());
      steps.pop_front();
      const auto outcome = play(partition, StepRequestOf(*step.call).value());
      outcome ? step.answer(*outcome) : unanswered.push_back(step);
    }
  }
  static Outcome Grant(const StepRequest& request) {
    StepReply reply{.ticket = 1};
    reply.replies.assign(request.lock.probes.size(), "+no\r\n");
    return Outcome::Replied(EncodeStepReply(reply));
  }
  size_t CountAnswers(Outcome::Status status) const {
    return static_cast<size_t>(std::ranges::count_if(answers, [status](const Outcome& each) {
      return !each.reply.empty() && each.status == status;
    }));
  }

  struct Services : CommandServices {
    scripting::Engine* scripts() override { return &engine; }
    scripting::Library library;
    scripting::FunctionStore functions;
    scripting::Engine engine{library, functions, nullptr};
  } services;
  IterationTime time{1'700'000'000'000, 1000};
  discovery::PartitionMap map{2};
  std::deque<std::pair<uint32_t, Deferred>> steps;
  std::vector<Deferred> unanswered;  // They keep their transactions alive.
  std::deque<Outcome> answers;
  HeldBatches batches;
  // Partition 1 may restart empty, so transactions commit in two rounds.
  Coordinator coordinator{
      1,
      {.time = time,
       .map = map,
       .services = services,
       .submit = [this](uint32_t to, Deferred step) { steps.emplace_back(to, step); },
       .batches = batches,
       .workspace = {.memory = base::kUnlimitedMemory},
       .may_restart_empty = [](uint32_t id) { return id == 1; }}};
};

TEST_CASE("groups: a partition in trouble holds up only the calls that use it") {
  using enum Outcome::Status;
  for (const bool is_declared : {true, false}) {
    for (const std::string trouble : {"silent", "no leader", "full"}) {
      CAPTURE(is_declared);
      CAPTURE(trouble);
      Played played;
      const PartitionCall other =
          is_declared ? Count("b", "a") : Script("return redis.call('incr', 'a')", {"b"});
      for (int i = 0; i < 10; ++i) played.Send(i % 2 == 0 ? Count("b", "{b}1") : other);
      const auto play = [&](uint32_t partition, const StepRequest& step) -> std::optional<Outcome> {
        if (partition == 0) return Played::Grant(step);
        if (trouble == "silent") return std::nullopt;
        if (trouble == "no leader") return Outcome::Of(kNoLeader);
        return Outcome::Replied(
            EncodeStepReply({.error = std::string(kOutOfMemoryError), .ticket = 1}));
      };
      for (int i = 0; i < 4; ++i, played.Pass(100)) played.Play(play);
      for (size_t i = 0; i < played.answers.size(); ++i) {
        const std::string& reply = played.answers[i].reply;
        CHECK(reply.substr(0, 1) == (i % 2 == 0 ? "*" : trouble == "silent" ? "" : "-"));
      }
    }
  }
}

TEST_CASE("groups: a commit without an answer is uncertain for all, and nothing runs twice") {
  Played played;
  for (int i = 0; i < 5; ++i) played.Send(Count("b", "a"));
  std::set<uint64_t> committed;
  for (int i = 0; i < 100; ++i, played.Pass(100)) {
    played.Play([&](uint32_t, const StepRequest& step) {
      if (step.kind != StepRequest::Kind::kCommit) return Played::Grant(step);
      committed.insert(step.id.number);
      return Outcome::Of(Outcome::Status::kUnknown);
    });
  }
  CHECK(played.CountAnswers(Outcome::Status::kUnknown) == 5);
  CHECK(committed.size() == 2);  // The group has not waited for the end of the first call.
}

}  // namespace
}  // namespace server::call_groups_test
