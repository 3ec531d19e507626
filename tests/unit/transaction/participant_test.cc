// A leader's side of the protocol, and its ledger.
#include <doctest/doctest.h>

#include "server/call/peer_commands.h"
#include "server/partition/execution/gates.h"
#include "server/partition/host/command_batch_runner.h"
#include "server/transfer/redis/rdb_export.h"
#include "storage/keyspace/digest_walk.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/unit/partition/host_fixture.h"
#include "tests/unit/storage/temporary_directory.h"
#include "tests/unit/transaction/calls.h"
#include "tests/unit/transaction/held_batches.h"

namespace server {
namespace {

using Step = StepRequest::Kind;
using Answer = std::shared_ptr<std::string>;

constexpr TransactionId kId = {1, 1};
constexpr uint32_t kLockTtlMs = 300;

// It leads partition 0 of 2.
struct Leader : HostFixture {
  explicit Leader(storage::CheckpointStore* store = nullptr,
                  std::vector<raft::NodeId> voters = {1, 2, 3})
      : HostFixture(std::move(voters), false, store, 0, /*partitions=*/2) {
    Lead();
  }

  // The reply is empty until it is released. Nothing is committed before Replicate.
  Answer Send(PartitionCall call) {
    auto answer = std::make_shared<std::string>();
    Deferred command = DeferredOf(std::move(call), 0);
    command.answer = [answer](Outcome outcome) { *answer = std::move(outcome.reply); };
    host->Submit(std::move(command));
    host->Flush();
    return answer;
  }
  void Replicate() {
    Acknowledge();
    Acknowledge();  // For the commands that the first one has released.
  }
  std::string Ask(const std::string& command) {
    const Answer answer = Send(CallWith({command}));
    Replicate();
    return *answer;
  }
  StepReply Ask(const StepRequest& request) {
    const Answer answer = Send(CallOf(request));
    Replicate();
    REQUIRE(*answer != "");
    return DecodeStepReply(Outcome::Replied(*answer));
  }
  StepReply Lock() {
    return Ask({.id = kId, .lock_ttl_ms = kLockTtlMs, .lock = {.claim = {{"a"}, false, true}}});
  }
  static StepRequest Increment(Step kind, uint64_t ticket) {
    return {.kind = kind, .id = kId, .ticket = ticket, .work = {{Stored("incr a")}}, .decider = 1};
  }
  void Prepare() { REQUIRE(Ask(Increment(Step::kPrepare, Lock().ticket)).ok()); }

  void Pass(uint64_t ms) {
    for (const uint64_t until_ms = now_ms + ms; now_ms < until_ms; Replicate()) At(now_ms + 50);
  }
  void TakeCheckpoint() {
    REQUIRE(host->checkpoints().Start());
    while (host->checkpoints().running()) {
      host->checkpoints().Advance(1 << 20);
      executor.RunAll();
      Pass(50);
    }
    REQUIRE_FALSE(host->checkpoints().failed());
  }
  storage::Keyspace& keyspace() { return host->keyspace(); }
  size_t records() { return keyspace().database(storage::kLedgerDatabase).size(); }
  bool locked() { return host->partition().locked().Covers("a"); }
};

// Sends batches to a leader, as another shard would.
struct Batched : Leader {
  using Leader::Leader;

  // Each client is a list of commands.
  static std::string Of(const std::vector<std::vector<std::string>>& clients,
                        uint32_t partition = 0) {
    std::string batch;
    PutBatchHeader({}, batch);
    uint32_t index = 0;
    for (const std::vector<std::string>& commands : clients) {
      PutBatchCaller({}, {BatchWants::kRepliesAndAges}, batch);
      for (const std::string& text : commands) {
        std::string command;
        resp::Writer writer(command, 2);
        const StoredCommand stored = Stored(text);
        writer.Array(stored.args.size());
        for (const std::string& arg : stored.args) writer.Bulk(arg);
        PutBatchCommand({index++, partition, 0, command}, batch);
      }
    }
    return batch;
  }
  void Run(const std::string& batch, raft::NodeId from = raft::kNobody) {
    batches.sent.clear();
    runner.Run(from, batch, /*may_run=*/true);
    host->Flush();
  }
  // Those of the last batch that have left so far, by index.
  std::map<uint32_t, BatchResult> results() const {
    std::map<uint32_t, BatchResult> all;
    for (const HeldBatches::Sent& each : batches.sent) {
      base::Reader in(each.bytes);
      TakeBatchHeader(in);
      while (const std::optional<BatchResult> result = TakeBatchResult(in))
        CHECK(all.emplace(result->index, *result).second);
    }
    return all;
  }

