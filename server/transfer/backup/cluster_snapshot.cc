#include "server/transfer/backup/cluster_snapshot.h"

#include <fmt/format.h>

#include <cassert>
#include <utility>

#include "server/api/scatter.h"
#include "server/partition/execution/partition_call.h"
#include "server/transfer/backup/remote_rows.h"
#include "server/transfer/psync/message_feed.h"

namespace server {

ClusterSnapshot::ClusterSnapshot(Shard& home, ExportCalls& calls, Options options,
                                 OnCheckpointSet done)
    : home_(home), calls_(calls), options_(std::move(options)), done_(std::move(done)) {
  home.loop().Defer(lifetime_.Guard([this] { Prepare(); }));
}

ClusterSnapshot::~ClusterSnapshot() {
  if (!home_.group().running()) return;
  ReleaseLocks();
  for (const auto& [node, parts] : leaders_)
    calls_.Ask(node, {ExportRequest::Kind::kEnd, id_}, [](const ExportReply&) {});
}

void ClusterSnapshot::Prepare() {
  set_.map = home_.state().partition_map;
  for (const uint32_t partition : OwnersOf(discovery::SlotSet::All(), set_.map)) {
    const PartitionPlacement* placement = home_.state().PlacementOf(partition);
    if (placement == nullptr || placement->leader == raft::kNobody)
      return Fail(fmt::format("partition {} has no leader", partition));
    leaders_[placement->leader].push_back({partition, set_.map.EpochOf(partition)});
  }
  AskLeaders(ExportRequest::Kind::kPrepare, &ClusterSnapshot::Lock);
  Keep();
}

// A read lock on a whole partition waits for its prepared transactions, and admits no write. While
// all are held, the partitions therefore show one moment, and no half transaction.
void ClusterSnapshot::Lock() {
  assert(tickets_.empty());  // A snapshot locks once.
  set_.locked_at = home_.state().counters.clock.last();
  SendSteps(StepRequest::Kind::kLock, &ClusterSnapshot::Cut);
  home_.loop().After(options_.lock_ttl_ms, lifetime_.Guard([this] {
    if (!tickets_.empty()) Fail("a leader was too slow to lock its partitions");
  }));
}

void ClusterSnapshot::Cut() { AskLeaders(ExportRequest::Kind::kCut, &ClusterSnapshot::Unlock); }

// The read step proves that no other leader has accepted writes meanwhile.
void ClusterSnapshot::Unlock() {
  set_.released_at = home_.state().counters.clock.last();
  SendSteps(StepRequest::Kind::kRead, &ClusterSnapshot::Open);
  tickets_.clear();
}

void ClusterSnapshot::Open() { AskLeaders(ExportRequest::Kind::kOpen, &ClusterSnapshot::Finish); }

void ClusterSnapshot::Finish() {
  assert(done_);  // A failed snapshot takes no further step.
  set_.readers = std::make_shared<CheckpointReaders>();
  for (const auto& [node, parts] : leaders_) {
    for (const ExportedPart& part : parts) {
      const auto ask = [this, leader = node, id = part.partition](uint64_t number,
                                                                  const ExportCalls::Done& done) {
        calls_.Ask(leader, {ExportRequest::Kind::kRows, id_, {{id}}, {}, number}, done);
      };
      const auto fetch = [&home = home_, ask = lifetime_.Guard(ask)](
                             uint64_t number, const ExportCalls::Done& done) {
        home.Post([=] { ask(number, done); });
      };
      set_.partitions.push_back(part.partition);
      set_.readers->push_back(std::make_unique<RemoteRows>(part, fetch, options_.progress));
    }
  }
  std::exchange(done_, nullptr)(CheckpointSet(set_));
}

void ClusterSnapshot::Keep() {
  home_.loop().After(kExportKeptMs / 10, lifetime_.Guard([this] {
    for (const auto& [node, parts] : leaders_)
      calls_.Ask(node, {ExportRequest::Kind::kKeep, id_}, [](const ExportReply&) {});
    Keep();
  }));
}

void ClusterSnapshot::AskLeaders(ExportRequest::Kind kind, Next next) {
  assert(!leaders_.empty());  // Only a reply starts the next step.
  missing_ = leaders_.size();
  for (const auto& [node, parts] : leaders_) {
    const auto on_reply = [this, kind, next, leader = node](ExportReply reply) {
      if (!done_) return;
      if (!reply.ok()) return Fail(reply.bytes);
      if (kind == ExportRequest::Kind::kOpen) {
        if (!std::ranges::equal(reply.parts, leaders_.at(leader), {}, &ExportedPart::partition,
                                &ExportedPart::partition))
          return Fail("a leader has opened other partitions");
        leaders_.at(leader) = std::move(reply.parts);
      }
      if (--missing_ == 0) (this->*next)();
    };
    calls_.Ask(node, {kind, id_, parts, rank_.first}, on_reply, lifetime_.token());
  }
}

// The steps pass through the coordinator, as the release of the locks does, to keep their order.
class ClusterSnapshot::Steps final : PartitionsApi, public Scatter<> {
 public:
  Steps(ClusterSnapshot& owner, StepRequest::Kind kind)
      : Scatter({owner.set_.map, owner.home_.state().time, owner.home_.loop(), *this},
                {.follows_map = false}),
        owner_(owner),
        kind_(kind) {}

