#include "server/client/wait.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/call/replies.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/partition/replica_count.h"

namespace server {
namespace {

class ReplicaWait : public std::enable_shared_from_this<ReplicaWait> {
 public:
  ReplicaWait(Services& services, WaitRequest request, std::function<void(std::string)> answer)
      : services_(services), request_(std::move(request)), answer_(std::move(answer)) {}

  // A missing or silent leader does not extend the timeout.
  void Poll() {
    constexpr int64_t kPauseMsMax = 16;
    if (missing_ == 0) AskLeaders();
    if (!answer_) return;
    pause_ms_ = std::min(2 * pause_ms_, kPauseMsMax);
    services_.scheduler.After(pause_ms_, [self = shared_from_this()] { self->OnTimer(); });
  }

 private:
  void OnTimer() {
    const bool timed_out =
        request_.timeout_ms != 0 && services_.wall_ms() - began_ms_ >= request_.timeout_ms;
    if (timed_out || request_.client->end.load() != KeyWait::End::kNone) Finish();
    if (answer_) Poll();
  }

  void AskLeaders() {
    const size_t count = missing_ = request_.writes.size();
    replicas_.resize(count);
    for (size_t i = 0; i < count; ++i) {
      const ClientWrites::Write write = request_.writes[i];
      Deferred question = DeferredOf(ReplicasCall(write.index),
                                     services_.state.partition_map.FirstSlot(write.partition));
      question.caller.forwards = true;  // The leader may have changed since the write.
      question.answer = [self = shared_from_this(), i](const Outcome& outcome) {
        self->OnReply(i, outcome);
      };
      services_.partitions.Submit(write.partition, std::move(question));
    }
  }

  void OnReply(size_t i, const Outcome& outcome) {
    ClientWrites::Write& write = request_.writes[i];
    ReplicaCount found = ParseReplicaCount(outcome.reply);
    // An older node cannot count, but a write that it has acknowledged is on a majority.
    const PartitionPlacement* placement = services_.state.PlacementOf(write.partition);
    if (outcome.status == Outcome::Status::kUnsupported && placement != nullptr)
      found.replicas = static_cast<int64_t>(placement->replicas.size() / 2);
    // A fixed index keeps the later writes of other clients from prolonging the wait.
    if (found.index != 0) write.index = found.index;
    replicas_[i] = found.replicas;
    if (--missing_ == 0) EndRound();
  }

  // Leaders that have reported enough replicas are not asked again.
  void EndRound() {
    std::vector<ClientWrites::Write>& writes = request_.writes;
    reached_ = std::min(satisfied_, *std::ranges::min_element(replicas_));
    size_t kept = 0;
    for (size_t i = 0; i < writes.size(); ++i) {
      if (replicas_[i] < request_.replicas) {
        writes[kept++] = writes[i];
      } else {
        satisfied_ = std::min(satisfied_, replicas_[i]);
      }
    }
    writes.resize(kept);
    if (writes.empty()) Finish();
  }

  void Finish() {
    if (!answer_) return;
    const bool failed = request_.client->end.load() == KeyWait::End::kError;
    std::exchange(answer_, nullptr)(failed ? commands::ErrorReply(kClientUnblockedError)
                                           : ":" + std::to_string(reached_) + "\r\n");
  }

  Services& services_;
  WaitRequest request_;                      // Keeps the writes that lack replicas.
  std::function<void(std::string)> answer_;  // Null once it was called.
  const int64_t began_ms_ = services_.wall_ms();
  int64_t pause_ms_ = 1;
  std::vector<int64_t> replicas_;  // This round's count for each write.
  size_t missing_ = 0;             // Leaders that have yet to answer in this round.
  int64_t satisfied_ = INT64_MAX;  // The lowest count among the writes that have enough.
  int64_t reached_ = 0;            // The lowest count of all after the last round.
};

}  // namespace

void WaitForReplicas(Services& services, WaitRequest request,
                     std::function<void(std::string reply)> answer) {
  std::make_shared<ReplicaWait>(services, std::move(request), std::move(answer))->Poll();
}

}  // namespace server