  HeldBatches batches;
  CommandTimer timer;
  CommandBatchRunner runner{
      {0, batches, timer,
       [this](uint32_t partition) { return partition == 0 ? host.get() : nullptr; },
       [](const Request&, uint64_t) {}}};
};

using Texts = std::vector<std::string>;
constexpr auto kAborted = StepReply::Status::kAborted;

}  // namespace

TEST_CASE("participant: a repeated commit runs once and gets the same replies") {
  Leader leader;
  const StepRequest commit = Leader::Increment(Step::kCommit, leader.Lock().ticket);
  CHECK(leader.Ask(commit).replies == Texts{":1\r\n"});
  CHECK(leader.Ask(commit).replies == Texts{":1\r\n"});
  CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).ok());
  CHECK(leader.Ask("get a") == "$1\r\n1\r\n");
  leader.Ask({.kind = Step::kForget, .forgotten = {kId}});
  CHECK(leader.records() == 0);
  CHECK(leader.Ask(commit).status == kAborted);
}

TEST_CASE("participant: no commit follows the answer that there was none") {
  Leader leader;
  const StepRequest commit = Leader::Increment(Step::kCommit, leader.Lock().ticket);
  CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).status == kAborted);
  CHECK(leader.Ask(commit).status == kAborted);
  REQUIRE(leader.Lock().ok());  // A delayed copy of the first step.
  CHECK(leader.Ask(commit).status == kAborted);
  leader.Pass(kLockTtlMs);
  CHECK(leader.Ask("exists a") == ":0\r\n");
}

TEST_CASE("participant: a delayed lock request of a committed transaction locks nothing") {
  Leader leader;
  REQUIRE(leader.Ask(Leader::Increment(Step::kCommit, leader.Lock().ticket)).ok());
  CHECK(leader.Lock().status == kAborted);
  CHECK_FALSE(leader.locked());
}

TEST_CASE("participant: a step that names no partition of the cluster is refused") {
  Leader leader;
  StepRequest step = Leader::Increment(Step::kPrepare, leader.Lock().ticket);
  step.decider = 2;
  CHECK(leader.Ask(step).status == StepReply::Status::kFailed);
  step = Leader::Increment(Step::kCommit, step.ticket);
  step.prepared = {2};
  CHECK(leader.Ask(step).status == StepReply::Status::kFailed);
  CHECK(leader.records() == 0);
}

TEST_CASE("participant: replies wait for the commit of the entries that they reveal") {
  for (const Step kind : {Step::kPrepare, Step::kCommit, Step::kResolve}) {
    CAPTURE(static_cast<int>(kind));
    Leader leader;
    const Answer answer = leader.Send(CallOf(Leader::Increment(kind, leader.Lock().ticket)));
    CHECK(*answer == "");
    leader.Replicate();
    CHECK(*answer != "");
  }
  Leader leader;
  leader.Send(CallWith({"set a uncommitted"}));
  const StepRequest lock = {.id = kId, .lock = {.claim = {{"a"}}, .copies = {{0, "a"}}}};
  const uint64_t ticket = DecodeStepReply(Outcome::Replied(*leader.Send(CallOf(lock)))).ticket;
  const Answer read = leader.Send(CallOf({.kind = Step::kRead, .id = kId, .ticket = ticket}));
  CHECK(*read == "");
  leader.Replicate();
  CHECK(DecodeStepReply(Outcome::Replied(*read)).ok());
}