 private:
  void Submit(uint32_t partition, Deferred step) override {
    step.answer = owner_.lifetime_.Guard(std::move(step.answer));
    if (kind_ == StepRequest::Kind::kLock) ReleaseIfLate(partition, step.answer);
    owner_.home_.coordinator().Submit(partition, std::move(step));
  }
  // ReleaseLocks misses a lock that still waits at its leader. Once granted, that lock would hold
  // up writes for its whole time to live, and make the next attempt's lock late too.
  void ReleaseIfLate(uint32_t partition, OnOutcome& answer) {
    answer = [owner = &owner_, alive = owner_.lifetime_.token(), &home = owner_.home_, partition,
              release = owner_.StepFor(partition, StepRequest::Kind::kAbort),
              in_time = std::move(answer)](Outcome outcome) {
      if (alive && owner->done_) return in_time(std::move(outcome));
      home.coordinator().Submit(partition, release);
    };
  }
  std::vector<uint32_t> Begin() override { return OwnersOf(discovery::SlotSet::All(), map()); }
  Deferred Ask(const Step& step) override { return owner_.StepFor(step.partition, kind_); }
  Scatter::Next Take(const Step& step, std::string bytes) override {
    const StepReply reply = DecodeStepReply(Outcome::Replied(std::move(bytes)));
    if (owner_.tickets_.contains(step.partition)) owner_.tickets_[step.partition] = reply.ticket;
    if (!reply.ok()) Answer(Outcome::Of(Outcome::Status::kNotExecuted));
    return std::nullopt;
  }
  void EndRound() override { Answer({}); }

  ClusterSnapshot& owner_;
  const StepRequest::Kind kind_;
};

void ClusterSnapshot::SendSteps(StepRequest::Kind kind, Next next) {
  std::make_shared<Steps>(*this, kind)->Run([this, next](const Outcome& outcome) {
    if (outcome.is_error()) return Fail("a partition has changed its leader or slots");
    if (done_) (this->*next)();
  });
}

Deferred ClusterSnapshot::StepFor(uint32_t partition, StepRequest::Kind kind) {
  PartitionCall call = CallOf(StepRequest{.kind = kind,
                                          .id = rank_.first,
                                          .ticket = tickets_[partition],
                                          .rank = rank_,
                                          .lock_ttl_ms = options_.lock_ttl_ms,
                                          .lock = {.claim = {.all = true}}});
  call.caller.slot_epoch = set_.map.EpochOf(partition);
  Deferred step = DeferredOf(std::move(call), /*slot=*/0);
  step.answer = [](const Outcome&) {};
  return step;
}

void ClusterSnapshot::ReleaseLocks() {
  for (const auto& [partition, ticket] : tickets_)
    home_.coordinator().Submit(partition, StepFor(partition, StepRequest::Kind::kAbort));
  tickets_.clear();
}

void ClusterSnapshot::Fail(const std::string& error) {
  ReleaseLocks();
  if (done_) std::exchange(done_, nullptr)(std::unexpected(error));
}

}  // namespace server
