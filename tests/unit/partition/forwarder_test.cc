#include "server/cluster/forwarding/forwarder.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>

#include "resp/memory_errors.h"
#include "server/call/command.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/partition/execution/partition_call.h"
#include "tests/simulation/random.h"
#include "tests/unit/fixed_budget.h"

namespace server {
namespace {

constexpr uint32_t kPartition = 7;
constexpr uint64_t kPatienceMs = 1000;

PartitionCall CallFor(std::vector<std::string_view> args) {
  return CallOf(*FindCommand(args[0]), args, /*database=*/0, /*resp_version=*/2);
}

// Records a forwarder's actions and its clients' replies.
struct Stage {
  struct Sent {
    raft::NodeId to;
    CallHeader header;
    std::string key;
  };
  Forwarder forwarder{
      /*sender=*/11,
      /*shard=*/3,
      {.send =
           [this](raft::NodeId to, uint32_t partition, const CallHeader& header,
                  const PartitionCall& call, const Forwarder::Terms&) {
             CHECK(partition == kPartition);
             if (!linked) return false;
             (call == BarrierCall() ? barriers : sent)
                 .push_back(
                     {to, header, std::string(call == BarrierCall() ? "" : call.steps[0].args[1])});
             return true;
           },
       .end = [this](raft::NodeId, uint32_t, const CallHeader&, KeyWait::End) { ++ended; },
       .again = [this](uint32_t, Deferred command) { Forward(std::move(command)); }}};

  void Forward(Deferred command) {
    forwarder.Forward(kPartition, leader, std::move(command), now_ms, kPatienceMs, term);
  }
  void Ask(const std::string& name, const std::string& key) {
    PartitionCall call = name == "get" ? CallFor({name, key}) : CallFor({name, key, "0"});
    call.caller.client = client;
    Deferred command = DeferredOf(std::move(call), 0);
    if (name == "blpop") command.wait = wait = std::make_shared<KeyWait>();
    command.answer = [this, key](const Outcome& outcome) {
      const std::string& reply = outcome.reply;
      told.push_back(key + " " + reply.substr(0, reply.find_first_of(" \r")));
    };
    Forward(std::move(command));
  }
  void Reply(size_t at, const std::string& reply) {
    forwarder.OnReply(kPartition, sent[at].header, DecodeOutcome(reply));
  }
  // Node 3 has been elected, and the local replica has applied an entry of its term.
  void Elect(std::vector<Receipt> receipts = {}, bool incomplete = false) {
    leader = 3;
    forwarder.OnReceipts(kPartition, {std::move(receipts), incomplete, ++term});
    forwarder.Tick(now_ms);
  }
  std::string Keys() const {
    std::string keys;
    for (const Sent& each : sent) keys += each.key;
    return keys;
  }

  raft::NodeId leader = 2;
  raft::Term term = 0;
  uint64_t client = 1;
  std::shared_ptr<KeyWait> wait;
  int ended = 0;
  bool linked = true;
  uint64_t now_ms = 5000;
  std::vector<Sent> sent;
  std::vector<Sent> barriers;
  std::vector<std::string> told;
};

using Told = std::vector<std::string>;

}  // namespace

TEST_CASE("forwarder: calls leave at once, in order, and each answer goes to who asked") {
  Stage stage;
  stage.Ask("set", "a");
  stage.Ask("get", "b");
  CHECK(stage.Keys() == "ab");
  CHECK(stage.sent[0].header.attempt == stage.sent[1].header.attempt);
  CHECK(stage.forwarder.busy(kPartition));
  stage.Reply(1, "$1\r\nx\r\n");
  stage.Reply(0, "+OK\r\n");
  stage.Reply(0, "+OK\r\n");  // A duplicate reply is ignored.
  CHECK(stage.told == Told{"b $1", "a +OK"});
  CHECK_FALSE(stage.forwarder.busy(kPartition));
  CHECK(stage.forwarder.calls() == 0);
}

TEST_CASE("forwarder: what was refused runs again in order, once every answer is in") {
  Stage stage;
  for (const char* key : {"a", "b", "c"}) stage.Ask("set", key);
  stage.leader = 3;
  stage.Reply(0, "-MOVED 1 10.0.0.3:6379\r\n");
  stage.Ask("set", "d");  // Behind the others.
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.Keys() == "abc");  // b and c may still run there.
  stage.Reply(1, "-MOVED 1 10.0.0.3:6379\r\n");
  stage.Reply(2, "+OK\r\n");
  CHECK(stage.told == Told{"c +OK"});
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.Keys() == "abcabd");
  CHECK(stage.sent[3].to == 3);
  CHECK(stage.sent[3].header.attempt > stage.sent[0].header.attempt);
  for (const size_t at : {3, 4, 5}) stage.Reply(at, "+OK\r\n");
  CHECK(stage.told == Told{"c +OK", "a +OK", "b +OK", "d +OK"});
}