TEST_CASE("participant: time ends revocable locks but not prepared ones") {
  Leader leader;
  const uint64_t ticket = leader.Lock().ticket;
  const Answer waiting = leader.Send(CallWith({"exists a"}));
  CHECK(*waiting == "");
  leader.Pass(kLockTtlMs);
  CHECK(*waiting == ":0\r\n");
  CHECK(leader.Ask(Leader::Increment(Step::kPrepare, ticket)).status == kAborted);

  leader.Prepare();
  leader.Pass(10 * kLockTtlMs);
  CHECK(leader.locked());
  leader.Ask({.kind = Step::kAbort, .id = kId});
  CHECK(leader.Ask("exists a") == ":0\r\n");
  CHECK(leader.records() == 0);
}

TEST_CASE("participant: a watch outlasts an attempt that only reads here") {
  Leader leader;
  const std::vector<WatchToken> watches = {
      {0, "a", leader.host->partition().watches().WatchRemotely(0, "a")}};
  const auto lock = [&](uint64_t attempt) {
    return leader.Ask({.id = {1, attempt}, .lock = {.claim = {{"a"}}, .watches = watches}});
  };
  REQUIRE(leader.Ask({.kind = Step::kRead, .id = {1, 1}, .ticket = lock(1).ticket}).ok());
  CHECK(lock(2).ok());  // Another partition has aborted the first attempt.
  leader.Ask({.kind = Step::kForget, .lock = {.watches = watches}});
  CHECK(lock(3).status == StepReply::Status::kWatchedChanged);
}

TEST_CASE("participant: a locked key does not expire before its transaction has run") {
  Leader leader;
  leader.Ask("set a 5 px 100");
  leader.Prepare();
  leader.Pass(200);
  leader.host->partition().expiry().ExpireSome(100);
  CHECK(leader.Ask({.kind = Step::kFinish, .id = kId}).replies == Texts{":6\r\n"});
  CHECK(leader.Ask("exists a") == ":0\r\n");
}

TEST_CASE("participant: the next group's reader wakes once the first has read, without a timeout") {
  Leader leader;
  std::vector<Answer> waits;
  for (const std::string group : {"first", "next"}) {
    REQUIRE(leader.Ask("xgroup create a " + group + " $ mkstream") == "+OK\r\n");
    waits.push_back(leader.Send(CallWith({"keys.await group a " + group})));
  }
  leader.Ask("xadd a 1 field value");
  REQUIRE(*waits[0] == ":1\r\n");
  const uint64_t ticket = leader.Lock().ticket;
  CHECK(*waits[1] == "");
  const StoredCommand read = Stored("xreadgroup group first reader streams a >");
  REQUIRE(leader.Ask({.kind = Step::kCommit, .id = kId, .ticket = ticket, .work = {{read}}}).ok());
  CHECK(*waits[1] == ":1\r\n");
}

TEST_CASE("ledger: a new leader has the locks and the work from a checkpoint") {
  const TemporaryDirectory directory;
  const auto store = storage::CheckpointStore::Open(directory.path() + "/checkpoints");
  REQUIRE(store);
  {
    Leader first(store->get(), {1});  // Only a sole voter starts without its log.
    first.TakeCheckpoint();           // The next ones are incremental.
    first.Prepare();
    first.TakeCheckpoint();
  }
  {
    Leader second(store->get(), {1});
    const Answer read = second.Send(CallWith({"get a"}));
    CHECK(*read == "");
    CHECK(second.Ask({.kind = Step::kFinish, .id = kId}).replies == Texts{":1\r\n"});
    CHECK(second.Ask({.kind = Step::kFinish, .id = kId}).replies == Texts{":1\r\n"});
    CHECK(*read == "$1\r\n1\r\n");
    second.Ask({.kind = Step::kForget, .forgotten = {kId}});
    second.TakeCheckpoint();
  }
  Leader third(store->get(), {1});
  CHECK(third.records() == 0);
  CHECK(third.Ask("get a") == "$1\r\n1\r\n");
}

