// Asks other nodes and waits for their replies (docs/internals/peers.md). It owns the ids,
// deadlines and repetitions, and its user the frames. It does no I/O and serves one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/lifetime.h"
#include "server/api/shard_apis.h"
#include "server/partition/execution/partition_state.h"

namespace server {

struct AskLimits {
  uint64_t timeout_ms;
  bool slow_clock = false;       // The timeout stretches while a node is busy.
  uint64_t resend_ms = 0;        // 0: a request is sent once.
  size_t pending_max = 1 << 16;  // A further request ends the oldest as if it had timed out.
};

struct AskAttempt {
  raft::NodeId node;
  uint64_t id;         // The reply must repeat it.
  uint64_t silent_ms;  // Since the first attempt that has no answer.
};

template <typename Reply = std::monostate>
class Asker {
 public:
  using Replies = std::map<raft::NodeId, Reply>;
  struct Request {
    std::vector<raft::NodeId> nodes;
    // Each of these two ends the wait for a node by returning false. `send` may reply at once.
    std::function<bool(const AskAttempt&)> send = [](const AskAttempt&) { return true; };
    std::function<bool(raft::NodeId)> awaits = [](raft::NodeId) { return true; };
    // Runs once, with the replies that have arrived. It runs within Ask if no node is awaited.
    std::function<void(Replies)> done;
    // Its end cancels the request: none of the functions runs any more.
    std::optional<base::Lifetime::Token> owner = std::nullopt;
    uint64_t poll_ms = 1;  // See OnNotYet.
  };

  // `seed` is random, so that a reply to an earlier process matches no request.
  Asker(Scheduler& scheduler, const IterationTime& time, uint64_t seed, AskLimits limits)
      : scheduler_(scheduler), time_(time), limits_(limits), last_id_(seed >> 1) {}

  void Ask(Request request) {
    if (pending_.size() >= limits_.pending_max) {
      // Deferred, because its `done` may ask again.
      scheduler_.Defer(lifetime_.Guard([oldest = pending_.begin()->second] { oldest->Finish(); }));
      Erase(pending_.begin()->first);
    }
    pending_.emplace(++last_id_, std::make_shared<Pending>(Pending{std::move(request)}));
    Advance(last_id_);
  }

  // Ignores a reply that is late, repeated, or from a node that was not asked.
  void OnReply(raft::NodeId from, uint64_t id, Reply reply = {}) {
    const auto pending = Find(id);
    if (!pending || std::erase(pending->request.nodes, from) == 0) return;
    pending->replies.emplace(from, std::move(reply));
    FinishIfComplete(id);
  }

  // The node needs more time. The request is repeated after its `poll_ms`, with a new deadline.
  void OnNotYet(raft::NodeId from, uint64_t id) {
    const auto pending = Find(id);
    if (!pending || std::ranges::count(pending->request.nodes, from) == 0) return;
    pending->sent_ms.reset();
    AdvanceAfter(pending->request.poll_ms, id, *pending);
  }

  // Stops waiting for `lost`, and for the nodes that `awaits` now rejects.
  void Recheck(raft::NodeId lost = raft::kNobody) {
    std::vector<uint64_t> ids;  // A `done` may change the map.
    for (const auto& each : pending_) ids.push_back(each.first);
    for (const uint64_t id : ids) {
      const auto pending = Find(id);
      if (!pending) continue;
      Request& request = pending->request;
      std::erase_if(request.nodes,
                    [&](auto node) { return node == lost || !request.awaits(node); });
      FinishIfComplete(id);
    }
  }

 private:
  struct Pending {
    Request request;  // Its `nodes` have yet to reply.
    Replies replies = {};
    std::optional<uint64_t> sent_ms = std::nullopt;
    uint64_t due_ms = 0;

    bool cancelled() const { return request.owner && !*request.owner; }
    void Finish() {
      if (!cancelled()) request.done(std::move(replies));
    }
  };

  // Shared, because a callback may end the request that it belongs to.
  std::shared_ptr<Pending> Find(uint64_t id) {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return nullptr;
    if (!found->second->cancelled()) return found->second;
    Erase(id);
    return nullptr;
  }

  void Advance(uint64_t id) {
    const auto pending = Find(id);
    if (!pending) return;
    Request& request = pending->request;
    const uint64_t now_ms = limits_.slow_clock ? time_.slow_ms() : time_.monotonic_ms;
    const bool sends = !pending->sent_ms || limits_.resend_ms != 0;
    pending->sent_ms = std::min(now_ms, pending->sent_ms.value_or(now_ms));
    const uint64_t silent_ms = now_ms - *pending->sent_ms;
    if (silent_ms >= limits_.timeout_ms) request.nodes.clear();
    for (const raft::NodeId node : std::vector(request.nodes)) {
      if (!request.awaits(node) || (sends && !request.send({node, id, silent_ms})))
        std::erase(request.nodes, node);
    }
    if (request.nodes.empty()) return FinishIfComplete(id);
    if (!pending->sent_ms) return;  // `send` has called OnNotYet.
    const uint64_t left_ms = limits_.timeout_ms - silent_ms;
    AdvanceAfter(limits_.resend_ms != 0 ? limits_.resend_ms : left_ms, id, *pending);
  }

  void AdvanceAfter(uint64_t delay_ms, uint64_t id, Pending& pending) {
    due_.erase({pending.due_ms, id});
    pending.due_ms = time_.monotonic_ms + delay_ms;
    due_.emplace(pending.due_ms, id);
    SetTimer();
  }

  // A timer cannot be cancelled. Requests share timers, so that answered ones leave none behind.
  void SetTimer() {
    if (due_.empty()) return;
    const uint64_t at_ms = due_.begin()->first;
    if (!timers_ms_.empty() && *timers_ms_.begin() <= at_ms) return;
    timers_ms_.insert(at_ms);
    scheduler_.After(static_cast<int64_t>(at_ms - std::min(at_ms, time_.monotonic_ms)),
                     lifetime_.Guard([this, at_ms] { OnTimer(at_ms); }));
  }

  void OnTimer(uint64_t at_ms) {
    timers_ms_.erase(at_ms);
    const auto alive = lifetime_.token();  // A `done` may destroy the asker.
    const auto end = due_.upper_bound({std::max(at_ms, time_.monotonic_ms), UINT64_MAX});
    for (const auto& due : std::vector(due_.begin(), end)) {
      if (due_.erase(due) != 0) Advance(due.second);
      if (!alive) return;
    }
    SetTimer();
  }

  void Erase(uint64_t id) {
    const auto erased = pending_.extract(id);
    due_.erase({erased.mapped()->due_ms, id});
  }

  void FinishIfComplete(uint64_t id) {
    const auto pending = Find(id);
    if (!pending || !pending->request.nodes.empty()) return;
    Erase(id);
    pending->Finish();
  }

  Scheduler& scheduler_;
  const IterationTime& time_;
  const AskLimits limits_;
  std::map<uint64_t, std::shared_ptr<Pending>> pending_;
  std::set<std::pair<uint64_t, uint64_t>> due_;  // Each request's `due_ms` and id.
  std::set<uint64_t> timers_ms_;
  uint64_t last_id_;
  base::Lifetime lifetime_;
};

}  // namespace server
