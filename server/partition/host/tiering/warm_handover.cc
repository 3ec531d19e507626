#include "server/partition/host/tiering/warm_handover.h"

#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

constexpr uint64_t kAskEveryMs = 100;
// A handover that has not happened by then was given up. The successor waits a little longer.
constexpr uint64_t kAttemptMs = 5000;
constexpr uint64_t kExpectedMs = 6000;

}  // namespace

bool WarmHandover::IsWarm(raft::NodeId successor) {
  if (!waits_ || status_.lost()) return true;
  const uint64_t now_ms = state_.monotonic_ms();
  if (attempt_.term != state_.term() || now_ms >= attempt_.began_ms + kAttemptMs)
    attempt_ = {.term = state_.term(), .began_ms = now_ms};
  if (attempt_.node != NodeOf(successor)) {
    attempt_.node = NodeOf(successor);
    attempt_.is_warm = false;
    attempt_.asked_ms = 0;
  }
  if (attempt_.is_warm || now_ms >= attempt_.began_ms + kWaitMsMax) return true;
  if (attempt_.asked_ms == 0 || now_ms >= attempt_.asked_ms + kAskEveryMs) {
    attempt_.asked_ms = now_ms;
    send_(successor, {TierMessage::kWarmUp});
  }
  return false;
}

// It stays the preferred successor a little longer, until the caller has begun the transfer.
bool WarmHandover::IsAsked(raft::NodeId replica) const {
  constexpr uint64_t kPreferredMs = kWaitMsMax + 500;
  return attempt_.term == state_.term() && attempt_.node == NodeOf(replica) &&
         state_.monotonic_ms() < attempt_.began_ms + kPreferredMs;
}

void WarmHandover::OnWarm(raft::NodeId node) {
  if (IsAsked(node)) attempt_.is_warm = true;
}

void WarmHandover::OnAsked(raft::NodeId node) {
  has_new_request_ = has_new_request_ || !expects_to_lead();
  expects_until_ms_ = state_.monotonic_ms() + kExpectedMs;
  waiting_node_ = node;
  status_.RequestFlush();  // It ends a rest of the shard.
}

void WarmHandover::ReportWarm() {
  if (waiting_node_ == raft::kNobody) return;
  send_(std::exchange(waiting_node_, raft::kNobody), {TierMessage::kWarm});
}

}  // namespace server