TEST_CASE("ledger: a snapshot replaces the receiver's records with the leader's") {
  const TemporaryDirectory directory;
  const auto store = storage::CheckpointStore::Open(directory.path() + "/checkpoints");
  REQUIRE(store);
  Leader receiver(store->get());
  receiver.Ask(Leader::Increment(Step::kCommit, receiver.Lock().ticket));
  receiver.TakeCheckpoint();
  sim::MemoryStore own_store;
  Leader leader(&own_store);
  const TransactionId other = {2, 2};
  const uint64_t ticket = leader.Ask({.id = other, .lock = {.claim = {{"b"}, false, true}}}).ticket;
  REQUIRE(leader.Ask({.kind = Step::kPrepare, .id = other, .ticket = ticket}).ok());
  leader.TakeCheckpoint();

  static_cast<raft::StateMachine&>(leader.host->driver()).OnSnapshotNeeded(3);
  leader.executor.RunAll();
  for (raft::SnapshotChunk chunk : leader.transport.Of<raft::SnapshotChunk>()) {
    chunk.info.last = {chunk.term = receiver.term() + 1, 100};
    receiver.From(2, chunk);
    receiver.executor.RunAll();
  }
  const storage::Keyspace& received = receiver.keyspace();
  CHECK(received.database(storage::kLedgerDatabase).size() == 1);
  CHECK(storage::Digest(received) == storage::Digest(leader.keyspace()));
}

TEST_CASE("ledger: digests contain it") {
  Leader leader;
  const auto walk = [&] {
    storage::DigestWalk digests(
        leader.keyspace(), 1, [](std::string_view) { return 0; }, base::kUnlimitedMemory);
    while (!digests.done()) digests.Step(100);
    return digests.digests()[0];
  };
  const storage::KeyspaceDigest empty = walk();
  leader.Prepare();
  CHECK_FALSE(walk() == empty);
  CHECK(walk() == storage::Digest(leader.keyspace()));
}

TEST_CASE("ledger: clients and RDB files do not see it and FLUSHALL keeps it") {
  sim::MemoryStore store;
  Leader leader(&store);
  REQUIRE(leader.Ask(Leader::Increment(Step::kCommit, leader.Lock().ticket)).ok());
  CHECK(leader.Ask("dbsize") == ":1\r\n");
  CHECK(leader.keyspace().size() == 1);

  leader.TakeCheckpoint();
  sim::SimulatedDisk disk(1);
  CheckpointReaders readers;
  readers.push_back(std::move(*store.NewReader(0)));
  ExportProgress progress;
  REQUIRE(ExportRdb(std::move(readers), {.memory = base::kUnlimitedMemory},
                    **disk.CreatePreallocated("dump.rdb", 0), progress));
  CHECK(progress.keys == 1);

  CHECK(leader.Ask("flushall") == "+OK\r\n");
  CHECK(leader.Ask("randomkey") == "$-1\r\n");
  CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).ok());
}

TEST_CASE("participant: a step that locks and prepares never waits, and runs once") {
  Leader leader;
  StepRequest both = Leader::Increment(Step::kLockAndPrepare, /*ticket=*/0);
  both.lock.claim = {{"a"}, false, true};
  both.lock_ttl_ms = kLockTtlMs;
  REQUIRE(leader.Ask(both).ok());
  CHECK(leader.records() == 1);
  StepRequest rival = both;
  rival.id = {2, 2};
  CHECK(leader.Ask(rival).status == kAborted);
  CHECK(leader.Ask(both).status == kAborted);
  CHECK(leader.Ask({.kind = Step::kFinish, .id = kId}).replies == Texts{":1\r\n"});
  CHECK(leader.Ask(both).status == kAborted);
  CHECK_FALSE(leader.locked());
}

TEST_CASE("participant: a question leaves a conditional decision open, also under a new leader") {
  const TemporaryDirectory directory;
  const auto store = storage::CheckpointStore::Open(directory.path() + "/checkpoints");
  REQUIRE(store);
  {
    Leader first(store->get(), {1});
    StepRequest commit = Leader::Increment(Step::kCommitIf, first.Lock().ticket);
    commit.awaited = {{1, 0}};
    REQUIRE(first.Ask(commit).ok());
    CHECK(first.Ask({.kind = Step::kResolve, .id = kId}).status == StepReply::Status::kFailed);
    first.TakeCheckpoint();
  }
  Leader leader(store->get(), {1});
  CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).status == StepReply::Status::kFailed);
  CHECK(leader.locked());
  SUBCASE("it commits") {
    CHECK(leader.Ask({.kind = Step::kFinish, .id = kId}).replies == Texts{":1\r\n"});
    CHECK(leader.Ask({.kind = Step::kWithdraw, .id = kId}).ok());
    CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).ok());
  }
  SUBCASE("it is withdrawn") {
    CHECK(leader.Ask({.kind = Step::kWithdraw, .id = kId}).status == kAborted);
    leader.Ask({.kind = Step::kFinish, .id = kId});  // From a recovery that has come too late.
    CHECK(leader.Ask({.kind = Step::kResolve, .id = kId}).status == kAborted);
    CHECK(leader.Ask("exists a") == ":0\r\n");
  }
}

