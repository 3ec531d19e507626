// One partition's host, without a log on disk, whose peers are played by the test.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/call/command.h"
#include "server/partition/host/partition_host.h"

namespace server {

struct QuietOwner final : PartitionHost::Owner {
  void OnActive(PartitionHost&) override { ++active; }
  void OnGatesOpened(PartitionHost& host) override { host.replies().ServeWaiters(); }
  void OnGatesFailed(PartitionHost&, raft::Index above, GateFailure failure) override {
    failures.emplace_back(above, failure);
  }
  void OnRoleChanged(PartitionHost&) override {}
  void OnReady(const std::vector<uint64_t>& connections) override {
    ready.insert(ready.end(), connections.begin(), connections.end());
  }
  std::string MovedError(uint16_t, raft::NodeId, bool) const override { return "MOVED"; }
  void Report(PartitionHost&, bool error, const std::string& event) override {
    if (error) errors += event;
  }
  void OnLost(PartitionHost&, const std::string& reason) override { lost.push_back(reason); }
  void OnStranded(PartitionHost&, const std::optional<Stranded>& now) override { stranded = now; }
  void OnConcluded(PartitionHost&, const raft::Position& last) override { concluded = last; }
  scripting::Engine* scripts() override { return engine; }
  uint64_t RoomOnReplicas(uint32_t, uint64_t) override { return room; }
  RedisReplicas FindRedisReplicas() override {
    return has_redis_replicas ? RedisReplicas::kSome : RedisReplicas::kNone;
  }

  std::vector<std::pair<raft::Index, GateFailure>> failures;
  std::vector<uint64_t> ready;
  std::vector<std::string> lost;
  std::optional<Stranded> stranded;
  std::optional<raft::Position> concluded;
  std::string errors;
  size_t active = 0;
  uint64_t room = UINT64_MAX;
  bool has_redis_replicas = false;
  scripting::Engine* engine = nullptr;
};

// Queues tasks until the test runs them.
struct HeldExecutor final : Executor {
  void Run(std::function<void()> work, std::function<void()> done) override {
    held.emplace_back(std::move(work), std::move(done));
  }
  // Runs the oldest task.
  void RunOne() {
    const auto [work, done] = std::move(held.front());
    held.pop_front();
    work();
    done();
  }
  void RunAll() {
    while (!held.empty()) RunOne();
  }
  std::deque<std::pair<std::function<void()>, std::function<void()>>> held;
};

struct SentMessages final : raft::Transport {
  void Send(raft::NodeId to, raft::Message message) override {
    sent.emplace_back(to, std::move(message));
  }
  template <typename T>
  std::vector<T> Of() const {
    std::vector<T> found;
    for (const auto& [to, message] : sent) {
      if (const T* one = std::get_if<T>(&message)) found.push_back(*one);
    }
    return found;
  }
  std::vector<std::pair<raft::NodeId, raft::Message>> sent;
};

// Member 1 of a group. The test controls its clock.
class HostFixture {
 public:
  explicit HostFixture(std::vector<raft::NodeId> voters = {1, 2, 3}, bool reads_by_round = false,
                       storage::CheckpointStore* store = nullptr, size_t entry_bytes_max = 0,
                       uint32_t partitions = 1, base::BudgetRef memory = base::kUnlimitedMemory) {
    PartitionHost::Options options{.partition = {.memory = memory}};
    options.partition.entry_bytes_max = entry_bytes_max;
    options.partition.raft.id = 1;
    options.partition.reads_by_round = reads_by_round;
    options.initial.voters = std::move(voters);
    PartitionHost::Environment environment{owner, executor, store, nullptr, transport};
    environment.send_keys = [this](raft::NodeId, const std::string& message) {
      keys_messages.push_back(base::DecodeFields<KeysMessage>(message).value());
    };
    host = std::make_unique<PartitionHost>(options, environment);
    host->SetMap(discovery::PartitionMap(partitions));
    host->Load();
    executor.RunAll();
    At(0);
  }

  // Sets the clock, ticks and flushes.
  void At(uint64_t ms) {
    ReadClock(ms);
    host->Tick(now_ms);
    host->Flush();
  }
  void ReadClock(uint64_t ms) {
    now_ms = ms;
    host->state().SetTime(static_cast<int64_t>(ms), ms);
  }
  void From(raft::NodeId node, const raft::Message& message) {
    host->OnMessage(node, message);
    host->Flush();
  }
  raft::Term term() { return host->partition().term(); }
  raft::Position last() { return host->core().last(); }

  // Member 2 votes for us, and takes our first entry.
  void Lead() {
    const uint64_t start_ms = now_ms;
    for (uint64_t ms = start_ms; !host->state().IsLeader() && ms < start_ms + 5000; ms += 10) {
      At(ms);
      if (transport.Of<raft::PreVoteRequest>().empty()) continue;
      From(2, raft::PreVoteReply{.term = term() + 1, .granted = true});
      From(2, raft::VoteReply{.term = term(), .granted = true});
    }
    Acknowledge();
    At(now_ms + 60);
    Acknowledge();
  }
  // `member` acknowledges all entries so far.
  void Acknowledge(raft::NodeId member = 2) {
    const auto heartbeats = transport.Of<raft::Heartbeat>();
    const uint64_t round = heartbeats.empty() ? 0 : heartbeats.back().round;
    From(member, raft::AppendReply{.term = term(), .round = round, .match = last().index});
  }
  // Member 2 becomes leader and replaces this leader's uncommitted entries.
  void BeDeposed() {
    const raft::Index commit = host->partition().commit();
    raft::Append append{.term = term() + 1, .prev = {term(), commit}, .commit = commit + 1};
    append.entries.push_back({append.term, commit + 1, {}, {}});
    From(2, append);
    executor.RunAll();
    host->Flush();
  }

  // Submits a deferred command. The returned reply is empty until the command is answered.
  std::shared_ptr<std::string> Submit(std::vector<std::string> args) {
    auto answer = std::make_shared<std::string>();
    Deferred deferred;
    deferred.command = CommandOf(std::vector<std::string_view>(args.begin(), args.end()));
    deferred.run = [args = std::move(args), command = deferred.command](Partition& on,
                                                                        std::string& out) {
      const std::vector<std::string_view> views(args.begin(), args.end());
      resp::Writer writer(out, 2);
      Request request;
      request.command = command;
      request.args = views;
      return on.Execute(request, writer);
    };
    deferred.answer = [answer](Outcome outcome) { *answer = std::move(outcome.reply); };
    host->Submit(std::move(deferred));
    return answer;
  }

  QuietOwner owner;
  HeldExecutor executor;
  SentMessages transport;
  std::vector<KeysMessage> keys_messages;
  std::unique_ptr<PartitionHost> host;
  uint64_t now_ms = 0;
};

}  // namespace server
