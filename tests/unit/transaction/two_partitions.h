// A coordinator with the leaders of two partitions, and a single server to compare them with. Key b
// is in partition 0, and key a in partition 1. The clocks stand still until the test moves them.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/call/key_positions.h"
#include "server/scripting/engine.h"
#include "server/transaction/coordinator/coordinator.h"
#include "storage/keyspace/digest.h"
#include "tests/unit/partition/host_fixture.h"
#include "tests/unit/transaction/calls.h"
#include "tests/unit/transaction/held_batches.h"

namespace server {

class TwoPartitions final : public CommandServices {
 public:
  // What the last call has cost.
  struct Cost {
    size_t rounds = 0;  // Of locks.
    size_t bytes = 0;   // Of all steps and their replies.
    size_t reply_bytes_max = 0;
    size_t runs = 0;  // Of scripts.
    uint64_t retries = 0;
  };

  TwoPartitions() {
    for (HostFixture& each : hosts) {
      each.owner.engine = &engine_;
      each.Lead();
    }
    Pass(0);
  }

  // Runs the call across the partitions, and returns its reply.
  std::string Run(const PartitionCall& call) {
    cost = {};
    const uint64_t retried = coordinator.counts().retried;
    std::string answer;
    Send(call, answer);
    Settle();
    cost.retries = coordinator.counts().retried - retried;
    REQUIRE(answer != "");
    return answer;
  }
  // The same, and checks the reply and the data against the single server.
  std::string Compare(const PartitionCall& call) {
    std::string expected;
    RunPlainly(call, hosts[2].host->partition(), expected);
    const std::string answer = Run(call);
    CHECK(answer == expected);
    CompareData();
    return answer;
  }
  // Sends the calls at once, as different clients would. Checks their replies and the data against
  // the single server, which runs them in order.
  void CompareTogether(const std::vector<PartitionCall>& calls) {
    std::vector<std::string> expected(calls.size());
    std::vector<std::string> answers(calls.size());
    for (size_t i = 0; i < calls.size(); ++i) {
      RunPlainly(calls[i], hosts[2].host->partition(), expected[i]);
      Send(calls[i], answers[i]);
    }
    Settle();
    CHECK(answers == expected);
    CompareData();
  }
  // The answer may arrive in Settle.
  void Send(const PartitionCall& call, std::string& answer, std::shared_ptr<KeyWait> wait = {}) {
    coordinator.Run({.call = std::make_shared<PartitionCall>(call),
                     .answer = [&answer](Outcome outcome) { answer = std::move(outcome.reply); },
                     .wait = std::move(wait)});
  }
  void Settle() {
    for (Flush(); !steps_.empty(); Flush()) Deliver();
  }
  // Runs a command on one key at its partition and on the single server.
  void Prepare(const std::vector<std::string>& args) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    const PartitionCall call = CallOf(*CommandOf(views), views, 0, 2);
    uint32_t partition = 0;
    (void)ForEachKey(*CommandOf(views), views, [&](std::string_view key) {
      partition = map_.PartitionOf(discovery::SlotOf(key));
    });
    for (HostFixture* each : {&hosts[partition], &hosts[2]}) {
      std::string reply;
      RunPlainly(call, each->host->partition(), reply);
      REQUIRE_FALSE(reply.starts_with('-'));
    }
  }
  void LoadLibrary(const std::string& code) {
    const auto loaded = engine_.functions().Read(
        "#!lua name=library\n" + code, scripting::kStoredLoadingMax, base::kUnlimitedMemory);
    scripting::FunctionSet set;
    REQUIRE(set.Add({loaded.value()}, /*replace=*/false) == "");
    functions_.Set(std::make_shared<const scripting::FunctionSet>(set));
  }
  void Pass(uint64_t ms) {
    const uint64_t until_ms = hosts[0].now_ms + ms;
    for (HostFixture& each : hosts) {
      for (each.Acknowledge(); each.now_ms < until_ms; each.Acknowledge())
        each.At(std::min(each.now_ms + 50, until_ms));
    }
    time_ = {static_cast<int64_t>(until_ms), until_ms};
  }

  std::array<HostFixture, 3> hosts = {Leader(2), Leader(2), Leader(1)};
  Cost cost;
  bool has_redis_replicas = false;
  std::function<void()> before_round = [] {};
  // It may change the outcome of a step that has run.
  std::function<void(const StepRequest&, Outcome&)> on_outcome;
  // What the coordinator has counted.
  KeyCounts lookups;
  std::map<std::string_view, size_t> commands;

 private:
  static HostFixture Leader(uint32_t partitions) {
    return HostFixture({1, 2, 3}, false, nullptr, 0, partitions);
  }
  static storage::KeyspaceDigest DigestOf(HostFixture& fixture) {
    storage::KeyspaceDigest digest;
    for (const int database : {0, 1}) {
      fixture.host->keyspace().database(database).Scan(
          0, SIZE_MAX,
          [&](const storage::ItemHead& item) { digest.Add(Digest(database, item.loaded())); });
    }
    return digest;
  }

  void CompareData() {
    storage::KeyspaceDigest digest = DigestOf(hosts[0]);
    digest.Add(DigestOf(hosts[1]));
    CHECK(digest == DigestOf(hosts[2]));
  }

  void Flush() {
    while (coordinator.has_work()) coordinator.Flush();
  }
  void Deliver() {
    const auto locks = [](const auto& each) {
      const std::optional<StepRequest> step = StepRequestOf(*each.second.call);
      return step && step->kind == StepRequest::Kind::kLock;
    };
    if (std::ranges::any_of(steps_, locks)) {
      ++cost.rounds;
      before_round();
    }
    for (auto& [partition, step] : std::exchange(steps_, {})) {
      cost.bytes += step.bytes;
      step.answer = [this, answer = step.answer, call = step.call](Outcome outcome) {
        if (const auto request = on_outcome ? StepRequestOf(*call) : std::nullopt)
          on_outcome(*request, outcome);
        cost.bytes += outcome.reply.size();
        cost.reply_bytes_max = std::max(cost.reply_bytes_max, outcome.reply.size());
        answer(outcome);
      };
      HostFixture& leader = hosts[partition];
      leader.host->Submit(std::move(step));
      leader.host->Flush();
      leader.Acknowledge();
    }
  }

  // CommandServices
  RedisReplicas FindRedisReplicas() override {
    return has_redis_replicas ? RedisReplicas::kSome : RedisReplicas::kNone;
  }
  scripting::Engine* scripts() override {
    ++cost.runs;
    return &engine_;
  }
  void OnNested(const Command& command, uint64_t, std::string_view) override {
    ++commands[command.name];
  }
  void OnLookups(uint64_t hits, uint64_t misses) override {
    lookups.hits += hits;
    lookups.misses += misses;
  }

  scripting::Library library_;
  scripting::FunctionStore functions_;
  scripting::Engine engine_{library_, functions_, nullptr};
  IterationTime time_;
  const discovery::PartitionMap map_{2};
  std::vector<std::pair<uint32_t, Deferred>> steps_;
  HeldBatches batches_;

 public:
  Coordinator coordinator{
      1,
      {time_,
       map_,
       *this,
       [this](uint32_t partition, Deferred step) { steps_.emplace_back(partition, step); },
       batches_,
       /*shard=*/0,
       {.memory = base::kUnlimitedMemory}}};
};

}  // namespace server