TEST_CASE("participant: no prepare follows the answer that there was none") {
  Leader leader;
  StepRequest step = Leader::Increment(Step::kLockAndPrepare, /*ticket=*/0);
  SUBCASE("without a ticket") { step.lock.claim = {{"a"}, false, true}; }
  SUBCASE("with one") { step = Leader::Increment(Step::kPrepare, leader.Lock().ticket); }
  for (int i = 0; i < 2; ++i) {
    CHECK(leader.Ask({.kind = Step::kVerify, .id = kId}).status == kAborted);
    CHECK(leader.Ask(step).status == kAborted);
  }
  CHECK_FALSE(leader.locked());
}

TEST_CASE("participant: it counts as prepared until it forgets, even if it has finished") {
  Leader leader;
  const Work effects{.effects = {Stored("set a 1")}};
  REQUIRE(leader
              .Ask({.kind = Step::kPrepare,
                    .id = kId,
                    .ticket = leader.Lock().ticket,
                    .work = effects,
                    .decider = 1})
              .ok());
  const Answer verified = leader.Send(CallOf({.kind = Step::kVerify, .id = kId}));
  CHECK(*verified == "");  // A deposed leader must not answer.
  leader.Replicate();
  CHECK(DecodeStepReply(Outcome::Replied(*verified)).ok());
  leader.Ask({.kind = Step::kFinish, .id = kId, .prepared = {1}});
  CHECK(leader.Ask({.kind = Step::kVerify, .id = kId}).ok());
}

TEST_CASE("ledger: prepared values are logged once, and a follower still gets them") {
  const std::string first(5000, 'x');
  const std::string second(5000, 'y');
  const std::string long_key(5000, 'k');
  const Work work{.commands = {Stored("set a " + first + " ex 100"), Stored("incr n"),
                               Stored("rpush list " + second + " small " + second),
                               Stored("set " + long_key + " 1")},
                  .effects = {Stored("hset hash field " + first)}};
  for (const bool has_redis_replicas : {false, true}) {
    CAPTURE(has_redis_replicas);
    Leader leader;
    leader.owner.has_redis_replicas = has_redis_replicas;  // Their stream needs whole effects.
    leader.Acknowledge(3);
    REQUIRE(leader
                .Ask({.kind = Step::kPrepare,
                      .id = kId,
                      .ticket = leader.Lock().ticket,
                      .work = work,
                      .decider = 1})
                .ok());
    REQUIRE(leader.Ask({.kind = Step::kFinish, .id = kId}).ok());

    HostFixture follower({1, 2, 3}, false, nullptr, 0, /*partitions=*/2);
    size_t finish_bytes = 0;
    for (raft::Append append : leader.transport.Of<raft::Append>()) {
      append.commit = leader.last().index;
      follower.From(2, append);
      if (!append.entries.empty()) finish_bytes = append.entries.back().payload_bytes();
    }
    CHECK(finish_bytes / first.size() == (has_redis_replicas ? 5 : 1));
    CHECK(follower.owner.errors == "");
    CHECK(storage::Digest(follower.host->keyspace()) == storage::Digest(leader.keyspace()));
  }
}

