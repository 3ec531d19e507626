#include "server/client/wait.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/replica_count.h"

namespace server {
namespace {

constexpr int64_t kWaitPauseMsMax = 16;

int64_t WaitClockMs(const Services& services) {
  return static_cast<int64_t>(services.state.time.monotonic_ms);
}

bool IsOver(const WaitRequest& request, int64_t waited_ms) {
  return (request.goal.timeout_ms != 0 && waited_ms >= request.goal.timeout_ms) ||
         request.client->end.load() != KeyWait::End::kNone;
}

std::string UnlessUnblocked(const WaitRequest& request, const std::string& reply) {
  const bool failed = request.client->end.load() == KeyWait::End::kError;
  return failed ? commands::ErrorReply(kClientUnblockedError) : reply;
}

void AskLeader(Services& services, ClientWrites::Write write, int64_t goal, OnOutcome answer) {
  Deferred question = DeferredOf(ReplicasCall(write.index, goal),
                                 services.state.partition_map.FirstSlot(write.partition));
  question.caller.forwards = true;  // The leader may have changed since the write.
  question.answer = std::move(answer);
  services.partitions.Submit(write.partition, std::move(question));
}

class ReplicaWait : public std::enable_shared_from_this<ReplicaWait> {
 public:
  ReplicaWait(Services& services, WaitRequest request, std::function<void(std::string)> answer)
      : services_(services), request_(std::move(request)), answer_(std::move(answer)) {}

  // A missing or silent leader does not extend the timeout.
  void Poll() {
    if (missing_ == 0) AskLeaders();
    if (!answer_) return;
    pause_ms_ = std::min(2 * pause_ms_, kWaitPauseMsMax);
    services_.scheduler.After(pause_ms_, [self = shared_from_this()] { self->OnTimer(); });
  }

 private:
  void OnTimer() {
    if (IsOver(request_, WaitClockMs(services_) - began_ms_)) Finish();
    if (answer_) Poll();
  }

  void AskLeaders() {
    if (request_.writes.FollowMoves(services_.state.partition_map)) {
      writes_ = request_.writes.all();
      satisfied_ = INT64_MAX;
    }
    const size_t count = missing_ = writes_.size();
    replicas_.resize(count);
    for (size_t i = 0; i < count; ++i) {
      AskLeader(
          services_, writes_[i], request_.goal.replicas,
          [self = shared_from_this(), i](const Outcome& outcome) { self->OnReply(i, outcome); });
    }
  }

  void OnReply(size_t i, const Outcome& outcome) {
    ClientWrites::Write& write = writes_[i];
    const ReplicaCount found = ParseReplicaCount(outcome.reply);
    // A fixed index keeps the later writes of other clients from prolonging the wait.
    if (found.index != 0) write.index = found.index;
    replicas_[i] = found.replicas;
    if (--missing_ == 0) EndRound();
  }