TEST_CASE("forwarder: of a write whose answer is lost nobody knows, a read runs again") {
  Stage stage;
  stage.Ask("set", "a");
  stage.Ask("get", "b");
  stage.forwarder.OnLinkBroken(9);  // Another node's.
  CHECK(stage.told.empty());
  stage.forwarder.OnLinkBroken(2);
  CHECK(stage.told == Told{"a -UNCERTAIN"});
  stage.leader = 3;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.Keys() == "abb");
  stage.Reply(0, "+OK\r\n");  // The reply comes too late.
  stage.Reply(2, "$-1\r\n");
  CHECK(stage.told == Told{"a -UNCERTAIN", "b $-1"});
}

TEST_CASE("forwarder: an answer is not waited for beyond the timeout") {
  Stage stage;
  stage.Ask("set", "a");
  stage.Ask("get", "b");
  stage.forwarder.Tick(stage.now_ms + Forwarder::kReplyTimeoutMs - 1);
  CHECK(stage.told.empty());
  stage.forwarder.Tick(stage.now_ms + Forwarder::kReplyTimeoutMs);
  CHECK(stage.told == Told{"b -CLUSTERDOWN", "a -UNCERTAIN"});
  CHECK_FALSE(stage.forwarder.busy(kPartition));
}

TEST_CASE(
    "forwarder: without a link a leader is looked for as long as cluster-election-wait says") {
  Stage stage;
  stage.linked = false;
  stage.Ask("set", "a");
  for (uint64_t end = stage.now_ms + kPatienceMs; stage.now_ms < end; stage.now_ms += 10) {
    stage.forwarder.Tick(stage.now_ms);
  }
  CHECK(stage.told.empty());
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.told == Told{"a -CLUSTERDOWN"});

  stage.Ask("set", "b");
  stage.linked = true;
  stage.forwarder.Tick(stage.now_ms);
  REQUIRE(stage.Keys() == "b");
  stage.Reply(0, "+OK\r\n");
  CHECK(stage.told.back() == "b +OK");
}

TEST_CASE("forwarder: what waits for a leader runs before what comes later") {
  Stage stage;
  stage.leader = raft::kNobody;
  stage.Ask("set", "a");
  stage.Ask("set", "b");
  stage.now_ms += 10;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.sent.empty());
  stage.leader = 3;
  stage.Ask("set", "c");  // Before the next tick.
  CHECK(stage.sent.empty());
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.Keys() == "abc");
  for (const size_t at : {0, 1, 2}) stage.Reply(at, "+OK\r\n");

  // Each command waits only until its own deadline.
  stage.leader = raft::kNobody;
  stage.Ask("set", "d");
  stage.now_ms += kPatienceMs / 2;
  stage.Ask("set", "e");
  stage.now_ms += kPatienceMs / 2;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.told.back() == "d -CLUSTERDOWN");
  stage.now_ms += kPatienceMs / 2;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.told.back() == "e -CLUSTERDOWN");
  CHECK_FALSE(stage.forwarder.busy(kPartition));
}