TEST_CASE("batch: a locked key declines the rest of its client's commands, and no others") {
  Batched leader;
  leader.Prepare();
  leader.Run(Batched::Of({{"incr b", "get a", "incr b"}, {"incr b"}, {"get c"}}));
  CHECK(leader.results().size() == 3);  // The writes wait for their commit, and hold up nobody.
  CHECK(leader.results().at(1).status == BatchResult::Status::kDeclined);
  CHECK(leader.results().at(2).status == BatchResult::Status::kDeclined);
  CHECK(leader.results().at(4).reply == "$-1\r\n");
  leader.Replicate();
  CHECK(leader.results().at(0).reply == ":1\r\n");
  CHECK(leader.results().at(3).reply == ":2\r\n");
}

TEST_CASE("batch: a write whose entry is replaced gets an error instead of its reply") {
  sim::MemoryStore store;
  Batched leader(&store);
  leader.Run(Batched::Of({{"incr b"}}));
  leader.BeDeposed();
  CHECK(leader.results().at(0).status >= BatchResult::Status::kNotExecuted);
  CHECK(leader.results().at(0).reply.starts_with('-'));
  leader.Run(Batched::Of({{"get b"}}));
  CHECK(leader.results().at(0).status == BatchResult::Status::kDeclined);
}

TEST_CASE("batch: the commands for another shard go there, and answer the first sender") {
  Batched leader;
  leader.Run(Batched::Of({{"get a"}, {"get b"}}, /*partition=*/1), /*from=*/7);
  REQUIRE(leader.batches.sent.size() == 1);
  const HeldBatches::Sent& passed = leader.batches.sent[0];
  CHECK(passed.to == ShardAddress{.shard = 1});
  base::Reader in(passed.bytes);
  CHECK(TakeBatchHeader(in).sender.node == 7);
  for (const uint32_t index : {0u, 1u}) {
    Caller caller;
    TakeBatchCaller(in, caller);
    CHECK(TakeBatchCommand(in).index == index);
  }
  CHECK(in.AtEnd());
}

TEST_CASE("batch: a key's age never exceeds the time since its last change") {
  Batched leader;
  const auto read = [&] {
    leader.Run(Batched::Of({{"get a"}}));
    leader.Replicate();
    return leader.results().at(0);
  };
  for (const char* write : {"set a 1", "flushall", "set a 1", "swapdb 0 1", "set a 1 px 600"}) {
    CAPTURE(write);
    leader.Ask(write);
    CHECK(read().age_ms == 0);
    leader.Pass(50);
    (void)read();
    leader.Pass(400);
    CHECK(read().age_ms >= 399);
    CHECK(read().age_ms <= 450);
  }
  leader.ReadClock(leader.now_ms + 200);  // The read itself deletes the expired key.
  CHECK(read().age_ms == 0);
}

TEST_CASE("batch: a later write does not share the entry that a read has reported") {
  Batched leader;
  leader.Run(Batched::Of({{"set a 1"}, {"get a"}, {"set a 2"}, {"get a"}}));
  leader.Replicate();
  CHECK(leader.results().at(1).written < leader.results().at(3).written);
}

TEST_CASE("batch: a command that needs more than its arguments is declined") {
  Batched leader;
  for (const char* bad : {"nosuch", "get", "blpop a 0", "flushall", "eval x 0", "eval_ro x 0",
                          "fcall_ro x 0", "ping", "sort a get *"}) {
    leader.Run(Batched::Of({{bad, "incr b"}}));
    CHECK(leader.results().at(0).status == BatchResult::Status::kDeclined);
  }
  const std::string whole = Batched::Of({{"incr b"}});
  for (size_t size = 0; size < whole.size(); ++size) {
    leader.Run(whole.substr(0, size));
    CHECK(leader.batches.sent.empty());
  }
  CHECK(leader.Ask("exists b") == ":0\r\n");
}

TEST_CASE("write times: a clock reading from before a write does not date it") {
  WriteTimes times;
  times.Observe(/*term=*/1, /*index=*/5, /*now_ms=*/100);  // The write may have taken until 499.
  times.Observe(1, 5, 100);
  CHECK(times.AgeMs(5, 100) == 0);
  times.Observe(1, 6, 500);
  CHECK(times.AgeMs(5, 600) == 99);
  CHECK(times.AgeMs(6, 600) == 0);
  times.Observe(/*term=*/3, 9, 700);  // Another leader may have served in between.
  CHECK(times.AgeMs(5, 700) == 0);
}

}  // namespace server
