// Work that goes on once other nodes have confirmed that they know of something. What there is to
// know is numbered in the order in which it is sent, so who confirms a number knows all before it.
// No I/O, no clock.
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
  // Calls `done` once all of `nodes` have confirmed `number`, are gone, or `until_ms` has come.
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
    EndThose([now_ms](const Waiting& each) { return each.until_ms <= now_ms; });
  }

 private:
  struct Waiting {
    uint64_t number;
    std::vector<raft::NodeId> nodes;  // That have not confirmed it.
    uint64_t until_ms;
    std::function<void()> done;
  };

  void DropUpTo(uint64_t number, raft::NodeId node) {
    for (Waiting& each : waiting_) {
      if (each.number <= number) std::erase(each.nodes, node);
    }
    EndThose([](const Waiting& each) { return each.nodes.empty(); });
  }
  template <typename Is>
  void EndThose(const Is& is_over) {
    if (waiting_.empty()) return;
    std::vector<std::function<void()>> over;  // They may await more.
    std::erase_if(waiting_, [&](Waiting& each) {
      if (!is_over(each)) return false;
      over.push_back(std::move(each.done));
      return true;
    });
    for (const std::function<void()>& done : over) done();
  }

  std::vector<Waiting> waiting_;
  std::map<raft::NodeId, uint64_t> confirmed_;  // What each has confirmed last.
};

}  // namespace server