TEST_CASE("forwarder: commands behind others wait for them, wherever the leader is by then") {
  Stage stage;
  stage.Ask("set", "a");
  stage.leader = raft::kNobody;  // It is this node now.
  stage.Ask("set", "b");
  CHECK(stage.Keys() == "a");
  stage.now_ms += 5 * kPatienceMs;
  stage.Reply(0, "+OK\r\n");
  stage.leader = 2;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.Keys() == "ab");
}

TEST_CASE("forwarder: the log decides about writes whose replies are lost") {
  Stage stage;
  stage.term = 4;
  for (const char* key : {"a", "b"}) stage.Ask("set", key);
  stage.forwarder.OnLinkBroken(2);
  stage.forwarder.OnReceipts(kPartition, {{}, false, 4});
  stage.forwarder.Tick(stage.now_ms);
  REQUIRE(stage.told.empty());
  REQUIRE(stage.Keys() == "ab");

  SUBCASE("a receipt answers one, and the other runs again") {
    stage.Elect({{9, stage.sent[0].header.id, "+OK\r\n"}});
    CHECK(stage.told == Told{"a +OK"});
    CHECK(stage.Keys() == "abb");
    return;
  }
  SUBCASE("the receipt of a barrier lets both run again in the same term") {
    REQUIRE(stage.barriers.size() == 1);
    const uint64_t barrier = stage.barriers[0].header.id;
    stage.forwarder.OnReceipts(kPartition, {{{9, barrier, "+OK\r\n"}}, false, 4});
    stage.forwarder.Tick(stage.now_ms);
    REQUIRE(stage.Keys() == "abab");
    CallBarriers leader;
    leader.Add(4, {11, barrier});
    CHECK(leader.Refuses(4, {11, stage.sent[1].header.id}));
    CHECK_FALSE(leader.Refuses(4, {11, stage.sent[2].header.id}));
    return;
  }
  SUBCASE("not after a snapshot") { stage.Elect({}, /*incomplete=*/true); }
  SUBCASE("not if the reply was too large") { stage.Elect({{9, stage.sent[0].header.id, ""}}); }
  SUBCASE("not while the term lasts") { stage.forwarder.Tick(stage.now_ms + kPatienceMs); }
  CHECK(stage.told == Told{"a -UNCERTAIN", "b -UNCERTAIN"});
  CHECK(stage.Keys() == "ab");
  CHECK(stage.forwarder.calls() == 0);
}

TEST_CASE("forwarder: a read is not repeated behind a later write of its client") {
  Stage stage;
  stage.term = 4;
  stage.Ask("get", "a");
  stage.client = 2;
  stage.Ask("get", "b");
  stage.Ask("set", "c");
  stage.forwarder.OnLinkBroken(2);
  stage.Elect({{9, stage.sent[2].header.id, "+OK\r\n"}});
  CHECK(stage.told == Told{"c +OK", "b -UNCERTAIN"});
  CHECK(stage.Keys() == "abca");
}

TEST_CASE("forwarder: a read is not repeated behind a write whose outcome nobody knows") {
  Stage stage;
  stage.Ask("get", "a");
  stage.Ask("set", "b");
  stage.forwarder.OnLinkBroken(2);
  stage.leader = 3;
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.told == Told{"a -UNCERTAIN", "b -UNCERTAIN"});
  CHECK(stage.Keys() == "ab");
}

TEST_CASE("forwarder: a read without a term is not repeated behind a write with a receipt") {
  Stage stage;
  stage.Ask("get", "a");
  stage.term = 4;
  stage.Ask("set", "b");
  stage.forwarder.OnLinkBroken(2);
  stage.Elect({{9, stage.sent[1].header.id, "+OK\r\n"}});
  CHECK(stage.told == Told{"b +OK", "a -UNCERTAIN"});
  CHECK(stage.Keys() == "ab");
}

