#include "server/cluster/membership/election_timeouts.h"

#include <algorithm>

namespace server {

bool ElectionTimeouts::Hear(raft::NodeId node, uint64_t timeout_ms) {
  const auto found = heard_.find(node);
  if (found != heard_.end()) {
    if (found->second == timeout_ms) return false;
    found->second = timeout_ms;
    return true;
  }
  if (heard_.size() < kNodesMax) {
    heard_.emplace(node, timeout_ms);
    return true;
  }
  const bool lower = timeout_ms < lowest_of_others_ms_;
  lowest_of_others_ms_ = std::min(lowest_of_others_ms_, timeout_ms);
  return lower;
}

bool ElectionTimeouts::leases_hold() const {
  return lowest_of_others_ms_ >= own_ms_ &&
         std::all_of(heard_.begin(), heard_.end(),
                     [this](const auto& heard) { return heard.second >= own_ms_; });
}

}  // namespace server