  // Leaders that have reported enough replicas are not asked again.
  void EndRound() {
    std::vector<ClientWrites::Write>& writes = writes_;
    reached_ = std::min(satisfied_, *std::ranges::min_element(replicas_));
    size_t kept = 0;
    for (size_t i = 0; i < writes.size(); ++i) {
      if (replicas_[i] < request_.goal.replicas) {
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
    std::exchange(answer_,
                  nullptr)(UnlessUnblocked(request_, ":" + std::to_string(reached_) + "\r\n"));
  }

  Services& services_;
  WaitRequest request_;
  std::vector<ClientWrites::Write> writes_ = request_.writes.all();  // Those that lack replicas.
  std::function<void(std::string)> answer_;                          // Null once it was called.
  const int64_t began_ms_ = WaitClockMs(services_);
  int64_t pause_ms_ = 1;
  std::vector<int64_t> replicas_;  // This round's count for each write.
  size_t missing_ = 0;             // Leaders that have yet to answer in this round.
  int64_t satisfied_ = INT64_MAX;  // The lowest count among the writes that have enough.
  int64_t reached_ = 0;            // The lowest count of all after the last round.
};

// WAITAOF. A leader does not know what its followers have synced, so each replica is asked.
class SyncWait : public std::enable_shared_from_this<SyncWait> {
 public:
  SyncWait(Services& services, WaitRequest request, std::function<void(std::string)> answer,
           int64_t began_ms)
      : services_(services),
        request_(std::move(request)),
        answer_(std::move(answer)),
        progress_(writes_.size()),
        began_ms_(began_ms) {}

  void Poll() {
    for (size_t i = 0; i < progress_.size() && answer_; ++i)
      writes_[i].index == 0 ? AskIndex(i) : AskReplicas(i);
    if (!services_.state.clustered() && request_.goal.replicas > 0) AskStream();
    pause_ms_ = std::min(2 * pause_ms_, kWaitPauseMsMax);
    services_.scheduler.After(pause_ms_, [self = shared_from_this()] { self->OnTimer(); });
  }

 private:
  struct Progress {
    bool asks_index = false;
    std::set<raft::NodeId> synced;
  };
  struct Reached {
    bool leaders = true;
    int64_t followers = INT64_MAX;
    bool all = true;  // No replica is missing.
  };

  // A standalone server leads a group of one.
  PartitionPlacement PlacementOf(size_t i) const {
    const ShardState& state = services_.state;
    const raft::NodeId self = state.topology->self;
    if (!state.clustered()) return {.leader = self, .replicas = {self}};
    const PartitionPlacement* placement = state.PlacementOf(writes_[i].partition);
    return placement != nullptr ? *placement : PartitionPlacement();
  }

  void OnTimer() {
    if (IsOver(request_, WaitClockMs(services_) - began_ms_) || IsEnough(Count())) Finish();
    if (!answer_) return;
    if (!request_.writes.FollowMoves(services_.state.partition_map)) return Poll();
    std::make_shared<SyncWait>(services_, request_, std::exchange(answer_, nullptr), began_ms_)
        ->Poll();
  }

  void AskIndex(size_t i) {
    if (std::exchange(progress_[i].asks_index, true)) return;
    AskLeader(services_, writes_[i], request_.goal.replicas,
              [self = shared_from_this(), i](const Outcome& outcome) {
                self->progress_[i].asks_index = false;
                if (outcome.is_error()) return;
                self->writes_[i].index =
                    std::max<raft::Index>(ParseReplicaCount(outcome.reply).index, 1);
                self->AskReplicas(i);
              });
  }

  void AskReplicas(size_t i) {
    const ClientWrites::Write write = writes_[i];
    const PartitionPlacement placement = PlacementOf(i);
    for (const raft::NodeId node : placement.replicas) {
      if (progress_[i].synced.contains(node)) continue;
      services_.persistence.ConfirmSync(
          node, write.partition, write.index,
          [self = shared_from_this(), i, node] { self->OnSynced(i, node); });
    }
  }

  // Replicas that are attached with REPLICAOF report offsets in the stream. Once one of them has
  // received the write, the stream's end is behind it.
  void AskStream() {
    const auto on_status = [self = shared_from_this()](const ReplicationStatus& status) {
      if (!self->stream_offset_) self->stream_offset_ = status.offset;
      self->stream_replicas_ = std::ranges::count_if(status.replicas, [&](const auto& replica) {
        return replica.synced_offset >= *self->stream_offset_;
      });
    };
    AskLeader(services_, writes_[0], /*goal=*/0,
              [&services = services_, on_status](const Outcome& outcome) {
                if (ParseReplicaCount(outcome.reply).replicas > 0)
                  services.replication.DescribeReplication(on_status);
              });
  }

  // Without a goal, it reports what is confirmed by the first timer.
  void OnSynced(size_t i, raft::NodeId node) {
    if (!progress_[i].synced.insert(node).second) return;
    const Reached reached = Count();
    const bool has_goal = request_.goal.on_leader || request_.goal.replicas > 0;
    if (IsEnough(reached) && (has_goal || reached.all)) Finish();
  }

  Reached Count() const {
    Reached reached;
    for (size_t i = 0; i < progress_.size(); ++i) {
      const PartitionPlacement placement = PlacementOf(i);
      const std::set<raft::NodeId>& synced = progress_[i].synced;
      const bool on_leader = synced.contains(placement.leader);
      reached.leaders = reached.leaders && on_leader;
      // During an election, any of them may become the leader.
      const bool has_leader = on_leader || placement.leader == raft::kNobody;
      const int64_t followers = std::max<int64_t>(std::ssize(synced) - (has_leader ? 1 : 0), 0);
      reached.followers = std::min(reached.followers, followers);
      reached.all = reached.all && synced.size() >= placement.replicas.size();
    }
    reached.followers += stream_replicas_;
    return reached;
  }

  bool IsEnough(const Reached& reached) const {
    return (reached.leaders || !request_.goal.on_leader) &&
           reached.followers >= request_.goal.replicas;
  }

  void Finish() {
    if (!answer_) return;
    const Reached reached = Count();
    std::string reply;
    resp::Writer writer(reply, 2);
    writer.Array(2);
    writer.Integer(reached.leaders ? 1 : 0);
    writer.Integer(reached.followers);
    std::exchange(answer_, nullptr)(UnlessUnblocked(request_, reply));
  }

  Services& services_;
  WaitRequest request_;
  std::vector<ClientWrites::Write> writes_ = request_.writes.all();
  std::function<void(std::string)> answer_;  // Null once it was called.
  std::vector<Progress> progress_;           // For each write.
  std::optional<int64_t> stream_offset_;
  int64_t stream_replicas_ = 0;
  const int64_t began_ms_;
  int64_t pause_ms_ = 1;
};

}  // namespace

void WaitForReplicas(Services& services, WaitRequest request,
                     std::function<void(std::string reply)> answer) {
  if (request.goal.on_disk) {
    return std::make_shared<SyncWait>(services, std::move(request), std::move(answer),
                                      WaitClockMs(services))
        ->Poll();
  }
  std::make_shared<ReplicaWait>(services, std::move(request), std::move(answer))->Poll();
}

}  // namespace server