TEST_CASE("forwarder: a blocked call delays no retry, and is freed when its client leaves") {
  Stage stage;
  stage.Ask("blpop", "a");
  stage.linked = false;
  stage.Ask("set", "b");
  stage.linked = true;
  stage.forwarder.Tick(stage.now_ms);
  REQUIRE(stage.Keys() == "ab");
  stage.Reply(1, "+OK\r\n");

  stage.wait->end = KeyWait::End::kGone;
  stage.forwarder.OnClientGone(*stage.wait);
  CHECK(stage.ended == 1);
  stage.forwarder.Tick(stage.now_ms);
  CHECK(stage.forwarder.calls() == 0);
}

TEST_CASE("forwarder: a call that has blocked for long moves to the next leader") {
  Stage stage;
  stage.term = 4;
  stage.Ask("blpop", "a");
  stage.now_ms += 100 * kPatienceMs;
  stage.Elect();
  CHECK(stage.told.empty());
  CHECK(stage.Keys() == "aa");
}

TEST_CASE("receipts: a replica reports those of its own node once they are committed") {
  EffectBatch batch;
  AddReceipt({.sender = 11, .id = 1}, ":5\r\n", 0, batch);
  AddReceipt({.sender = 12, .id = 2}, ":6\r\n", 0, batch);
  AddReceipt({.sender = 11, .id = 3}, std::string(kReceiptReplyBytesMax + 1, 'x'), 0, batch);
  const std::string payload = batch.Take();
  ReceiptReader receipts;
  receipts.set_sender(11);
  CHECK(receipts.Take({}).incomplete);

  EffectBatchReader effects(payload);
  int database = 0;
  for (resp::Parser::Command effect; effects.Next(database, effect);)
    CHECK(receipts.Read(effect.args, 8));
  CHECK(receipts.Take({.term = 1, .index = 7}).receipts.empty());
  const CommittedReceipts committed = receipts.Take({.term = 1, .index = 8});
  CHECK_FALSE(committed.incomplete);
  REQUIRE(committed.receipts.size() == 2);
  CHECK(committed.receipts[0].reply == ":5\r\n");
  CHECK(committed.receipts[1].id == 3);
  CHECK(committed.receipts[1].reply.empty());
}

TEST_CASE("forwarder: a call's origin survives encoding, and a cut call is refused") {
  PartitionCall call = CallFor({"get", "a"});
  call.origin = {.term = 3, .client = 4, .waited_ms = 5, .touches = false, .tracks = true};
  std::string bytes;
  Encode(call, bytes);
  CHECK(DecodePartitionCall(bytes) == call);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(DecodePartitionCall(bytes.substr(0, size)));
}

TEST_CASE("forwarder: calls behind a throttled one do not time out") {
  Stage stage;
  for (const char* key : {"a", "b"}) stage.Ask("get", key);
  stage.Reply(0, "-MOVED 0 :0 throttled\r\n");
  stage.Reply(1, "-MOVED 0 :0\r\n");
  stage.forwarder.Tick(stage.now_ms + 2 * kPatienceMs);
  CHECK(stage.told.empty());
  CHECK(stage.Keys() == "abab");
}

