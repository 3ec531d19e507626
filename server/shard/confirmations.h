// Defers callbacks until other nodes have confirmed a message. Messages are numbered in sending
// order, so confirming one also confirms all earlier ones. It does no I/O and reads no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "raft/core/types.h"

namespace server {

class Confirmations {
 public:
  // Calls `done` once each of `nodes` has confirmed `number` or is gone, at the latest at
  // `until_ms`.
  void Await(uint64_t number, std::vector<raft::NodeId> nodes, uint64_t until_ms,
             std::function<void()> done) {
    std::erase_if(nodes, [&](raft::NodeId node) {
      const auto known = confirmed_.find(node);
      return known != confirmed_.end() && known->second >= number;
    });
    if (nodes.empty()) return done();
    waiting_.push_back({number, std::move(nodes), until_ms, std::move(done)});
  }
  void OnConfirmed(raft::NodeId node, uint64_t number) {
    confirmed_[node] = number;
    DropUpTo(number, node);
  }
  void OnGone(raft::NodeId node) {
    confirmed_.erase(node);
    DropUpTo(UINT64_MAX, node);
  }
  void Tick(uint64_t now_ms) {
    CompleteIf([now_ms](const Waiting& each) { return each.until_ms <= now_ms; });
  }

 private:
  struct Waiting {
    uint64_t number;
    std::vector<raft::NodeId> nodes;  // The nodes that have yet to confirm.
    uint64_t until_ms;
    std::function<void()> done;
  };

  void DropUpTo(uint64_t number, raft::NodeId node) {
    for (Waiting& each : waiting_) {
      if (each.number <= number) std::erase(each.nodes, node);
    }
    CompleteIf([](const Waiting& each) { return each.nodes.empty(); });
  }
  template <typename Predicate>
  void CompleteIf(const Predicate& is_over) {
    if (waiting_.empty()) return;
    std::vector<std::function<void()>> over;  // Run after the loop: they may call Await.
    std::erase_if(waiting_, [&](Waiting& each) {
      if (!is_over(each)) return false;
      over.push_back(std::move(each.done));
      return true;
    });
    for (const std::function<void()>& done : over) done();
  }

  std::vector<Waiting> waiting_;
  std::map<raft::NodeId, uint64_t> confirmed_;  // The last number that each node confirmed.
};

}  // namespace server