TEST_CASE("forwarder: a script that has blocked its leader for too long is not repeated") {
  for (const uint64_t ran_ms : {uint64_t{1000}, uint64_t{60'000}}) {
    Stage stage;
    stage.term = 1;
    stage.Ask("eval", "s");
    stage.forwarder.PinSlowScripts(1000, 60'000);
    stage.forwarder.PinSlowScripts(1000 + ran_ms, 60'000);
    stage.forwarder.OnLinkBroken(2);
    stage.Elect();
    stage.forwarder.Tick(stage.now_ms + kPatienceMs);
    CHECK(stage.Keys() == (ran_ms == 1000 ? "ss" : "s"));
    CHECK(stage.told == (ran_ms == 1000 ? Told{} : Told{"s -UNCERTAIN"}));
  }
}

TEST_CASE("forwarder: only so much is under way") {
  Stage stage;
  for (size_t i = 0; i <= Forwarder::kCallsMax; ++i) stage.Ask("get", "a");
  CHECK(stage.sent.size() == Forwarder::kCallsMax);
  CHECK(stage.told == Told{"a -CLUSTERDOWN"});
}

TEST_CASE("forwarder: a leader that refused a call refuses what was sent with it") {
  RefusedCalls barrier;
  const CallHeader first{.sender = 1, .shard = 0, .attempt = 4, .id = 10};
  CallHeader later = first;
  later.id = 11;
  CHECK_FALSE(barrier.IsOver(later, kPartition));
  barrier.Refused(first, kPartition);
  CHECK(barrier.IsOver(later, kPartition));
  CHECK_FALSE(barrier.IsOver(later, kPartition + 1));
  later.attempt = 5;
  CHECK_FALSE(barrier.IsOver(later, kPartition));
  later.attempt = 4;
  later.sender = 2;
  CHECK_FALSE(barrier.IsOver(later, kPartition));
}

// Leaders change and refuse calls at random. Each client's calls must run in order and at most
// once.
TEST_CASE("forwarder: whatever leaders refuse, calls run in order and once") {
  for (const uint64_t seed : sim::Seeds(200)) {
    CAPTURE(seed);
    sim::Random random(seed);
    Stage stage;
    std::map<raft::NodeId, RefusedCalls> barriers;
    std::vector<int> ran;
    size_t arrived = 0;
    size_t answered = 0;
    std::vector<std::pair<size_t, std::string>> replies;
    int asked = 0;
    const auto turn = [&] {
      // Each link keeps its own messages in order.
      if (arrived < stage.sent.size() && random.Percent(60)) {
        const Stage::Sent& call = stage.sent[arrived];
        RefusedCalls& barrier = barriers[call.to];
        const bool refuses = barrier.IsOver(call.header, kPartition) || random.Percent(20);
        if (refuses) barrier.Refused(call.header, kPartition);
        if (!refuses) ran.push_back(std::stoi(call.key));
        replies.emplace_back(arrived++, refuses ? "-MOVED 1 :1\r\n" : "+OK\r\n");
      }
      if (answered < replies.size() && random.Percent(60)) {
        const auto& [at, reply] = replies[answered++];
        stage.Reply(at, reply);
      }
      if (random.Percent(10)) stage.leader = random.Between(2, 4);
      stage.forwarder.Tick(stage.now_ms);
    };
    for (int i = 0; i < 300; ++i) {
      if (asked < 40 && random.Percent(30)) stage.Ask("set", std::to_string(asked++));
      turn();
    }
    for (int i = 0; i < 3000 && stage.forwarder.calls() > 0; ++i) turn();
    CHECK(stage.told.size() == static_cast<size_t>(asked));
    CHECK(ran.size() == static_cast<size_t>(asked));
    CHECK(std::is_sorted(ran.begin(), ran.end()));
  }
}

TEST_CASE("partition call: what is encoded is what is decoded") {
  PartitionCall call = CallFor({"SET", std::string_view("k\0y", 3), ""});
  call.caller.stale = true;
  std::string bytes;
  Encode(call, bytes);
  CHECK(DecodePartitionCall(bytes) == call);

  PartitionCall transaction;
  transaction.transaction = true;
  transaction.caller.resp_version = 3;
  transaction.steps = {CallFor({"incr", "a"}).steps[0], {nullptr, {}, 0, "+PONG\r\n"}};
  transaction.steps[0].database = 15;
  bytes.clear();
  Encode(transaction, bytes);
  CHECK(DecodePartitionCall(bytes) == transaction);
  CHECK(transaction.strictest()->name == "incr");

  transaction.steps = {WatchStep(1, "a", {7, true}), {nullptr, {}, 0, "+PONG\r\n"}};
  bytes.clear();
  Encode(transaction, bytes);
  CHECK(DecodePartitionCall(bytes) == transaction);

  const PartitionCall script = ScriptCall("return 1", {.is_evictable = true});
  bytes.clear();
  Encode(script, bytes);
  CHECK(DecodePartitionCall(bytes) == script);

  PartitionCall question = ReplicasCall(12345678901, /*goal=*/2);
  bytes.clear();
  Encode(question, bytes);
  CHECK(DecodePartitionCall(bytes) == question);
  question.transaction = true;  // The step is invalid inside a transaction.
  bytes.clear();
  Encode(question, bytes);
  CHECK_FALSE(DecodePartitionCall(bytes).has_value());
}

TEST_CASE("partition call: what is malformed is refused") {
  std::string bytes;
  Encode(CallFor({"set", "key", "value"}), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(DecodePartitionCall(bytes.substr(0, size)).has_value());
  }
  CHECK_FALSE(DecodePartitionCall(bytes + "x").has_value());
  for (const uint64_t seed : sim::Seeds(2000)) {
    CAPTURE(seed);
    sim::Random random(seed);
    std::string damaged = bytes;
    const int bit = 1 << random.Below(8);
    char& byte = damaged[random.Below(damaged.size())];
    byte = static_cast<char>(byte ^ bit);
    const std::optional<PartitionCall> call = DecodePartitionCall(damaged);
    if (call) CHECK(call->strictest() != nullptr);
  }
  // Decoding rejects session commands, missing arguments and unknown databases.
  const auto encoded = [](base::PackedStrings args, int database) {
    PartitionCall call;
    call.steps.push_back({FindCommand("get"), std::move(args), database, {}});
    std::string out;
    Encode(call, out);
    return out;
  };
  CHECK(DecodePartitionCall(encoded({"get", "a"}, 15)).has_value());
  CHECK_FALSE(DecodePartitionCall(encoded({"ping"}, 0)).has_value());
  CHECK_FALSE(DecodePartitionCall(encoded({"get"}, 0)).has_value());
  CHECK_FALSE(DecodePartitionCall(encoded({}, 0)).has_value());
  CHECK_FALSE(DecodePartitionCall(encoded({"get", "a"}, storage::kDatabases)).has_value());
  CHECK_FALSE(DecodePartitionCall(encoded({"nonsense", "a"}, 0)).has_value());
}

namespace {

// The client of a Stage pops in calls that have no room for a job.
struct RoomStage {
  void Pop(const std::string& key, ReplyRoom room) {
    PartitionCall call = CallFor({"lpop", key});
    call.caller.client = 1;
    Deferred command = DeferredOf(std::move(call), 0);
    command.room = std::move(room);
    command.answer = [this](const Outcome& outcome) { told.push_back(outcome.reply); };
    forwarder.Forward(kPartition, /*leader=*/2, std::move(command), /*now_ms=*/0, kPatienceMs);
  }
  void Reply(size_t at, Outcome outcome) {
    forwarder.OnReply(kPartition, sent[at], DecodeOutcome(EncodeOutcome(std::move(outcome))));
  }

  FixedBudget budget{1 << 20};
  std::vector<CallHeader> sent;
  std::vector<RoomAnswer> answers;
  Told told;
  Forwarder forwarder{
      /*sender=*/11,
      /*shard=*/3,
      {.send = [this](raft::NodeId, uint32_t, const CallHeader& header, const PartitionCall&,
                      const Forwarder::Terms&) { return sent.emplace_back(header).id != 0; },
       .again = [](uint32_t, const Deferred&) { FAIL("a returned call runs again"); },
       .room = [this](raft::NodeId, uint32_t, const CallHeader&,
                      const RoomAnswer& answer) { answers.push_back(answer); }},
      budget};
};

}  // namespace

TEST_CASE("forwarder: room is reserved from the leader's question until the reply") {
  RoomStage stage;
  stage.Pop("a", {.bytes = 100});
  stage.budget.held_bytes = stage.budget.bytes_max;
  stage.Reply(0, Outcome::NeedsRoom(300'000));
  stage.forwarder.Tick(1);
  CHECK(stage.answers.empty());
  stage.budget.held_bytes = 0;
  SUBCASE("the memory comes in time") {
    stage.forwarder.Tick(2);
    const size_t held_bytes = stage.budget.held_bytes;
    CHECK(held_bytes >= 300'000);
    stage.Reply(0, Outcome::NeedsRoom(300'000));  // The answer was lost.
    CHECK(stage.answers.at(1).granted_bytes == 300'000);
    CHECK(stage.budget.held_bytes == held_bytes);
    stage.Reply(0, Outcome::Replied("+job\r\n"));
    CHECK(stage.budget.held_bytes == 0);
  }
  SUBCASE("it does not") {
    stage.budget.bytes_max = 0;
    stage.forwarder.Tick(Forwarder::kRoomWaitMs);
    CHECK(stage.answers.at(0).granted_bytes == 0);
  }
}

TEST_CASE(
    "forwarder: a reply that has outgrown its grant gets spare room, as far as that is free") {
  RoomStage stage;
  stage.Pop("a", {.bytes = 100});
  stage.Reply(0, Outcome::NeedsRoom(100'000));
  const size_t held_bytes = stage.budget.held_bytes;
  SUBCASE("it is") {
    stage.Reply(0, Outcome::NeedsRoom(100'010));
    CHECK(stage.answers.at(1).granted_bytes == 200'000);
  }
  SUBCASE("only the reply fits") {
    stage.budget.bytes_max = held_bytes + 100;
    stage.Reply(0, Outcome::NeedsRoom(100'010));
    CHECK(stage.answers.at(1).granted_bytes >= 100'010);
  }
}

TEST_CASE("forwarder: a client that does not read leaves memory to the others") {
  RoomStage stage;
  const auto unsent = std::make_shared<std::atomic<size_t>>(2 << 20);
  stage.Pop("a", {.bytes = 100, .unsent_bytes = unsent});
  stage.Pop("b", {.bytes = 100});
  stage.Reply(0, Outcome::NeedsRoom(100'000));
  stage.Reply(1, Outcome::NeedsRoom(200'000));
  REQUIRE(stage.answers.size() == 1);
  CHECK(stage.answers[0].granted_bytes == 200'000);
  *unsent = 0;
  stage.forwarder.Tick(1);
  CHECK(stage.answers.at(1).granted_bytes == 100'000);
}

TEST_CASE("forwarder: a call that waits for room does not keep throttled calls from their retry") {
  RoomStage stage;
  stage.budget.bytes_max = 0;
  for (const char* key : {"a", "b"}) stage.Pop(key, {.bytes = 100});
  stage.Reply(0, Outcome::NeedsRoom(300'000));
  stage.forwarder.Tick(1);
  CHECK(stage.answers.empty());
  stage.Reply(1, Outcome::Of(Outcome::Status::kThrottled));
  stage.forwarder.Tick(2);
  CHECK(stage.answers.at(0).throttles);
}

TEST_CASE("forwarder: a call behind a returned one is returned too, even if it was throttled") {
  RoomStage stage;
  for (const char* key : {"a", "b"})
    stage.Pop(key, {.bytes = 100, .policy = ReplyRoom::Policy::kLaterInRound});
  stage.Reply(1, Outcome::Of(Outcome::Status::kThrottled));
  stage.Reply(0, Outcome::NeedsRoom(300'000));
  CHECK(stage.answers.at(0).returns_later);
  stage.Reply(0, Outcome::Refused(resp::LackError(300'000)));
  stage.forwarder.Tick(1);
  CHECK(stage.told == Told(2, resp::PostponedReply(300'000)));
}

}  // namespace server
